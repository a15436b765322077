/**
 * Records the last ten minutes of a cluster's Raft state for replay.
 *
 * Limits: HISTORY_MS, which is 3,000 views at five per second. The members' logs mostly hold the
 * same entries, which are stored once. This takes about 5 MB under load, and a tenth of that idle.
 */

import type {
  RaftEntryView,
  RaftMemberView,
  RaftMessageView,
  RaftView,
} from '../../../include/raft-view.ts';
import type { Flight } from '../flight.ts';

/** How long views are kept. */
export const HISTORY_MS = 600_000;

/** Animated travel time of a message, and the delay before its reply is drawn. */
const FLIGHT_MS = 600;
const REPLY_MS = 300;

/** Messages of one kind within this interval are drawn as one. */
const BATCH_MS = 400;

/** How long a membership change is displayed. The change itself takes tens of milliseconds. */
const CHANGE_MS = 3_000;

/** Maximum messages drawn per view (250 per second). */
const FLIGHTS_PER_VIEW_MAX = 50;

/** A period with one leader, or without one if `leader` is undefined. */
export type Era = {
  readonly fromMs: number;
  readonly leader: number | undefined;
  readonly term: number;
};

/** Records views of the cluster's Raft state. */
export class RaftHistory {
  /** Ascending by time. */
  readonly views: RaftView[] = [];
  readonly eras: Era[] = [];
  #entries: ReadonlyMap<string, RaftEntryView> = new Map();

  /** Adds the newest view. Clears the history if the node's clock has gone backwards. */
  add(view: RaftView): void {
    if (view.atMs < (this.views.at(-1)?.atMs ?? 0)) {
      this.views.length = 0;
      this.eras.length = 0;
    }
    const oldestMs = view.atMs - HISTORY_MS;
    const entries = new Map<string, RaftEntryView>();
    const share = (entry: RaftEntryView): RaftEntryView => {
      const name = `${entry.index} ${entry.term}`;
      const known = entries.get(name) ?? this.#entries.get(name) ?? entry;
      entries.set(name, known);
      return known;
    };
    const members = view.members.map((member) => ({ ...member, log: member.log.map(share) }));
    this.#entries = entries;
    this.views.push({ ...view, members });
    while (this.views[0]!.atMs < oldestMs) this.views.shift();
    const leader = leaderOf(view);
    const last = this.eras.at(-1);
    if (last === undefined || last.leader !== leader?.id || (leader?.term ?? 0) > last.term) {
      const term = leader?.term ?? last?.term ?? 0;
      this.eras.push({ fromMs: view.atMs, leader: leader?.id, term });
    }
    while ((this.eras[1]?.fromMs ?? view.atMs) < oldestMs) this.eras.shift();
  }

  /** Returns the last view at or before `atMs`, or the first view if there is none. */
  at(atMs: number): RaftView | undefined {
    return this.views[this.#slotAt(atMs)];
  }

  /**
   * Returns the messages in flight at a time.
   *
   * @param isMotionReduced true for reduced motion: the latest messages are drawn halfway and do
   *   not move
   */
  flightsAt(atMs: number, isMotionReduced: boolean): Flight[] {
    const newest = this.#slotAt(atMs);
    const flights = new Map<string, Flight>();
    for (let slot = newest; slot >= 0; slot -= 1) {
      const view = this.views[slot];
      if (view === undefined || (!isMotionReduced && view.atMs < atMs - FLIGHT_MS - REPLY_MS))
        break;
      for (const message of drawnOf(view)) {
        const flight = flightOf(view, message, atMs, isMotionReduced);
        const others = flights.get(flight.key);
        if (flight.progress < 0 || flight.progress > 1) continue;
        flights.set(flight.key, { ...flight, count: flight.count + (others?.count ?? 0) });
      }
      if (isMotionReduced) break;
    }
    return [...flights.values()];
  }

  /**
   * Returns the old voters of the membership change displayed at `atMs`; empty if there is none.
   */
  outgoingAt(atMs: number): readonly number[] {
    const [now, before] = [atMs, atMs - CHANGE_MS].map((ms) => {
      const view = this.at(ms);
      return view && leaderOf(view);
    });
    if (now === undefined || now.outgoing.length > 0) return now?.outgoing ?? [];
    return before === undefined || isEqual(before.voters, now.voters) ? [] : before.voters;
  }

  /** Counts the messages and read rounds in the second before `atMs`. */
  lastSecond(atMs: number): { readonly messageCount: number; readonly readRounds: number } {
    let [messageCount, readRounds] = [0, 0];
    for (let slot = this.#slotAt(atMs); slot >= 0; slot -= 1) {
      const { atMs: reportedMs, messages, members } = this.views[slot]!;
      if (reportedMs <= atMs - 1_000) break;
      for (const { count } of messages) messageCount += count;
      for (const member of members) readRounds += member.readRounds;
    }
    return { messageCount, readRounds };
  }

  #slotAt(atMs: number): number {
    let [low, high] = [0, this.views.length - 1];
    while (low < high) {
      const middle = Math.ceil((low + high) / 2);
      if (this.views[middle]!.atMs <= atMs) low = middle;
      else high = middle - 1;
    }
    return low;
  }
}

function isEqual(one: readonly number[], other: readonly number[]): boolean {
  return one.length === other.length && one.every((id) => other.includes(id));
}

/** Returns the leader with the highest term. A partitioned leader may not know it was replaced. */
export function leaderOf({ members }: RaftView): RaftMemberView | undefined {
  const leaders = members.filter(({ role }) => role === 'leader');
  return leaders.sort((a, b) => b.term - a.term)[0];
}

/** Returns the messages of a view to draw. Above the limit, heartbeats are dropped first. */
function drawnOf({ messages }: RaftView): readonly RaftMessageView[] {
  if (messages.length <= FLIGHTS_PER_VIEW_MAX) return messages;
  const isRare = ({ kind }: RaftMessageView): boolean => kind !== 'heartbeat';
  const others = messages.filter((message) => !isRare(message));
  return [...messages.filter(isRare), ...others].slice(0, FLIGHTS_PER_VIEW_MAX);
}

/** Positions a message. Votes and leader transfers keep their own time; others are batched. */
function flightOf(
  { atMs: reportedMs, members }: RaftView,
  message: RaftMessageView,
  atMs: number,
  isMotionReduced: boolean,
): Flight {
  const { from, to, kind, isReply, isRefusal } = message;
  const isRare = kind === 'vote' || kind === 'hand-over';
  const sentMs = isRare ? reportedMs : Math.floor(reportedMs / BATCH_MS) * BATCH_MS;
  const sender = members.find(({ id }) => id === from);
  const receiver = members.find(({ id }) => id === to);
  return {
    ...message,
    key: `${sentMs} ${from} ${to} ${kind} ${isReply} ${isRefusal}`,
    progress: isMotionReduced ? 0.5 : (atMs - sentMs - (isReply ? REPLY_MS : 0)) / FLIGHT_MS,
    isLost: receiver?.role === 'unreachable' || sender?.unreached.includes(to) === true,
  };
}
