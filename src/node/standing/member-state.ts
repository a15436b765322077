/**
 * Pure functions from the facts about a member to its named state, and to its verdict on a request.
 * The verdict follows model/admission-table.ts.
 */

import {
  type Explanation,
  type MemberState,
  type RequestKind,
  STATE_NAMES,
  type StateName,
} from '../../../include/node.ts';
import { ERRORS, ErrorCode } from '../../../include/rpc.ts';
import { Cell, cellOf, PASSED_BY_SERVER, REQUEST_KINDS } from '../../model/admission-table.ts';
import { CONFLICT_REMEDY } from './conflicts.ts';
import { WAITS, type Wait } from './waits.ts';

/** All that decides a member's state. */
export type MemberFacts = {
  readonly isStopped: boolean;
  /** A peer's data contradicts its own (conflicts.ts). Implies isContradicted. */
  readonly hasConflict: boolean;
  /** The server has yet to enable authentication. Implies that it does not know its users. */
  readonly awaitsRoot: boolean;
  /**
   * Its store can decide what a caller may do. It may still be behind. If false, one of isBehind,
   * awaitsRoot and hasConflict is true. Only their states keep a starting member from stale reads.
   */
  readonly knowsUsers: boolean;
  /** Its store may lack writes that it has served, or a change of members. */
  readonly isBehind: boolean;
  readonly isInstalling: boolean;
  /** A snapshot has been arriving or installing for more than a second, and it is not corrupt. */
  readonly isSnapshotLong: boolean;
  /** Its log differs from another member's. Implies isCorrupt. */
  readonly isContradicted: boolean;
  readonly isCorrupt: boolean;
  readonly hasLeader: boolean;
};

/** The error with which a state rejects a request. Without a detail, it has the code's own text. */
export type Rejection = { readonly code: ErrorCode; readonly detail?: string };

/** What becomes of a request, as far as the member's state decides it. */
export type Verdict =
  typeof Cell.Serve | typeof Cell.HoldForUsers | typeof Cell.HoldForData | Rejection;

type State = Explanation & {
  readonly applies: (facts: MemberFacts) => boolean;
  /** The error of the requests that it rejects, or has held for too long. */
  readonly error: Rejection;
};

const NO_LEADER_TEXT = ERRORS.get(ErrorCode.NoLeader)?.text;

const BEHIND: Rejection = {
  code: ErrorCode.NoLeader,
  detail: `${NO_LEADER_TEXT}: this member has not caught up with its cluster`,
};

/** Clients of every release fail over on this code, and a gateway keeps its reads waiting. */
const LONG_SNAPSHOT: Rejection = {
  code: ErrorCode.SnapshotFailed,
  detail: 'kvorum: this member is catching up from a snapshot; use another member',
};

const SNAPSHOT_REMEDY = 'wait for the snapshot, whose progress kvorum status shows';

