/**
 * Combines the members' observations into the views that the web UI's live Raft page draws.
 *
 * Members report cumulative message counts, so each view shows the difference from the previous
 * one. A count that has decreased is treated as restarted from zero.
 */

import { CoreMessageType, MessageType, NO_NODE, type NodeId, Role } from '../../../include/node.ts';
import type {
  RaftMemberView,
  RaftMessageKind,
  RaftMessageView,
  RaftView,
} from '../../../include/raft-view.ts';
import type { Observation, ObservedTraffic } from '../../../include/rpc.ts';

/** A member and its latest observation. */
export type MemberObservation = {
  readonly id: NodeId;
  /** Undefined while the member is unreachable. */
  readonly seen: (Observation & { readonly term: number }) | undefined;
  /** Age of the observation. */
  readonly ageMs: number;
};

/** Display names of the Raft roles. */
export const ROLE_NAMES: Readonly<Record<Role, string>> = {
  [Role.Follower]: 'follower',
  [Role.PreCandidate]: 'pre-candidate',
  [Role.Candidate]: 'candidate',
  [Role.Leader]: 'leader',
};

type Category = readonly [kind: RaftMessageKind, isReply: boolean];

/** For each message type, its display category and whether it is a reply. */
export const MESSAGE_CATEGORIES: Readonly<Record<CoreMessageType, Category>> = {
  [MessageType.PreVote]: ['vote', false],
  [MessageType.PreVoteReply]: ['vote', true],
  [MessageType.Vote]: ['vote', false],
  [MessageType.VoteReply]: ['vote', true],
  [MessageType.Append]: ['entries', false],
  [MessageType.AppendReply]: ['entries', true],
  [MessageType.Heartbeat]: ['heartbeat', false],
  [MessageType.HeartbeatReply]: ['heartbeat', true],
  [MessageType.ReadIndex]: ['read', false],
  [MessageType.ReadIndexReply]: ['read', true],
  [MessageType.TimeoutNow]: ['hand-over', false],
  [MessageType.Snapshot]: ['entries', false],
  [CoreMessageType.Synced]: ['heartbeat', false],
};

/** Returns true for a rejection, which only replies can be. A marked heartbeat wants no reply. */
export function isRejectionReply(type: CoreMessageType, isMarked: boolean): boolean {
  return isMarked && MESSAGE_CATEGORIES[type][1];
}

/** Builds successive views, each with the changes since the previous one. */
export class RaftViews {
  #before: ReadonlyMap<NodeId, Observation> = new Map();

  /** Returns the next view. @param members sorted by ID */
  next(atMs: number, members: readonly MemberObservation[]): RaftView {
    const before = this.#before;
    const now = new Map<NodeId, Observation & { readonly term: number }>();
    for (const { id, seen } of members) if (seen !== undefined) now.set(id, seen);
    this.#before = now;
    const learners = newestLeaderOf([...now.values()])?.learners;
    const views = members.map((member) => memberView(member, before.get(member.id), learners));
    const messages = [...now].flatMap(([id, seen]) => newMessages(id, seen, before.get(id)));
    return { atMs, members: views, messages };
  }
}

/** The view of an unreachable member, without its ID. */
export const UNREACHABLE_VIEW = {
  role: 'unreachable',
  term: 0,
  log: [],
  commitIndex: 0,
  appliedIndex: 0,
  readRounds: 0,
  receivedCount: 0,
  unreached: [],
  voters: [],
  outgoing: [],
  snapshots: [],
} as const;

/** Returns the leader with the highest term. A partitioned leader may not know it is deposed. */
function newestLeaderOf(
  seen: readonly (Observation & { readonly term: number })[],
): Observation | undefined {
  return seen.filter(({ role }) => role === Role.Leader).sort((a, b) => b.term - a.term)[0];
}

/** Builds a member's view. @param learners from the leader; a joining learner lacks this list */
function memberView(
  { id, seen, ageMs }: MemberObservation,
  before: Observation | undefined,
  learners = seen?.learners,
): RaftMemberView {
  if (seen === undefined) return { id, ...UNREACHABLE_VIEW };
  const { electionLeftMs, electionTimeoutMs, vote } = seen;
  const timer = {
    electionLeftMs: Math.max(0, Math.round(electionLeftMs - ageMs)),
    electionTimeoutMs,
  };
  return {
    id,
    role: learners?.includes(id) ? 'learner' : ROLE_NAMES[seen.role],
    term: seen.term,
    ...(vote === NO_NODE ? {} : { vote }),
    ...(electionTimeoutMs === 0 ? {} : timer),
    log: seen.entries,
    commitIndex: seen.commitIndex,
    appliedIndex: seen.appliedIndex,
    receivedCount: before === undefined ? 0 : newlyReceived(seen, before),
    unreached: seen.unreached,
    readRounds: before === undefined ? 0 : Math.max(0, seen.readRounds - before.readRounds),
    voters: seen.voters,
    outgoing: seen.outgoing,
    snapshots: seen.snapshots.map(({ to, sentBytes, sizeBytes }) => ({
      to,
      share: sentBytes / sizeBytes,
    })),
  };
}

function newlyReceived({ traffic }: Observation, before: Observation): number {
  const sum = (rows: readonly ObservedTraffic[]): number =>
    rows.reduce((total, { receivedCount }) => total + receivedCount, 0);
  return Math.max(0, sum(traffic) - sum(before.traffic));
}

/** Returns the messages a member sent since the previous view; none if there is no such view. */
function newMessages(
  from: NodeId,
  { traffic }: Observation,
  before: Observation | undefined,
): RaftMessageView[] {
  if (before === undefined) return [];
  const counted = new Map<string, RaftMessageView>();
  for (const row of traffic) {
    const count = row.sentCount - sentBefore(row, before.traffic);
    if (count <= 0) continue;
    const { peer: to } = row;
    const [kind, isReply] = MESSAGE_CATEGORIES[row.type];
    const isRefusal = isRejectionReply(row.type, row.isRefusal);
    const name = `${to} ${kind} ${isReply} ${isRefusal}`;
    const others = counted.get(name)?.count ?? 0;
    counted.set(name, { from, to, kind, isReply, isRefusal, count: count + others });
  }
  return [...counted.values()];
}

function sentBefore(
  { peer, type, isRefusal, sentCount }: ObservedTraffic,
  before: readonly ObservedTraffic[],
): number {
  const same = before.find(
    (row) => row.peer === peer && row.type === type && row.isRefusal === isRefusal,
  );
  return same === undefined || same.sentCount > sentCount ? 0 : same.sentCount;
}
