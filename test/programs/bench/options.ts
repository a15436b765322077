/** Parses the benchmark's command line. */

import { tmpdir } from 'node:os';
import { matchesGlob } from 'node:path';
import { parseArgs } from 'node:util';
import { findEtcds, type Installation } from './etcd.ts';
import type { SystemName } from './wires.ts';

/** The parts of the benchmark that `--only` can select. */
export const PARTS = [
  'puts',
  'txns',
  'gets',
  'go-client',
  'churn',
  'v2',
  'failover',
  'restart',
  'operations',
  'distance',
  'deopts',
  'many-watches',
  'scattered',
  'defragment',
  'continuous-backup',
  'backup-memory',
  'migration',
  'running-cost',
  'large-store',
  'tenants',
] as const;
/** One of PARTS. */
export type Part = (typeof PARTS)[number];

/** Parts that run only if selected, because they need too much time or disk space. */
const ASKED_PARTS: ReadonlySet<Part> = new Set([
  'operations',
  'distance',
  'deopts',
  'many-watches',
  'scattered',
  'continuous-backup',
  'backup-memory',
  'defragment',
  'migration',
  'running-cost',
  'large-store',
  'tenants',
]);

const DEFAULT_PARTS = PARTS.filter((part) => !ASKED_PARTS.has(part));

/** The stores that the part `large-store` can measure. */
const STORE_KINDS = ['new', 'updated', 'throttled'] as const;
/** One of STORE_KINDS. */
export type StoreKind = (typeof STORE_KINDS)[number];

/** Text of `--help`. */
export const USAGE = `usage: node test/programs/bench/main.ts [options]

  --quick               Use short windows, fewer rounds and less data, for development
  --only=PART,...       Parts to run (default: those of the first line):
                        ${DEFAULT_PARTS.join(', ')},
                        ${[...ASKED_PARTS].join(', ')}
  --system=NAME         System to measure: kvorum, etcd or both (default: both)
  --etcd=PATH,...       etcd executables to compare with, one column each (default: etcd on PATH)
  --keys=COUNT          Keys for backup-memory (default: 10000000),
                        for scattered (default: 3000000) and for large-store (default: 1500000)
  --memory-mib=COUNT    Memory limit of large-store's member, with its page cache (default: 2048)
  --stores=KIND,...     Stores for large-store (default: all): new; updated, whose keys were all
                        updated and compacted; throttled, the same with 3,000 reads per second
  --operations=GLOB,... Operations or groups for the part operations (default: all); a name that
                        matches none lists them
  --size=COUNT          Run each operation at this size, instead of its own two sizes
  --seed=NUMBER         Seed of the operations' keys and values (default: 1)
  --round-trip-ms=COUNT Round trip between members for the part distance (default: 20)
  --disk-ms=COUNT       Time of one disk write for the part distance, whose members then each get
                        an ext4 in memory; needs root, FUSE and loop devices (default: use --dir)
  --rows=GLOB,...       Rows of the parts go-client and distance (default: all); a name that
                        matches none lists them
  --plaintext           Run the parts go-client, distance and deopts without mTLS
  --warmup-s=COUNT      Seconds of warm-up with Kubernetes' traffic (default: 30, and 60 for the
                        part deopts)
  --binary=PATH         Measure this kvorum binary instead of running src/main.ts with node
  --baseline=PATH       Also measure this kvorum binary, interleaved, in its own column
  --dir=PATH            Where to create the data directories (default: ${tmpdir()})
  --windows=COUNT       Measured windows per row; an interval needs six (default: 6, and 4 for
                        the part operations)
  --profile=DIR         Write CPU profiles of kvorum's nodes to DIR (ignored with --binary)
`;

const FLAGS = {
  help: { type: 'boolean', default: false },
  quick: { type: 'boolean', default: false },
  only: { type: 'string', default: DEFAULT_PARTS.join(',') },
  keys: { type: 'string' },
  'memory-mib': { type: 'string' },
  stores: { type: 'string', default: STORE_KINDS.join(',') },
  operations: { type: 'string', default: '*' },
  size: { type: 'string' },
  seed: { type: 'string', default: '1' },
  'round-trip-ms': { type: 'string', default: '20' },
  'disk-ms': { type: 'string' },
  rows: { type: 'string', default: '*' },
  plaintext: { type: 'boolean', default: false },
  'warmup-s': { type: 'string' },
  system: { type: 'string', default: 'both' },
  etcd: { type: 'string', default: 'etcd' },
  binary: { type: 'string' },
  baseline: { type: 'string' },
  dir: { type: 'string', default: tmpdir() },
  windows: { type: 'string' },
  profile: { type: 'string' },
} as const;

