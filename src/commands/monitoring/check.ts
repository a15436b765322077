/**
 * `kvorum check perf|datascale`: checks that a cluster sustains a write load, and measures how much
 * memory data uses. Workloads, thresholds and output match etcdctl's.
 */

import type { InferredOptionTypes } from 'yargs';
import type { Client } from '../../../include/client.ts';
import { MetricKind } from '../../../include/metrics.ts';
import { shellLine } from '../../base/shell-word.ts';
import { rejectPositionals } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { CommandError, ExitCode, ReportedFailure } from '../line/errors.ts';
import { durationFlag, TAKES } from '../line/flag-values.ts';
import { withInterruptCleanup } from '../line/interrupts.ts';
import type { Flags } from '../line/settings.ts';
import { KEYS, Progress, ProgressLine, type Unit } from '../terminal/progress-line.ts';
import { type PutStats, putAll } from './put-load.ts';

/** Flags shared by `check perf` and `check datascale`. */
const CHECK_FLAGS = {
  load: { ...TAKES.text, describe: 'workload size: s, m, l or xl', defaultDescription: 's' },
  prefix: {
    ...TAKES.text,
    describe: 'prefix for the test keys, which are deleted afterwards; must have no keys yet',
    defaultDescription: '/etcdctl-check-.../',
  },
  'auto-compact': {
    type: 'boolean',
    describe: 'compact the history after the test keys are deleted',
  },
  'auto-defrag': {
    type: 'boolean',
    describe: 'defragment each endpoint after the test keys are deleted',
  },
} as const satisfies Flags;

type CheckArguments = InferredOptionTypes<typeof CHECK_FLAGS>;

/** Workloads: puts per second (perf), number of pairs (datascale) and concurrent puts. */
const LOADS = new Map([
  ['s', { perSecond: 150, pairs: 10_000, concurrency: 50 }],
  ['m', { perSecond: 1_000, pairs: 100_000, concurrency: 200 }],
  ['l', { perSecond: 8_000, pairs: 1_000_000, concurrency: 500 }],
  ['xl', { perSecond: 15_000, pairs: 3_000_000, concurrency: 1_000 }],
]);

const LONG_NAMES = new Map([
  ['small', 's'],
  ['medium', 'm'],
  ['large', 'l'],
  ['xLarge', 'xl'],
]);

const DURATION_MS = 60_000;

/** Thresholds that a cluster must meet to pass `check perf`. */
const THROUGHPUT_RATIO_MIN = 0.9;
const SLOWEST_SECONDS_MAX = 0.5;
const DEVIATION_SECONDS_MAX = 0.1;

const SECONDS: Unit = (count) => `${count} s`;

const checkPerfCommand = defineCommand({
  summary: 'run a write load and check its throughput and latency',
  usage: '[flags]',
  flags: {
    ...CHECK_FLAGS,
    duration: {
      ...TAKES.duration,
      describe: 'how long to run the write load',
      defaultDescription: '60s',
      coerce: durationFlag('duration'),
    },
  },
  examples: ['kvorum check perf --load m --duration 30s'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2);
    const { perSecond, concurrency } = loadOf(argv);
    const { client } = await openInvocation(context, argv, undefined);
    const prefix = argv.prefix ?? '/etcdctl-check-perf/';
    const durationMs = argv.duration ?? DURATION_MS;
    const line = new ProgressLine(context.terminal);
    const progress = new Progress(line);
    const times = await withTemporaryPrefix(context, client, prefix, argv, (signal) => {
      const startMs = performance.now();
      const due = (): number | undefined => {
        const elapsedMs = Math.min(durationMs, performance.now() - startMs);
        progress.show(Math.floor(elapsedMs / 1_000), durationMs / 1_000, SECONDS);
        if (elapsedMs === durationMs) return undefined;
        return Math.ceil((elapsedMs * perSecond) / 1_000);
      };
      return putAll(client, {
        prefix,
        keyBytes: 256,
        valueBytes: 1_024,
        concurrency,
        due,
        signal,
      });
    });
    line.end();
    printVerdict(times, perSecond, context.terminal.write);
  },
});

