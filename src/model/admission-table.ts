/**
 * The table of what a member does with each kind of request in each state.
 * docs/reference/member-states.md is generated from it, and node/standing/member-state.ts decides
 * which states apply.
 *
 * States overlap: a new member that installs a snapshot is both `starting` and `installing`. The
 * first of them that holds or rejects a request then decides, so no state lifts another's guard.
 * A request that is served still needs what its handler needs, such as a leader.
 */

import {
  type MemberState,
  type RequestKind,
  STATE_NAMES,
  type StateName,
} from '../../include/node.ts';

/** What a state does with a kind of request. */
export const Cell = {
  Serve: 'serve',
  /** Its store says that authentication is disabled, which would make every caller root. */
  HoldForUsers: 'hold for users',
  /** Its store may lack writes that clients have seen. */
  HoldForData: 'hold for data',
  Reject: 'reject',
  /** It is rejected if a later state would hold it, because this member would never release it. */
  RejectIfHeld: 'reject if held',
} as const;
export type Cell = (typeof Cell)[keyof typeof Cell];

const { Serve: _, HoldForUsers: U, HoldForData: D, Reject: R, RejectIfHeld: H } = Cell;

/** One cell for each of STATE_NAMES. */
type Row = CellsOf<typeof STATE_NAMES>;
type CellsOf<Names> = { readonly [Slot in keyof Names]: Cell };

// biome-ignore format: the columns are aligned
const TABLE: Readonly<Record<RequestKind, Row>> = {
  //              stopping
  //              |  conflict
  //              |  |  awaiting-root
  //              |  |  |  awaiting-snapshot
  //              |  |  |  |  starting
  //              |  |  |  |  |  catching-up
  //              |  |  |  |  |  |  installing
  //              |  |  |  |  |  |  |  contradicted
  //              |  |  |  |  |  |  |  |  corrupt
  //              |  |  |  |  |  |  |  |  |  receiving-snapshot
  //              |  |  |  |  |  |  |  |  |  |  leaderless
  // Writes and linearizable reads are authorized by a store that has caught up, so a starting
  // member admits them. One that awaits root would apply them before authentication is enabled.
  write:         [R, R, R, _, _, _, _, R, R, _, _],
  // If all members are corrupt, no other member could disarm an alarm.
  'alarm-set':   [R, _, R, _, _, _, _, _, _, _, _],
  // A contradicted member accepts no more entries, so it would never reach the read index.
  read:          [R, R, U, R, _, _, _, R, _, R, _],
  'alarm-list':  [R, R, U, R, _, _, _, R, _, R, _],
  'member-list': [R, R, _, R, _, _, _, R, _, R, _],
  lease:         [R, H, U, _, _, _, _, _, _, _, _],
  // A starting member also catches up, unless it is corrupt, which its clients should learn.
  'stale-read':  [R, R, U, R, _, D, R, R, R, _, _],
  // A restart would not help a member to catch up, so its liveness probe passes meanwhile.
  probe:         [R, R, _, _, _, _, R, R, R, _, _],
  local:         [R, _, _, _, _, _, R, _, _, _, _],
  watch:         [R, R, U, D, U, D, R, R, R, _, _],
  query:         [R, H, U, D, U, D, R, _, _, _, _],
  maintenance:   [R, H, U, _, U, _, R, _, _, _, _],
  control:       [R, H, U, _, U, _, _, _, _, _, _],
  // A native client goes on anonymously, and logs in again once a request is denied.
  login:         [R, _, _, _, _, _, _, _, _, _, _],
  // `kvorum status`, `kvorum diagnose` and the probes need these in every state.
  status:        [_, _, _, _, _, _, R, _, _, _, _],
  observe:       [H, H, U, _, U, _, R, _, _, _, _],
  log:           [H, H, U, _, U, _, _, _, _, _, _],
};

/** The states that only lack users. The server's own requests need none, and pass them. */
export const PASSED_BY_SERVER: readonly StateName[] = ['awaiting-root', 'starting'];

/** The requests of each kind, as the manual lists them. */
export const REQUEST_KINDS: Readonly<Record<RequestKind, string>> = {
  write: 'Every request that becomes a log entry, except for a change of alarms or members',
  'alarm-set': 'Raising or disarming an alarm',
  read: 'Linearizable reads, and keep-alives and TTL queries at the leader',
  'alarm-list': 'The list of alarms',
  'member-list': 'The linearizable list of members',
  lease: 'Keep-alives and TTL queries that a follower forwards or redirects',
  'stale-read': 'Serializable reads, v2 reads without `quorum`, and usage reports',
  probe: 'The serializable read of a health check',
  local: 'The serializable list of members, and cancelling an open watch',
  watch: 'New watches and v2 waits, and the list of leases',
  query:
    "A watch's progress, sessions, users and roles. Queries of users and roles also need a " +
    'quorum, as linearizable reads do',
  maintenance: 'Snapshots, hashes, defragmentation, and listing or blocking clients',
  control:
    'Member changes, leadership transfers, and password logins for a token or an etcd client',
  login: 'Other logins',
  status: 'Status, standing and metrics',
  observe: "The web UI's view of Raft",
  log: 'Reading the log, setting its level, and the settings and profiles of `kvorum debug`',
};

/** Returns one cell of the table. */
export function cellOf(state: StateName, kind: RequestKind): Cell {
  return TABLE[kind][STATE_NAMES.indexOf(state)]!;
}

/** Returns whether a cell or a verdict makes a request wait. */
export function isHold(cell: unknown): cell is typeof Cell.HoldForUsers | typeof Cell.HoldForData {
  return cell === Cell.HoldForUsers || cell === Cell.HoldForData;
}

/** Returns whether a state applies to a member, even if an earlier one gives it its name. */
export function isIn(state: MemberState | undefined, name: StateName): boolean {
  return state !== undefined && (state.name === name || state.others.includes(name));
}