/** The options of the part `large-store`. */
export type LargeStoreOptions = {
  readonly keyCount: number;
  readonly memoryMib: number;
  readonly stores: readonly StoreKind[];
  /** How long the probe runs alone. */
  readonly quietMs: number;
};

/** The options of the part `operations`. */
export type OperationsOptions = {
  /** Globs for the names of operations and of their groups. */
  readonly patterns: readonly string[];
  /** Returns the sizes at which an operation runs. */
  readonly sizesOf: (small: number) => number[];
  readonly seed: number;
  /** The load on a new cluster. A member tunes V8's compiler 3 seconds after its start. */
  readonly clusterWarmupMs: number;
  /** kvorum's unmeasured window before an operation's first size. */
  readonly warmupMs: number;
  readonly windowMs: number;
  readonly windowCount: number;
};

/** The options of the part `distance`. */
export type DistanceOptions = {
  readonly roundTripMs: number;
  /** The time of one write to a simulated disk, or undefined for the real disk. */
  readonly diskMs: number | undefined;
  readonly warmupMs: number;
  readonly windowMs: number;
};

/** The options of Kubernetes' traffic. */
export type KubernetesOptions = {
  /** The part `distance` has its own. */
  readonly nodeCount: number;
  readonly warmupMs: number;
  /** One interval between compactions. */
  readonly windowMs: number;
};

/** The options of the part `tenants`. */
export type TenantsOptions = {
  /** The number of control planes, including the three noisy ones. */
  readonly count: number;
  readonly warmupMs: number;
  readonly windowMs: number;
};

/** What to measure, and for how long. */
export type Options = {
  readonly parts: ReadonlySet<Part>;
  /** kvorum first, then the baseline if there is one, then the etcds from newest to oldest. */
  readonly systems: readonly SystemName[];
  readonly etcds: readonly Installation[];
  readonly binary: string | undefined;
  readonly baseline: string | undefined;
  readonly directory: string;
  readonly profileDirectory: string | undefined;
  /** Globs for the names of the rows of the parts `go-client` and `distance`. */
  readonly rowPatterns: readonly string[];
  readonly isPlaintext: boolean;
  readonly keyCount: number;
  readonly valueBytes: number;
  readonly warmupMs: number;
  readonly windowMs: number;
  readonly windowCount: number;
  /** Number of short-lived clients for the part `churn`. */
  readonly churnClientCount: number;
  /** The window of the part `running-cost`, which spans several flushes. */
  readonly costWindowMs: number;
  readonly failoverRounds: number;
  readonly restartRounds: number;
  /** Number of keys for the part `restart`. */
  readonly restartKeyCount: number;
  readonly manyWatchesCount: number;
  /** Number of keys for the part `backup-memory`. */
  readonly largeKeyCount: number;
  readonly scatteredKeyCount: number;
  /** Bytes in use in kvorum's store for the part `defragment`. */
  readonly defragmentBytes: number;
  readonly largeStore: LargeStoreOptions;
  readonly operations: OperationsOptions;
  readonly distance: DistanceOptions;
  readonly kubernetes: KubernetesOptions;
  readonly deopts: { readonly warmupMs: number; readonly windowMs: number };
  readonly tenants: TenantsOptions;
};

/**
 * Parses the command line.
 *
 * @returns undefined for `--help`
 * @throws Error if an option is invalid
 */
