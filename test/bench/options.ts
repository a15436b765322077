/** What the benchmark's command line says. */

import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { findEtcds, type Installation } from './etcd.ts';
import type { SystemName } from './wires.ts';

/** What can be measured. */
export const PARTS = [
  'puts',
  'txns',
  'keepalives',
  'gets',
  'tls',
  'watches',
  'grpc',
  'lists',
  'json',
  'v2',
  'kubernetes',
  'failover',
  'restart',
  'rolling',
  'join',
  'backup',
  'removal',
  'shapes',
  'many-watches',
  'many-leases',
  'large',
] as const;
/** One of PARTS. */
export type Part = (typeof PARTS)[number];

/** Windows without which nobody knows how much a ratio changes by itself. */
const COMPARED_WINDOWS_MIN = 3;

/** What takes too long, or too much of a disk, to be measured unasked. */
const ASKED_PARTS: ReadonlySet<Part> = new Set(['shapes', 'many-watches', 'many-leases', 'large']);

const DEFAULT_PARTS = PARTS.filter((part) => !ASKED_PARTS.has(part));

/** Text of `--help`. */
export const USAGE = `usage: node test/bench/main.ts [options]

  --quick               short windows, few rounds, no million keys, no GiB: for development
  --only=PART,...       ${PARTS.join(', ')}; all but the last four when left out
  --system=NAME         kvorum, etcd or both (default)
  --etcd=PATH,...       etcds to measure beside kvorum, a column each (default: the one of PATH)
  --check               tell what fell behind the ratios in expected.json, and end with 1
  --record              note the ratios there, of the lines that are measured
  --keys=COUNT          keys of the part large (default 10000000): 2.5 kB of the disk each
  --binary=PATH         measure the packaged binary, not node on src/main.ts
  --baseline=PATH       another kvorum binary to measure, interleaved, in a column of its own
  --dir=PATH            where data directories are made (default ${tmpdir()})
  --windows=COUNT       measured windows a line, of which the median is shown
  --profile=DIR         kvorum's nodes leave CPU profiles there
`;

/** What to measure, and how long. */
export type Options = {
  readonly parts: ReadonlySet<Part>;
  /** kvorum first, then the etcds, the newest first. */
  readonly systems: readonly SystemName[];
  readonly etcds: readonly Installation[];
  /** What becomes of the ratios: compared with those of expected.json, or noted there. */
  readonly ratios: 'shown' | 'checked' | 'recorded';
  readonly binary: string | undefined;
  readonly baseline: string | undefined;
  readonly directory: string;
  readonly profileDirectory: string | undefined;
  readonly keyCount: number;
  readonly valueBytes: number;
  readonly warmupMs: number;
  readonly windowMs: number;
  readonly windowCount: number;
  readonly failoverRounds: number;
  readonly restartRounds: number;
  /** Keys in the store that is restarted, or emptied. */
  readonly restartKeyCount: number;
  /** Pairs of a large state, besides the keys: what a member receives, or a backup holds. */
  readonly statePairCount: number;
  /** Of their values. */
  readonly stateValueBytes: number;
  readonly manyWatchesCount: number;
  readonly manyLeasesCount: number;
  /** Keys of the part large. */
  readonly largeKeyCount: number;
};

/**
 * Reads the command line.
 *
 * @returns undefined when help was asked for
 * @throws Error for what makes no sense
 */
export function readOptions(args: string[]): Options | undefined {
  const { values } = parseArgs({
    args,
    options: {
      help: { type: 'boolean', default: false },
      quick: { type: 'boolean', default: false },
      only: { type: 'string', default: DEFAULT_PARTS.join(',') },
      keys: { type: 'string' },
      system: { type: 'string', default: 'both' },
      etcd: { type: 'string', default: 'etcd' },
      check: { type: 'boolean', default: false },
      record: { type: 'boolean', default: false },
      binary: { type: 'string' },
      baseline: { type: 'string' },
      dir: { type: 'string', default: tmpdir() },
      windows: { type: 'string' },
      profile: { type: 'string' },
    },
  });
  if (values.help) return undefined;
  const { quick, check, record } = values;
  const asked = readSystems(values.system);
  const etcds = asked.includes('etcd') ? findEtcds(values.etcd.split(',')) : [];
  const options: Options = {
    parts: new Set(values.only.split(',').map(readPart)),
    systems: [
      ...asked.filter((name) => name !== 'etcd'),
      ...(values.baseline === undefined ? [] : ['baseline' as const]),
      ...etcds.map(({ name }) => name),
    ],
    etcds,
    ratios: check ? 'checked' : record ? 'recorded' : 'shown',
    binary: values.binary,
    baseline: values.baseline,
    directory: values.dir,
    profileDirectory: values.profile,
    keyCount: 100_000,
    valueBytes: 256,
    warmupMs: quick ? 500 : 1_000,
    windowMs: quick ? 1_500 : 3_000,
    windowCount: readCount('windows', values.windows ?? (quick ? '1' : '3')),
    failoverRounds: quick ? 3 : 10,
    restartRounds: quick ? 1 : 3,
    restartKeyCount: quick ? 100_000 : 1_000_000,
    statePairCount: quick ? 25_600 : 262_144,
    stateValueBytes: 4_096,
    manyWatchesCount: quick ? 100_000 : 1_000_000,
    manyLeasesCount: quick ? 90_000 : 900_000,
    largeKeyCount: readCount('keys', values.keys ?? (quick ? '1000000' : '10000000')),
  };
  checkComparison(options);
  return options;
}

/** Ratios need both systems, and noise some windows. */
function checkComparison({ ratios, systems, windowCount }: Options): void {
  if (ratios === 'shown') return;
  const hasBoth = systems.includes('kvorum') && systems.length > 1;
  if (!hasBoth) throw new Error('ratios need kvorum and an etcd: see --etcd and --system');
  if (windowCount < COMPARED_WINDOWS_MIN) {
    throw new Error(`ratios need --windows=${COMPARED_WINDOWS_MIN} or more, to know their noise`);
  }
}

function readPart(name: string): Part {
  const part = PARTS.find((each) => each === name);
  if (part === undefined) throw new Error(`--only=${name}: one of ${PARTS.join(', ')} is expected`);
  return part;
}

function readSystems(name: string): readonly SystemName[] {
  if (name === 'both') return ['kvorum', 'etcd'];
  if (name === 'kvorum' || name === 'etcd') return [name];
  throw new Error(`--system=${name}: kvorum, etcd or both is expected`);
}

function readCount(option: string, text: string): number {
  const count = Number(text);
  if (!Number.isInteger(count) || count < 1)
    throw new Error(`--${option}=${text}: a count is expected`);
  return count;
}
