/**
 * Builds a timeline from the members' logs: elections, members joining and leaving, alarms,
 * restarts and backups. An event that several members logged is listed once.
 */

import type { MemberLog } from '../../include/dashboard.ts';
import type { LoggedEvent } from '../../include/log.ts';
import { getJson } from './api-client.ts';
import { list } from './format.ts';
import { nodeName } from './member-names.ts';

/** An event in the timeline. */
export type TimelineEvent = {
  /** Milliseconds since 1970, on the clock of the node that serves the web UI. */
  readonly atMs: number;
  readonly level: 'well' | 'warning' | 'bad';
  readonly text: string;
};

/** Identical events within this interval are merged. */
const SAME_MS = 5_000;

/** The members at both ends of a broken link notice that within this interval. */
const NOTICE_MS = 1_000;

/** The fields of a log event. */
type Fields = Readonly<Record<string, unknown>>;

const nameOf = (id: unknown): string => nodeName(Number(id));

/** Formatters by log event name. */
const FORMATTERS: Readonly<Record<string, (fields: Fields, nodeId: number) => string>> = {
  'leader elected': ({ leader, term }) => `${nameOf(leader)} was elected leader in term ${term}.`,
  'node started': (_, nodeId) => `${nodeName(nodeId)} started.`,
  'node stopping': (_, nodeId) => `${nodeName(nodeId)} is stopping.`,
  'peer offline': ({ peer }) => `${nameOf(peer)} went offline.`,
  'peer online': ({ peer }) => `${nameOf(peer)} is back online.`,
  configuration: formatMembers,
  'alarm raised': ({ member, alarm }) => `${alarm} alarm raised on ${nameOf(member)}.`,
  'alarm disarmed': ({ member, alarm }) => `${alarm} alarm disarmed on ${nameOf(member)}.`,
  'backup sent': (_, nodeId) => `${nodeName(nodeId)} sent a backup.`,
  'snapshot installed': (_, nodeId) => `${nodeName(nodeId)} installed a snapshot.`,
  'disk has room again': (_, nodeId) => `${nodeName(nodeId)} has free disk space again.`,
};

/** Warnings that are about requests or connections, not about the cluster. */
const OTHERS = new Set([
  ...['slow request', 'request timed out', 'connection refused', 'log level set'],
  ...['peer cannot be reached'],
]);

function formatMembers({ voters, outgoing, learners }: Fields): string {
  const [voting, leaving, learning] = [voters, outgoing, learners].map((ids) =>
    Array.isArray(ids) ? ids.map(nameOf) : [],
  );
  const also = learning!.length === 0 ? '' : ` Learners: ${list(learning!)}.`;
  const change = leaving!.length === 0 ? '' : ` (previously ${list(leaving!)})`;
  return `Voters: ${list(voting!)}${change}.${also}`;
}

/** Reads the members' recent log events. @throws ApiError */
export function readLogs(signal: AbortSignal): Promise<readonly MemberLog[]> {
  return getJson('log', signal);
}

/** A time in which one member could not reach another, with the events that begin and end it. */
type Absence = {
  readonly peer: number;
  readonly witness: number;
  readonly fromMs: number;
  toMs: number;
  readonly events: LoggedEvent[];
};

/** Returns a member's absences. A peer that comes online when the member starts ends none. */
function absencesIn({ nodeId: witness, aheadMs, events }: MemberLog): readonly Absence[] {
  const absences: Absence[] = [];
  const open = new Map<number, Absence>();
  const end = (peer: number, atMs: number): Absence | undefined => {
    const absence = open.get(peer);
    open.delete(peer);
    if (absence !== undefined) absence.toMs = atMs;
    return absence;
  };
  for (const logged of events) {
    const atMs = logged.atMs - aheadMs;
    if (logged.event === 'node started') for (const peer of open.keys()) end(peer, atMs);
    if (!isAboutPeer(logged)) continue;
    const { peer } = JSON.parse(logged.fields);
    const ended = end(peer, atMs);
    if (logged.event === 'peer online') ended?.events.push(logged);
    else {
      const toMs = Number.POSITIVE_INFINITY;
      const absence = { peer, witness, fromMs: atMs, toMs, events: [logged] };
      absences.push(absence);
      open.set(peer, absence);
    }
  }
  return absences;
}

function isAboutPeer({ event }: LoggedEvent): boolean {
  return event === 'peer offline' || event === 'peer online';
}

/**
 * Returns the reports about peers that describe an outage of that peer. Others have their cause in
 * the reporting member. One that was paused logs at its return that all others went offline. One
 * that is isolated logs it at once, but more members have missed it than any of the others.
 */