export function readOptions(args: string[]): Options | undefined {
  const values = parseFlags(args);
  if (values.help) return undefined;
  const { quick } = values;
  const size = values.size === undefined ? undefined : readCount('size', values.size);
  const asked = readSystems(values.system);
  const etcds = asked.includes('etcd') ? findEtcds(values.etcd.split(',')) : [];
  return {
    parts: new Set(readChoices('only', values.only, PARTS)),
    systems: [
      ...asked.filter((name) => name !== 'etcd'),
      ...(values.baseline === undefined ? [] : ['baseline' as const]),
      ...etcds.map(({ name }) => name),
    ],
    etcds,
    binary: values.binary,
    baseline: values.baseline,
    directory: values.dir,
    profileDirectory: values.profile,
    rowPatterns: values.rows.split(','),
    isPlaintext: values.plaintext,
    keyCount: 100_000,
    valueBytes: 256,
    warmupMs: quick ? 500 : 1_000,
    windowMs: quick ? 1_500 : 2_000,
    windowCount: readCount('windows', values.windows ?? (quick ? '1' : '6')),
    churnClientCount: quick ? 2_000 : 20_000,
    costWindowMs: quick ? 15_000 : 60_000,
    failoverRounds: quick ? 3 : 10,
    restartRounds: quick ? 1 : 3,
    restartKeyCount: quick ? 100_000 : 1_000_000,
    manyWatchesCount: quick ? 100_000 : 1_000_000,
    defragmentBytes: quick ? 100e6 : 2e9,
    scatteredKeyCount: readCount('keys', values.keys ?? (quick ? '300000' : '3000000')),
    largeKeyCount: readCount('keys', values.keys ?? (quick ? '1000000' : '10000000')),
    largeStore: {
      keyCount: readCount('keys', values.keys ?? (quick ? '20000' : '1500000')),
      memoryMib: readCount('memory-mib', values['memory-mib'] ?? (quick ? '512' : '2048')),
      stores: readChoices('stores', values.stores, STORE_KINDS),
      quietMs: quick ? 2_000 : 15_000,
    },
    operations: {
      patterns: values.operations.split(','),
      sizesOf: (small) => (size === undefined && !quick ? [small, 10 * small] : [size ?? small]),
      seed: readCount('seed', values.seed),
      clusterWarmupMs: quick ? 0 : 3_500,
      warmupMs: quick ? 0 : 450,
      windowMs: quick ? 20 : 60,
      windowCount: readCount('windows', values.windows ?? (quick ? '1' : '4')),
    },
    ...readTrafficOptions(values),
    tenants: {
      count: quick ? 10 : 100,
      warmupMs: quick ? 1_000 : 60_000,
      windowMs: quick ? 5_000 : 20_000,
    },
  };
}

function parseFlags(args: string[]) {
  return parseArgs({ args, options: FLAGS }).values;
}

function readTrafficOptions(
  values: ReturnType<typeof parseFlags>,
): Pick<Options, 'distance' | 'kubernetes' | 'deopts'> {
  const { quick, 'disk-ms': diskMs, 'warmup-s': warmupSeconds } = values;
  const warmupMs = (seconds: string): number =>
    1_000 * readCount('warmup-s', warmupSeconds ?? (quick ? '1' : seconds));
  return {
    distance: {
      roundTripMs: readCount('round-trip-ms', values['round-trip-ms']),
      diskMs: diskMs === undefined ? undefined : readCount('disk-ms', diskMs),
      warmupMs: quick ? 500 : 8_000,
      windowMs: quick ? 300 : 1_000,
    },
    kubernetes: {
      nodeCount: quick ? 100 : 1_000,
      warmupMs: warmupMs('30'),
      windowMs: quick ? 1_500 : 5_000,
    },
    deopts: { warmupMs: warmupMs('60'), windowMs: quick ? 2_000 : 10_000 },
  };
}

/**
 * Returns the rows of a part that `--rows` selects, in their own order.
 *
 * @throws Error if a glob matches no row
 */
export function selectRows<T extends { readonly name: string }>(
  { rowPatterns }: Options,
  part: Part,
  rows: readonly T[],
): T[] {
  const names = rows.map(({ name }) => name);
  const unknown = rowPatterns.find((glob) => !names.some((name) => matchesGlob(name, glob)));
  if (unknown !== undefined) {
    throw new Error(`--rows=${unknown}: the part ${part} has the rows ${names.join(', ')}`);
  }
  return rows.filter(({ name }) => rowPatterns.some((glob) => matchesGlob(name, glob)));
}

function readChoices<T extends string>(option: string, list: string, choices: readonly T[]): T[] {
  return list.split(',').map((name) => {
    const choice = choices.find((each) => each === name);
    if (choice !== undefined) return choice;
    throw new Error(`--${option}=${name}: one of ${choices.join(', ')} is expected`);
  });
}

function readSystems(name: string): readonly SystemName[] {
  if (name === 'both') return ['kvorum', 'etcd'];
  if (name === 'kvorum' || name === 'etcd') return [name];
  throw new Error(`--system=${name}: kvorum, etcd or both is expected`);
}

/** @throws Error unless the option's value is a positive integer */
export function readCount(option: string, text: string): number {
  const count = Number(text);
  if (!Number.isInteger(count) || count < 1)
    throw new Error(`--${option}=${text}: a count is expected`);
  return count;
}
