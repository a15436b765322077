/**
 * Computes the ratios of kvorum's results to etcd's, and finds regressions from recorded ratios.
 * Only the ratios of throughput and of CPU time per request are compared. The systems' windows are
 * interleaved, so the machine's speed cancels out.
 *
 * A row's ratio is the median over its windows. Its noise is the spread of those windows, but at
 * least the median noise of the run, because three windows may agree by chance.
 */

import { median } from './bench.ts';
import type { SystemName } from './wires.ts';

/** One system's result for one window. */
export type Window = {
  readonly perSecond: number;
  /** CPU time of all nodes per request. */
  readonly serverCpuMicros: number;
};

/** A measured row. Every system's windows are in the same order. */
export type Line = {
  readonly label: string;
  readonly cells: ReadonlyMap<SystemName, { readonly windows: readonly Window[] }>;
};

/** A ratio, and its noise as a fraction of the ratio. */
export type Ratio = { readonly ratio: number; readonly noise: number };

/** The throughput and CPU ratios, by etcd release and then by row label. */
export type Ratios = Record<string, Record<string, Record<keyof Window, Ratio>>>;

const DIGITS = 3;

/** Returns the ratios of all rows that were measured for kvorum and another system. */
export function ratiosOf(lines: readonly Line[]): Ratios {
  const found: Ratios = {};
  for (const { label, cells } of lines) {
    const ours = cells.get('kvorum')?.windows;
    if (ours === undefined) continue;
    for (const [system, { windows: theirs }] of cells) {
      if (system === 'kvorum') continue;
      found[system] ??= {};
      found[system][label] = {
        perSecond: ratioOf(ours, theirs, 'perSecond'),
        serverCpuMicros: ratioOf(ours, theirs, 'serverCpuMicros'),
      };
    }
  }
  return withUsualNoise(found);
}

/** Returns a message for each ratio that regressed by more than the noise of both runs. */
export function fallenBehind(measured: Ratios, recorded: Ratios): string[] {
  const sentences: string[] = [];
  const compare = (what: string, now: Ratio, then: Ratio, sign: number): void => {
    const worse = sign * (now.ratio / then.ratio - 1);
    const noise = now.noise + then.noise;
    if (worse <= noise) return;
    const percents = `${percent(worse)} worse, with a noise of ${percent(noise)}`;
    sentences.push(`${what}: ${now.ratio} of etcd's, it was ${then.ratio} (${percents})`);
  };
  for (const [system, lines] of Object.entries(measured)) {
    for (const [label, now] of Object.entries(lines)) {
      const then = recorded[system]?.[label];
      if (then === undefined) continue;
      const line = `${label}, beside ${system}`;
      compare(`${line}: rate`, now.perSecond, then.perSecond, -1);
      compare(`${line}: server's CPU`, now.serverCpuMicros, then.serverCpuMicros, 1);
    }
  }
  return sentences;
}

function ratioOf(ours: readonly Window[], theirs: readonly Window[], what: keyof Window): Ratio {
  const ratios = ours.map((window, slot) => window[what] / theirs[slot]![what]);
  const ratio = median(ratios);
  const noise = (Math.max(...ratios) - Math.min(...ratios)) / ratio;
  return { ratio: rounded(ratio), noise: rounded(noise) };
}

function withUsualNoise(found: Ratios): Ratios {
  const all = Object.values(found).flatMap((lines) => Object.values(lines));
  const usual = median(all.flatMap((line) => Object.values(line).map(({ noise }) => noise)));
  const raised = ({ ratio, noise }: Ratio): Ratio => ({ ratio, noise: Math.max(noise, usual) });
  return mapValues(found, (lines) => mapValues(lines, (line) => mapValues(line, raised)));
}

function mapValues<K extends string, V, W>(
  record: Readonly<Record<K, V>>,
  change: (value: V) => W,
): Record<K, W> {
  const pairs = Object.entries<V>(record).map(([key, value]) => [key, change(value)]);
  return Object.fromEntries(pairs);
}

function rounded(value: number): number {
  return Number(value.toPrecision(DIGITS));
}

function percent(part: number): string {
  return `${Math.round(100 * part)} %`;
}