function findOutages(logs: readonly MemberLog[]): ReadonlySet<LoggedEvent> {
  const all = logs.flatMap(absencesIn);
  const isReturning = (id: number, atMs: number): boolean =>
    all.some(
      ({ peer, fromMs, toMs }) =>
        peer === id &&
        Math.max(fromMs + NOTICE_MS, toMs - SAME_MS) < atMs &&
        atMs < toMs + NOTICE_MS,
    );
  const absences = all.filter(({ witness, fromMs }) => !isReturning(witness, fromMs));
  const countWitnesses = (id: number, atMs: number): number => {
    const near = absences.filter(
      ({ peer, fromMs, toMs }) => peer === id && fromMs - SAME_MS < atMs && atMs < toMs + SAME_MS,
    );
    return new Set(near.map(({ witness }) => witness)).size;
  };
  return new Set(
    absences.flatMap(({ peer, witness, fromMs, events }) =>
      countWitnesses(witness, fromMs) > countWitnesses(peer, fromMs) ? [] : events,
    ),
  );
}

/** Returns the timeline's events, newest first. */
export function buildTimeline(logs: readonly MemberLog[]): readonly TimelineEvent[] {
  const outages = findOutages(logs);
  const entries = logs.flatMap(({ nodeId, aheadMs, events }) =>
    events.flatMap((logged) => {
      const { atMs, event, level, fields } = logged;
      const text = formatEvent(logged, nodeId);
      if (text === undefined || (isAboutPeer(logged) && !outages.has(logged))) return [];
      const { index } = JSON.parse(fields) as { readonly index?: number };
      return [{ event, index, what: { atMs: atMs - aheadMs, level: LEVELS[level], text } }];
    }),
  );
  entries.sort((a, b) => a.what.atMs - b.what.atMs);
  const lastMs = new Map<string, number>();
  const members = { index: 0, text: '' };
  const once = entries.filter(({ event, index = 0, what: { atMs, text } }) => {
    // A member that starts later logs events that the others logged long before.
    if (event === 'leader elected' && lastMs.has(text)) return false;
    if (event === 'configuration') {
      const isNew = index > members.index && text !== members.text;
      if (isNew) Object.assign(members, { index, text });
      return isNew;
    }
    const isAgain = atMs - (lastMs.get(text) ?? Number.NEGATIVE_INFINITY) < SAME_MS;
    lastMs.set(text, atMs);
    return !isAgain;
  });
  return once.map(({ what }) => what).reverse();
}

const LEVELS = { debug: 'well', info: 'well', warn: 'warning', error: 'bad' } as const;

function formatEvent({ event, level, fields }: LoggedEvent, nodeId: number): string | undefined {
  const formatter = Object.hasOwn(FORMATTERS, event) ? FORMATTERS[event] : undefined;
  const isOther = level === 'info' || level === 'debug' || OTHERS.has(event);
  if (formatter === undefined && isOther) return undefined;
  const known: Fields = JSON.parse(fields);
  if (formatter !== undefined) return formatter(known, nodeId);
  const { reason, remedy } = known;
  return [`${nodeName(nodeId)}: ${event}${describeSubject(known)}`, reason, remedy]
    .filter((part) => part !== undefined)
    .join('; ');
}

/** Names the prefix of a quota, or the prefix or user of a rate limit. Empty for other events. */
function describeSubject({ prefix, scope, target }: Fields): string {
  const name = scope === undefined ? prefix : target;
  if (typeof name !== 'string') return '';
  return name === '' ? ' for all keys' : ` for the ${scope ?? 'prefix'} “${name}”`;
}

/** Returns the time and member of the last successful backup, or undefined if there is none. */
export function lastBackup(
  logs: readonly MemberLog[],
): { readonly atMs: number; readonly nodeId: number } | undefined {
  const sent = logs.flatMap(({ nodeId, aheadMs, events }) =>
    events
      .filter(({ event }) => event === 'backup sent')
      .map(({ atMs }) => ({ atMs: atMs - aheadMs, nodeId })),
  );
  return sent.sort((a, b) => b.atMs - a.atMs)[0];
}

/** Clock skew between members that is tolerated without a warning. */
const CLOCK_SKEW_MS = 2_000;

/** Describes the members whose clocks differ from the serving node's; empty if none do. */
export function describeClockSkew(logs: readonly MemberLog[]): string {
  return logs
    .filter(({ aheadMs }) => Math.abs(aheadMs) > CLOCK_SKEW_MS)
    .map(({ nodeId, aheadMs }) => {
      const seconds = Math.round(Math.abs(aheadMs) / 1_000);
      const direction = aheadMs > 0 ? 'ahead' : 'behind';
      return `The clock of ${nodeName(nodeId)} is ${seconds} s ${direction}.`;
    })
    .join(' ');
}
