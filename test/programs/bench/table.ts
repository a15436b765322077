/** Formats the results as text tables. */

import type { Backup } from './backup.ts';
import {
  align,
  etcdsOf,
  type Figure,
  headsOf,
  NONE,
  pair,
  ratio,
  short,
  whole,
} from './columns.ts';
import { DEFRAGMENT_TARGET_MS, type Defragmentation } from './defragment.ts';
import { CLIENTS, type Effect, perSecond } from './effect.ts';
import type { Failover } from './failover.ts';
import type { GatewayCell, GatewayRow } from './gateways.ts';
import type { LoadResult } from './load.ts';
import type { Options } from './options.ts';
import type { Memory } from './proc.ts';
import type { PairTimes, Removal } from './removal.ts';
import type { Restart } from './restart.ts';
import { type Rolling, WRITERS } from './rolling.ts';
import { median } from './rounds.ts';
import { SECURED, type SecuredRow } from './secured.ts';
import type { Cell, Row, Throughput } from './throughput.ts';
import { WATCHERS, type Watching } from './watchers.ts';
import type { SystemName } from './wires.ts';

const MIB = 1024 * 1024;

/** A group of columns for one quantity: kvorum, each other system and, optionally, the ratios. */
type Group = {
  readonly title: string;
  readonly value: (cell: Cell) => Figure;
  readonly text: (value: number) => string;
  readonly hasRatio: boolean;
};

const inMs = (micros: readonly number[]): number[] => micros.map((each) => each / 1_000);

const GROUPS: readonly Group[] = [
  { title: 'ops/s', value: (cell) => cell.perSecond, text: whole, hasRatio: true },
  { title: 'p50 ms', value: (cell) => inMs(cell.p50Micros), text: short, hasRatio: true },
  { title: 'p99 ms', value: (cell) => inMs(cell.p99Micros), text: short, hasRatio: true },
  { title: 'server us/op', value: (cell) => cell.serverCpuMicros, text: short, hasRatio: true },
  { title: 'client us/op', value: (cell) => cell.generatorCpuMicros, text: short, hasRatio: false },
  { title: 'RSS MiB', value: (cell) => cell.memory.rssBytes / MIB, text: whole, hasRatio: false },
  { title: 'anon MiB', value: (cell) => cell.memory.anonBytes / MIB, text: whole, hasRatio: false },
];

/** Formats the throughput and latency results. */
export function throughputTable(throughput: Throughput): string {
  const { rows, idleCpuPercent } = throughput;
  const etcds = etcdsOf(idleCpuPercent);
  const titles = [''];
  const heads = [''];
  const addGroup = (title: string, hasRatio: boolean): void => {
    const columns = ['kvorum', ...etcds.flatMap((name) => (hasRatio ? [name, 'ratio'] : [name]))];
    titles.push(title, ...columns.slice(1).map(() => ''));
    heads.push(...columns);
  };
  for (const { title, hasRatio } of GROUPS) addGroup(title, hasRatio);
  addGroup('clients at', false);
  const lines = rows.map((row) => [row.workload.label, ...rowCells(row, etcds)]);
  const idle = [...idleCpuPercent].map(([name, percent]) => `${name} ${percent.toFixed(1)} %`);
  return `${align([titles, heads, ...lines])}
ratio: kvorum / etcd. server us/op: CPU time of all three nodes. RSS, anon: the largest node; anon
is what no file backs. clients at: the better for that system of all at the leader, or spread over
the nodes. Idle nodes, all three: ${idle.join(', ')} of a core.
`;
}

/** Formats the results for TLS and the audit log. */
export function securedTable(rows: readonly SecuredRow[]): string {
  const systems = SECURED.map(({ title }) => title);
  const others = systems.slice(1).map(() => '');
  const ratios = ['TLS / plain', 'audited / plain', 'kvorum / etcd'];
  const titles = ['', 'ops/s', ...others, 'server us/op', ...others, ...ratios];
  const heads = ['', ...systems, ...systems, ...ratios.map(() => 'us/op')];
  const lines = rows.map(({ label, cells }) => {
    const costs = systems.map((title) => cells.get(title)?.serverCpuMicros ?? []);
    const rates = systems.map((title) => whole(median(cells.get(title)?.perSecond ?? [])));
    const [plain, secured, audited, theirs] = costs;
    const compared = [ratio(secured, plain), ratio(audited, plain), ratio(secured, theirs)];
    return [label, ...rates, ...costs.map(median).map(short), ...compared];
  });
  return `${align([titles, heads, ...lines])}TLS 1.3 for clients and between nodes\n`;
}