const checkDatascaleCommand = defineCommand({
  summary: 'write many keys and report how much memory they use on the first endpoint',
  usage: '[flags]',
  flags: CHECK_FLAGS,
  examples: ['kvorum check datascale --load s --auto-compact'],
  run: async (argv, context) => {
    rejectPositionals(argv, 2);
    const { pairs, concurrency } = loadOf(argv);
    const { client, settings } = await openInvocation(context, argv, undefined);
    const prefix = argv.prefix ?? '/etcdctl-check-datascale/';
    const endpoint = settings.endpoints[0]!;
    const { write, flush } = context.terminal;
    const load = `${pairs} key-value pairs, 1024 bytes per key-value`;
    write(`Start data scale check for work load [${load}, ${concurrency} concurrent clients].\n`);
    flush();
    const line = new ProgressLine(context.terminal);
    const progress = new Progress(line);
    const due = (startedCount: number): number | undefined => {
      progress.show(startedCount, pairs, KEYS);
      return startedCount < pairs ? pairs : undefined;
    };
    const { failures, usedBytes } = await withTemporaryPrefix(
      context,
      client,
      prefix,
      argv,
      async (signal) => {
        const before = await residentBytes(client, endpoint);
        const load = { prefix, keyBytes: 512, valueBytes: 512, concurrency, due, signal };
        const times = await putAll(client, load);
        return { ...times, usedBytes: (await residentBytes(client, endpoint)) - before };
      },
    );
    line.end();
    if (!printFailures(failures, write)) throw new ReportedFailure(ExitCode.Error);
    write(`PASS: Approximate system memory used : ${(usedBytes / 1024 ** 2).toFixed(2)} MB.\n`);
  },
});

function loadOf({ load = 's' }: Pick<CheckArguments, 'load'>) {
  const found = LOADS.get(LONG_NAMES.get(load) ?? load);
  if (found !== undefined) return found;
  throw new CommandError(ExitCode.Error, `unknown load option ${load}: expected s, m, l or xl`);
}

/** Runs a workload under a prefix that must be empty, then deletes its keys, even on Ctrl-C. */
async function withTemporaryPrefix<T>(
  context: CommandContext,
  client: Client,
  prefix: string,
  argv: Pick<CheckArguments, 'auto-compact' | 'auto-defrag'> & { readonly endpoints?: unknown },
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { count } = await client.range(prefix, { prefix: true, countOnly: true });
  if (count > 0) {
    // Without the endpoints, the command would delete the keys of the default cluster.
    const target = argv.endpoints === undefined ? [] : ['--endpoints', String(argv.endpoints)];
    const key = prefix.startsWith('-') ? ['--', prefix] : [prefix];
    const command = shellLine(['kvorum', 'del', ...target, '--prefix', ...key]);
    const remedy = `Delete with ${command} first`;
    throw new CommandError(ExitCode.Error, `prefix "${prefix}" has keys. ${remedy}`);
  }
  return withInterruptCleanup(context, async (signal) => {
    try {
      return await run(signal);
    } finally {
      const { revision } = await client.delete(prefix, { prefix: true });
      if (argv['auto-compact'] === true) await client.compact(revision);
      if (argv['auto-defrag'] === true) {
        for (const endpoint of client.endpoints) await client.defragment({ endpoint });
      }
    }
  });
}

async function residentBytes(client: Client, endpoint: string): Promise<number> {
  const { families } = await client.metrics({ endpoint });
  const memory = families.find(({ name }) => name === 'kvorum_memory_bytes');
  if (memory === undefined || memory.kind === MetricKind.Histogram) return 0;
  return memory.samples.find(({ labels }) => labels[0]?.[1] === 'resident')?.value ?? 0;
}

/** Prints the failures. Returns true if there were none. */
function printFailures(failures: PutStats['failures'], write: (text: string) => void): boolean {
  if (failures.size > 0) write('FAIL: too many errors\n');
  for (const [reason, count] of failures) write(`FAIL: ERROR(${reason}) -> ${count}\n`);
  return failures.size === 0;
}

function printVerdict(times: PutStats, perSecond: number, write: (text: string) => void): void {
  const { slowestSeconds, deviationSeconds } = times;
  const slowest = `${slowestSeconds.toFixed(6)}s\n`;
  const deviation = `${deviationSeconds.toFixed(6)}s\n`;
  const rate = `${Math.floor(times.perSecond) + 1} writes/s\n`;
  const isFast = times.perSecond / perSecond > THROUGHPUT_RATIO_MIN;
  const isLatencyOk = slowestSeconds <= SLOWEST_SECONDS_MAX;
  const isStddevOk = deviationSeconds <= DEVIATION_SECONDS_MAX;
  const hasNoFailures = printFailures(times.failures, write);
  write(isFast ? `PASS: Throughput is ${rate}` : `FAIL: Throughput too low: ${rate}`);
  write(
    isLatencyOk
      ? `PASS: Slowest request took ${slowest}`
      : `Slowest request took too long: ${slowest}`,
  );
  write(isStddevOk ? `PASS: Stddev is ${deviation}` : `Stddev too high: ${deviation}`);
  const hasPassed = hasNoFailures && isFast && isLatencyOk && isStddevOk;
  write(hasPassed ? 'PASS\n' : 'FAIL\n');
  if (!hasPassed) throw new ReportedFailure(ExitCode.Error);
}

export const command: Command = defineCommand({
  summary: 'measure write performance and memory use',
  usage: '<command>',
  json: 'messages',
  examples: ['kvorum check perf'],
  subcommands: { perf: checkPerfCommand, datascale: checkDatascaleCommand },
});
