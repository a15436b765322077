/** Formats the results of the large-scale parts as tables. */

import { align, headsOf, pair, type Results, short, whole } from './columns.ts';
import { type Effect, perSecond } from './effect.ts';
import type { FanOutResult } from './fan-out.ts';
import type { Large } from './large.ts';
import type { ManyWatches } from './many-watches.ts';
import type { Options } from './options.ts';
import { effectRows } from './table.ts';

const MIB = 1024 * 1024;

/** Formats the results of `many-watches` and `many-leases`. */
export function crowdTable(
  watches: Results<ManyWatches>,
  leases: Results<Effect>,
  { manyWatchesCount, manyLeasesCount }: Options,
): string {
  const rows = [headsOf(watches.size > 0 ? watches : leases)];
  const addWatches = (by: string, of: (result: ManyWatches) => FanOutResult): void => {
    const add = (label: string, value: (result: FanOutResult) => number): void => {
      rows.push(pair(label, watches, (result) => value(of(result)), short));
    };
    const what = `${counted(manyWatchesCount)} watches of a key at one node, by ${by}`;
    add(`${what}: bytes each`, ({ openedBytes }) => openedBytes / manyWatchesCount);
    add('  until all are there, s', ({ openMs }) => openMs / 1_000);
    add('  put to half of them told, s', ({ halfP50Micros }) => halfP50Micros / 1e6);
    add('  put to the last of them told, s', ({ lastP50Micros }) => lastP50Micros / 1e6);
    add('  server us/event', ({ serverCpuMicros, putCount }) => {
      return serverCpuMicros / (putCount * manyWatchesCount);
    });
  };
  if (watches.size > 0) {
    addWatches('its own protocol', ({ own }) => own);
    addWatches("etcd's protocol", ({ byEtcdsApi }) => byEtcdsApi);
  }
  if (leases.size > 0) {
    const what = `${counted(manyLeasesCount)} leases end`;
    rows.push(...effectRows(leases, what, 'puts', (effect) => effect));
    const perLease = (effect: Effect): number => extraCpuMicros(effect) / manyLeasesCount;
    rows.push(pair('  server us/lease, estimated', leases, perLease, short));
  }
  return align(rows);
}

/** Estimates the servers' CPU time for an event, if a request costs as much as before. */
function extraCpuMicros({ before, meanwhile, eventMs }: Effect): number {
  const requestsMicros = (before.serverCpuMicros / before.answeredCount) * meanwhile.answeredCount;
  return (meanwhile.serverCpuMicros - requestsMicros) * (eventMs / meanwhile.elapsedMs);
}

/** Formats the results of `large`. */
export function largeTable(larges: Results<Large>, keyCount: number): string {
  const rows = [headsOf(larges)];
  const add = (label: string, value: (large: Large) => number, text = short): void => {
    rows.push(pair(label, larges, value, text));
  };
  add(`${counted(keyCount)} keys in one node, written/s`, (large) => large.keysPerSecond, whole);
  add('start to first read, s', ({ startMs }) => startMs / 1_000);
  add('written, RSS MiB', ({ memoryFilled }) => memoryFilled.rssBytes / MIB, whole);
  add('written, anon MiB', ({ memoryFilled }) => memoryFilled.anonBytes / MIB, whole);
  add('restarted, RSS MiB', ({ memoryRestarted }) => memoryRestarted.rssBytes / MIB, whole);
  add('restarted, anon MiB', ({ memoryRestarted }) => memoryRestarted.anonBytes / MIB, whole);
  for (const what of ['gets', 'puts'] as const) {
    add(`${what} of any key/s`, (large) => perSecond(large[`${what}OfAll`]), whole);
    add('  p99 ms', (large) => large[`${what}OfAll`].p99Micros / 1_000);
  }
  rows.push(
    ...effectRows(larges, 'backup while a client gets', 'gets', (r) => r.getsWhileBackingUp),
    ...effectRows(larges, 'backup while a client puts', 'puts', (r) => r.putsWhileBackingUp),
    ...effectRows(larges, 'first half compacted', 'gets', (r) => r.getsWhileCompacting),
    ...effectRows(larges, 'second half compacted', 'puts', (r) => r.putsWhileCompacting),
  );
  add('a new member has it all, s', ({ joinMs }) => joinMs / 1_000);
  return align(rows);
}

function counted(count: number): string {
  return count.toLocaleString('en');
}