/** Formats the watch fan-out results. */
export function watchersTable(cells: ReadonlyMap<SystemName, Watching>): string {
  const rows = [headsOf(cells)];
  const add = (label: string, value: (cell: Watching) => Figure): void => {
    rows.push(pair(label, cells, value, short));
  };
  const watchers = `${WATCHERS.toLocaleString('en')} watchers of a key`;
  add(`${watchers}, put to half of them told, p50 ms`, (cell) => inMs(cell.halfP50Micros));
  add(`${watchers}, put to the last of them told, p50 ms`, (cell) => inMs(cell.lastP50Micros));
  add(`${watchers}, put to the last of them told, p99 ms`, (cell) => inMs(cell.lastP99Micros));
  add(`${watchers}, events/s`, (cell) => cell.eventsPerSecond);
  add(`${watchers}, server us/event`, (cell) => cell.serverCpuMicros);
  const placed = [...cells].map(([name, cell]) => `${name} ${cell.placement}`);
  return `${align(rows)}watchers at: ${placed.join(', ')}\n`;
}

/** Formats the results for etcd's APIs. */
export function gatewaysTable(rows: readonly GatewayRow[]): string {
  const columns = headsOf(rows[0]?.cells).slice(1);
  const others = columns.slice(1).map(() => '');
  const titles = ['', 'ops/s', ...others, 'server us/op', ...others, 'client us/op', ...others];
  const heads = ['', ...columns, ...columns, ...columns];
  const lines = rows.map(({ label, cells }) => {
    const of = (figure: keyof GatewayCell) => (windows) => windows.map((cell) => cell[figure]);
    const perSecond = pair(label, cells, of('perSecond'), whole);
    const cost = pair(label, cells, of('serverCpuMicros'), short);
    const client = pair(label, cells, of('clientCpuMicros'), short);
    return [...perSecond, ...cost.slice(1), ...client.slice(1)];
  });
  return `${align([titles, heads, ...lines])}clients at the leader's port for clients of etcd\n`;
}

/** Formats the failover and restart results. */
export function eventsTable(
  failovers: ReadonlyMap<SystemName, Failover>,
  restarts: ReadonlyMap<SystemName, Restart>,
  restartKeyCount: number,
): string {
  const keys = restartKeyCount.toLocaleString('en');
  const rows = [headsOf(failovers.size > 0 ? failovers : restarts)];
  const addFailover = (label: string, value: (failover: Failover) => number): void => {
    rows.push(pair(label, failovers, value, whole));
  };
  const addRestart = (label: string, value: (restart: Restart) => number): void => {
    rows.push(pair(label, restarts, value, whole));
  };
  if (failovers.size > 0) {
    addFailover('kill -9 of the leader to next write, median ms', (failover) => failover.medianMs);
    addFailover('kill -9 of the leader to next write, worst ms', (failover) => failover.worstMs);
  }
  if (restarts.size > 0) {
    addRestart(`start with ${keys} keys to first read, median ms`, (restart) => restart.medianMs);
    addRestart(`start with ${keys} keys to first read, worst ms`, (restart) => restart.worstMs);
    for (const [label, memory] of [
      ['written', (restart: Restart): Memory => restart.memoryFilled],
      ['restarted', (restart: Restart): Memory => restart.memoryRestarted],
    ] as const) {
      addRestart(`${keys} keys ${label}, RSS MiB`, (restart) => memory(restart).rssBytes / MIB);
      addRestart(`${keys} keys ${label}, anon MiB`, (restart) => memory(restart).anonBytes / MIB);
    }
  }
  return align(rows);
}

/** The results of maintenance operations. */
export type Upkeep = {
  readonly rollings: ReadonlyMap<SystemName, Rolling>;
  readonly joins: ReadonlyMap<SystemName, Effect>;
  readonly backups: ReadonlyMap<SystemName, Backup>;
};

/** Formats the results for rolling restarts, adding a member and backups. */
export function upkeepTable({ rollings, joins, backups }: Upkeep, options: Options): string {
  const rows = [headsOf([rollings, joins, backups].find(({ size }) => size > 0))];
  const add = <T>(
    results: ReadonlyMap<SystemName, T>,
    label: string,
    value: (result: T) => number,
    text = short,
  ): void => {
    if (results.size > 0) rows.push(pair(label, results, value, text));
  };
  const addEffect = <T>(
    results: ReadonlyMap<SystemName, T>,
    what: string,
    asked: string,
    effect: (result: T) => Effect,
  ): void => {
    if (results.size > 0) rows.push(...effectRows(results, what, asked, effect));
  };
  add(rollings, 'rolling restart, longest without a write, median ms', (r) => r.pauseMedianMs);
  add(rollings, 'rolling restart, longest without a write, worst ms', (r) => r.pauseWorstMs);
  add(rollings, 'rolling restart, slowest put, ms', (r) => r.slowestMs);
  add(rollings, 'rolling restart, puts', (r) => r.putCount, whole);
  add(rollings, 'rolling restart, puts failed', (r) => r.failedCount, whole);
  add(rollings, 'rolling restart, s', (r) => r.elapsedMs / 1_000);
  addEffect(joins, 'a member added until it has caught up', 'puts', (effect) => effect);
  add(backups, 'backup while nobody asks, s', ({ aloneMs }) => aloneMs / 1_000);
  addEffect(backups, 'backup while a client puts', 'puts', ({ puts }) => puts);
  addEffect(backups, 'backup while a client gets', 'gets', ({ gets }) => gets);
  return `${align(rows)}${upkeepNote(options)}`;
}