/** The definition of each state. */
export const STATES: Readonly<Record<StateName, State>> = {
  stopping: {
    applies: (facts) => facts.isStopped,
    reason: 'it is shutting down',
    remedy: 'use another member',
    error: { code: ErrorCode.Stopped },
  },
  conflict: {
    applies: (facts) => facts.hasConflict,
    reason: "a peer's data contradicts its own, so it has left the cluster",
    remedy: CONFLICT_REMEDY,
    error: { code: ErrorCode.CorruptCluster },
  },
  'awaiting-root': {
    applies: (facts) => facts.awaitsRoot,
    reason: 'it was started with a password for root, and authentication is not enabled yet',
    remedy: 'start a majority of the members, which lets it create root',
    error: {
      code: ErrorCode.NoLeader,
      detail: `${NO_LEADER_TEXT}: authentication is not enabled yet`,
    },
  },
  'awaiting-snapshot': {
    applies: (facts) => facts.isBehind && facts.isSnapshotLong,
    reason: 'it needs a large snapshot to catch up with the leader',
    remedy: SNAPSHOT_REMEDY,
    error: LONG_SNAPSHOT,
  },
  starting: {
    applies: (facts) => !facts.knowsUsers && !facts.awaitsRoot,
    reason: 'it is new or replays its log, and does not know its users yet',
    remedy: 'if its applied index does not grow, check that it reaches a leader',
    error: BEHIND,
  },
  'catching-up': {
    applies: (facts) => facts.isBehind && !facts.isCorrupt,
    ...WAITS['catch-up'],
    error: BEHIND,
  },
  installing: {
    applies: (facts) => facts.isInstalling,
    reason: 'it is replacing its store with a snapshot',
    remedy: 'retry the request',
    error: {
      code: ErrorCode.TooManyRequests,
      detail: 'kvorum: a snapshot is being installed; retry the request',
    },
  },
  contradicted: {
    applies: (facts) => facts.isContradicted,
    ...WAITS.log,
    error: { code: ErrorCode.CorruptCluster },
  },
  corrupt: {
    applies: (facts) => facts.isCorrupt,
    reason: "its store is corrupt, or differs from the other members'",
    remedy: 'wait for the leader to repair it, and check its log if the alarm persists',
    error: { code: ErrorCode.CorruptCluster },
  },
  'receiving-snapshot': {
    applies: (facts) => facts.isSnapshotLong,
    reason: 'it lags, and applies nothing until a large snapshot has arrived',
    remedy: SNAPSHOT_REMEDY,
    error: LONG_SNAPSHOT,
  },
  leaderless: {
    applies: (facts) => !facts.hasLeader,
    reason: 'it knows no leader',
    remedy: 'if no election succeeds within seconds, run kvorum diagnose',
    error: { code: ErrorCode.NoLeader },
  },
};

/**
 * Returns a member's state, or undefined if it serves every request.
 *
 * @param wait what exactly it waits for, if that is known and the caller may learn it
 */
export function stateOf(facts: MemberFacts, wait?: Wait): MemberState | undefined {
  const [name, ...others] = STATE_NAMES.filter((each) => STATES[each].applies(facts));
  if (name === undefined) return undefined;
  // That a member catches up says less than its state does.
  const { reason, remedy } = wait && wait.kind !== 'catch-up' ? wait : STATES[name];
  return { name, others, reason, remedy, ...(wait && { wait: wait.kind }) };
}

/** The states that hold or reject each kind. A request reads only the facts that concern it. */
const GUARDS = new Map(
  (Object.keys(REQUEST_KINDS) as RequestKind[]).map((kind) => [
    kind,
    STATE_NAMES.map((name) => ({
      ...STATES[name],
      cell: cellOf(name, kind),
      isPassedByServer: PASSED_BY_SERVER.includes(name),
    })).filter(({ cell }) => cell !== Cell.Serve),
  ]),
);

/**
 * Returns what a member does with a request.
 *
 * @param isOwn the server itself makes the request, and needs no users to be authorized
 */
export function verdictOf(facts: MemberFacts, kind: RequestKind, isOwn: boolean): Verdict {
  let ifHeld: Rejection | undefined;
  for (const { cell, applies, error, isPassedByServer } of GUARDS.get(kind)!) {
    if (!applies(facts) || (isOwn && isPassedByServer)) continue;
    if (cell === Cell.Reject) return error;
    if (cell !== Cell.RejectIfHeld) return ifHeld ?? cell;
    ifHeld ??= error;
  }
  return Cell.Serve;
}

/**
 * Returns the error with which one state rejects a kind of request, if the member is in that state.
 * It may have entered it since it admitted the request.
 */
export function rejectionBy(
  name: StateName,
  facts: MemberFacts,
  kind: RequestKind,
): Rejection | undefined {
  const { applies, error } = STATES[name];
  return applies(facts) && cellOf(name, kind) === Cell.Reject ? error : undefined;
}
