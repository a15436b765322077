/** Formats the results as text tables. */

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
import type { Failover } from './failover.ts';
import type { FanOutResult } from './fan-out.ts';
import type { ManyWatches } from './many-watches.ts';
import type { Memory } from './proc.ts';
import type { Restart } from './restart.ts';
import { median } from './rounds.ts';
import type { Cell, Row, Throughput } from './throughput.ts';
import type { V2Cell, V2Row } from './v2.ts';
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

/** Formats the results for etcd's v2 API. */
export function v2Table(rows: readonly V2Row[]): string {
  const columns = headsOf(rows[0]?.cells).slice(1);
  const others = columns.slice(1).map(() => '');
  const titles = ['', 'ops/s', ...others, 'server us/op', ...others, 'client us/op', ...others];
  const heads = ['', ...columns, ...columns, ...columns];
  const lines = rows.map(({ label, cells }) => {
    const of = (figure: keyof V2Cell) => (windows) => windows.map((cell) => cell[figure]);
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

/** Formats the results of `many-watches`. */
export function watchesTable(watches: ReadonlyMap<SystemName, ManyWatches>, count: number): string {
  const rows = [headsOf(watches)];
  const addWatches = (by: string, of: (result: ManyWatches) => FanOutResult): void => {
    const add = (label: string, value: (result: FanOutResult) => number): void => {
      rows.push(pair(label, watches, (result) => value(of(result)), short));
    };
    const what = `${count.toLocaleString('en')} watches of a key at one node, by ${by}`;
    add(`${what}: bytes each`, ({ openedBytes }) => openedBytes / count);
    add('  until all are open, s', ({ openMs }) => openMs / 1_000);
    add('  put until half of them have its event, s', ({ halfP50Micros }) => halfP50Micros / 1e6);
    add('  put until all have its event, s', ({ lastP50Micros }) => lastP50Micros / 1e6);
    add('  server us/event', (result) => result.serverCpuMicros / (result.putCount * count));
  };
  addWatches('its own protocol', ({ own }) => own);
  addWatches("etcd's protocol", ({ byEtcdsApi }) => byEtcdsApi);
  return align(rows);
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