/** Returns the rows for an event's duration and its effect on a client. */
export function effectRows<T>(
  results: ReadonlyMap<SystemName, T>,
  what: string,
  asked: string,
  effect: (result: T) => Effect,
): string[][] {
  const rows: string[][] = [];
  const add = (label: string, value: (result: T) => number, text = short): void => {
    rows.push(pair(label, results, value, text));
  };
  add(`${what}, s`, (result) => effect(result).eventMs / 1_000);
  for (const when of ['before', 'meanwhile'] as const) {
    const load = (result: T): LoadResult => effect(result)[when];
    add(`  ${asked}/s ${when}`, (result) => perSecond(load(result)), whole);
    add(`  ${asked} ${when}, p50 ms`, (result) => load(result).p50Micros / 1_000);
    add(`  ${asked} ${when}, p99 ms`, (result) => load(result).p99Micros / 1_000);
  }
  add(`  ${asked}/s meanwhile, of before`, (result) => {
    return perSecond(effect(result).meanwhile) / perSecond(effect(result).before);
  });
  add(`  ${asked} failed`, (result) => effect(result).meanwhile.failedCount, whole);
  return rows;
}

/** Formats the results of a large removal. */
export function removalTable(removals: ReadonlyMap<SystemName, Removal>, keyCount: number): string {
  const rows = [headsOf(removals)];
  const addTimes = (when: string, times: (removal: Removal) => PairTimes): void => {
    rows.push(pair(`  put and get ${when}, p50 ms`, removals, (r) => times(r).p50Ms, short));
    rows.push(pair(`  put and get ${when}, p99 ms`, removals, (r) => times(r).p99Ms, short));
    rows.push(pair(`  put and get ${when}, worst ms`, removals, (r) => times(r).worstMs, short));
    rows.push(pair(`  put and get ${when}, failed`, removals, (r) => times(r).failedCount, whole));
  };
  const keys = keyCount.toLocaleString('en');
  addTimes('before', ({ before }) => before);
  rows.push(pair(`deletion of ${keys} keys, s`, removals, (r) => r.deletion.eventMs / 1e3, short));
  addTimes('meanwhile', ({ deletion }) => deletion.times);
  rows.push(pair('compaction of it, s', removals, (r) => r.compaction.eventMs / 1e3, short));
  addTimes('meanwhile', ({ compaction }) => compaction.times);
  return `${align(rows)}put and get: one after the other, by a client of the leader, in JSON\n`;
}

/** Formats the results of a defragmentation. */
export function defragmentTable(results: ReadonlyMap<SystemName, Defragmentation>): string {
  const rows = [
    headsOf(results),
    pair('store before, MB', results, (r) => r.beforeBytes / 1e6, whole),
    pair('store after, MB', results, (r) => r.afterBytes / 1e6, whole),
    pair('defragmentation, s', results, (r) => r.eventMs / 1e3, short),
    pair('  longest request before, ms', results, (r) => r.before.longestRequestMs, short),
    pair('  longest request meanwhile, ms', results, (r) => r.times.longestRequestMs, short),
    pair('  put and get meanwhile, p99 ms', results, (r) => r.times.p99Ms, short),
    pair('  put and get meanwhile, failed', results, (r) => r.times.failedCount, whole),
  ];
  const target = `kvorum's target for the longest request is ${DEFRAGMENT_TARGET_MS} ms`;
  return `${align(rows)}one node; ${target}\n`;
}

function upkeepNote({ statePairCount, stateValueBytes }: Options): string {
  const mib = (statePairCount * stateValueBytes) / MIB;
  const pairs = `${statePairCount.toLocaleString('en')} values of ${stateValueBytes} bytes`;
  return `rolling restart: each node in turn, under ${WRITERS} writers of one client. Else: a state
of ${whole(mib)} MiB (${pairs}), a client of ${CLIENTS} connections to the leader.
`;
}

function rowCells({ cells }: Row, etcds: readonly SystemName[]): string[] {
  const ours = cells.get('kvorum');
  const texts: string[] = [];
  for (const { value, text, hasRatio } of GROUPS) {
    const of = (cell: Cell | undefined): number[] =>
      cell === undefined ? [] : [value(cell)].flat();
    texts.push(text(median(of(ours))));
    for (const name of etcds) {
      const theirs = of(cells.get(name));
      texts.push(text(median(theirs)), ...(hasRatio ? [ratio(of(ours), theirs)] : []));
    }
  }
  return [...texts, ...['kvorum' as const, ...etcds].map((name) => placementOf(cells.get(name)))];
}

function placementOf(cell: Cell | undefined): string {
  return cell?.placement ?? NONE;
}
