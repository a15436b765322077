/** The replies in which a member describes itself: STATUS, OBSERVE and STANDING. */

import {
  type Conflict,
  ConflictKind,
  type MemberState,
  MessageType,
  type NodeStatus,
  type PeerStatus,
  Role,
  type StateName,
} from '../../../include/node.ts';
import type { ObservedEntry } from '../../../include/rpc.ts';
import * as f from './fields.ts';
import { ALARMS } from './maintenance.ts';
import { configuration } from './member.ts';

const ROLE = f.choice<Role>(
  'role',
  Role.Leader,
  '0 follower, 1 pre-candidate, 2 candidate, 3 leader',
);
const LEADER = f.nodeOrNone('leader', 'None if unknown');
const PROGRESS = { commitIndex: f.u64('commit index'), appliedIndex: f.u64('applied index') };

const PEER = f.convert(
  f.record({
    id: f.node('peer id'),
    flags: f.bits('peer flags', { isOnline: 'online', isLearner: 'learner' }),
    port: f.u16('peer port'),
    roundTripMicros: f.u64(
      'peer round trip',
      'Of the last PING, in microseconds; 0 before the first',
    ),
    matchIndex: f.u64(
      'peer match index',
      "On a leader, the highest index known to be on the peer's disk; otherwise 0",
    ),
    snapshotSentBytes: f.u64('snapshot sent', 'Bytes sent of a snapshot in progress; 0 for none'),
    snapshotSizeBytes: f.u64('snapshot size', 'Its estimated size; 0 for none'),
    address: f.text('peer address'),
  }),
  ({ id, address, port, flags, ...rest }): PeerStatus => ({ id, address, port, ...flags, ...rest }),
  (peer) => ({ ...peer, flags: peer, roundTripMicros: Math.round(peer.roundTripMicros) }),
);

const MODE_NAMES = ['skipsReconfigurationCheck', 'isCopy', 'awaitsSnapshot', 'isFenced'] as const;

const MODES = f.trailingFlags(
  [...MODE_NAMES, 'hasState'],
  'modes',
  'Absent if 0. 1: `--strict-reconfig-check=false`, 2: a read-only copy, ' +
    '4: awaiting a snapshot, 8: fenced, 16: a state follows',
);

/** It is sent as text, so that a later release can add states and change their order. */
const stateName = (name: string) => f.text(name) as unknown as f.Field<StateName>;

const STATE = f.convert(
  f.record({
    name: stateName('state'),
    others: f.list('other states', stateName('other state')),
    reason: f.text('reason'),
    remedy: f.text('remedy'),
    wait: f.text('wait', 'What the member waits for; empty if unknown, or hidden from the caller'),
  }),
  ({ wait, ...state }): MemberState => (wait === '' ? state : { ...state, wait }),
  (state) => ({ wait: '', ...state }),
);

const MODES_AND_STATE: f.Field<Pick<NodeStatus, (typeof MODE_NAMES)[number] | 'state'>> = {
  put: (writer, status) => {
    MODES.put(writer, status.state === undefined ? status : { ...status, hasState: true });
    if (status.state !== undefined) STATE.put(writer, status.state);
  },
  read: (body) => {
    const { hasState, ...modes } = MODES.read(body);
    return hasState ? { ...modes, state: STATE.read(body) } : modes;
  },
  bytesMin: MODES.bytesMin,
  rows: [...MODES.rows, ...f.nested(STATE.rows)],
};

export const STATUS_REPLY = f.join(
  f.record({
    clusterId: f.id64('cluster id'),
    nodeId: f.node('node id'),
    version: f.text('version', 'The kvorum release'),
    protocolVersion: f.u16('protocol version', 'The newest that the node supports'),
    clusterVersion: f.u16('cluster version', 'As the node has applied it'),
    role: ROLE,
    isLearner: f.flag('is learner'),
    leader: LEADER,
    term: f.u64('term'),
    lastIndex: f.u64('last index', 'The last index of the log'),
    ...PROGRESS,
    revision: f.u64('revision', "The store's revision"),
    compactRevision: f.u64('compact revision'),
    dbSizeBytes: f.u64('database size', 'In bytes'),
    dbSizeInUseBytes: f.u64('database size in use', 'In bytes'),
    quotaBytes: f.u64('quota', 'The limit on bytes in use'),
  }),
  f.join(f.join(ALARMS, f.record({ peers: f.list('peers', PEER) })), MODES_AND_STATE),
);

const ENTRY = f.record({
  term: f.u64('entry term'),
  text: f.text('entry text', 'The first key written, or a description'),
});

const ENTRIES = f.convert(
  f.record({
    first: f.u64('first index', 'The index of the first entry below'),
    entries: f.list('entries', ENTRY, "The log's last entries, at most 16"),
  }),
  ({ first, entries }): readonly ObservedEntry[] =>
    entries.map((entry, slot) => ({ index: first + slot, ...entry })),
  (entries) => ({ first: entries[0]?.index ?? 0, entries }),
);

const SNAPSHOT = f.record({
  to: f.node('snapshot to'),
  sentBytes: f.u64('snapshot sent', 'In bytes'),
  sizeBytes: f.u64('snapshot size', 'An estimate'),
});

const TRAFFIC = f.record({
  peer: f.node('peer'),
  type: f.oneOf('message type', Object.values(MessageType)),
  isRefusal: f.flag('is rejection'),
  sentCount: f.u64('messages sent'),
  receivedCount: f.u64('messages received'),
});

export const OBSERVE_REPLY = f.record({
  role: ROLE,
  leader: LEADER,
  vote: f.nodeOrNone('vote', "The node's vote in its current term, or none"),
  electionLeftMs: f.u32('election left', 'Milliseconds until it campaigns; 0 if it never will'),
  electionTimeoutMs: f.u32('election timeout', 'The full timeout in milliseconds'),
  ...PROGRESS,
  readRounds: f.u64('read rounds', 'The number of ReadIndex rounds so far'),
  entries: ENTRIES,
  voters: f.list('voters', f.node('voters')),
  outgoing: f.list('outgoing', f.node('outgoing'), 'Outgoing voters'),
  learners: f.list('learners', f.node('learners')),
  unreached: f.list('unreached', f.node('unreached'), 'Unreachable members'),
  snapshots: f.list('snapshots', SNAPSHOT, 'Those being sent'),
  traffic: f.list('traffic', TRAFFIC),
});

const CONFLICT_KIND = f.indexIn('conflict', [
  undefined,
  ConflictKind.Rival,
  ConflictKind.Superseded,
  ConflictKind.RolledBack,
  ConflictKind.Diverged,
]);

const CONFLICT_SOURCE = f.record({
  peer: f.node('conflict peer', 'Only with a conflict'),
  history: f.u64('conflict history', 'Only with a conflict: the other history'),
});

const CONFLICT: f.Field<Conflict | undefined> = {
  put: (writer, conflict) => {
    CONFLICT_KIND.put(writer, conflict?.kind);
    if (conflict !== undefined) CONFLICT_SOURCE.put(writer, conflict);
  },
  read: (body) => {
    const kind = CONFLICT_KIND.read(body);
    return kind && { kind, ...CONFLICT_SOURCE.read(body) };
  },
  bytesMin: CONFLICT_KIND.bytesMin,
  rows: [...CONFLICT_KIND.rows, ...f.nested(CONFLICT_SOURCE.rows)],
};

const ANCESTOR = f.record({
  history: f.u64('ancestor', 'Its history'),
  index: f.u64('ancestor index', 'The last entry taken over from it'),
});

export const STANDING_REPLY = f.record({
  bornId: f.id64('born id', 'For a restored cluster, the id that its member list implies; else 0'),
  history: f.u64('history', 'The number of the history that the configuration names; 0 for none'),
  incarnation: f.u64('incarnation', "Of the node's data directory"),
  isRejoining: f.flag('is rejoining', 'The directory replaces another, and is not admitted yet'),
  isBlank: f.flag('is blank', 'No client has stored anything in the log or the store'),
  lastIndex: f.u64('last index'),
  lastTerm: f.u64('last term', 'The term of the last entry'),
  ...PROGRESS,
  conflict: CONFLICT,
  ancestors: f.list('ancestors', ANCESTOR, 'Oldest first'),
  dataDir: f.text(
    'data directory',
    'Empty unless the caller has the root role, or authentication is disabled',
  ),
  configuration: configuration('The latest one in the log, committed or not'),
});
