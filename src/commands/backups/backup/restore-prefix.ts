/**
 * `kvorum backup restore-prefix`: writes a prefix or a key of a snapshot or a backup target back to
 * a running cluster.
 *
 * The backup is restored into a temporary store, and so verified, before the first write. It is
 * compared with the cluster once. A key that changes after that is skipped, and at the end the keys
 * are read back. Running the command again does only what is left.
 */

import { setImmediate } from 'node:timers/promises';
import type { ArgumentsCamelCase } from 'yargs';
import type { OperatorClient } from '../../../../include/client.ts';
import type { Target } from '../../../backup/target/target.ts';
import { unlessAborted } from '../../../base/abort.ts';
import { textToBytes } from '../../../base/byte-text.ts';
import { goQuote } from '../../../base/go-quote.ts';
import { hasPrefix } from '../../../base/key-prefix.ts';
import { outwaitRateLimit, pause } from '../../../client/operations/retry.ts';
import { checkEndState, freeingSpace, type PlannedWrite } from '../../../transfer/fit-quotas.ts';
import { type CommandContext, openInvocation } from '../../line/context.ts';
import { rejectArguments } from '../../line/errors.ts';
import { withInterruptCleanup } from '../../line/interrupts.ts';
import { warnOfNoMatch } from '../../line/unknown-names.ts';
import type { Terminal } from '../../terminal/terminal.ts';
import { type SavedKeys, withSavedKeys } from '../saved-keys.ts';
import { GuardedWrites } from './guarded-writes.ts';
import { readLocation, readSelection } from './open-backup.ts';
import { findOwnTimeline } from './own-timeline.ts';
import { type Difference, findDifferences, type Scope } from './prefix-differences.ts';
import { RestorePlan } from './restore-plan.ts';
import { RestoreReport } from './restore-report.ts';

/** Milliseconds before the keys are read back, in which a controller can react to the last ones. */
const SETTLE_MS = 2_000;

/** What the flags ask for. */
type Job = Scope & { readonly deletesExtra: boolean; readonly isDryRun: boolean };

/** Runs the command. @throws CommandError, KvorumError */
export async function restorePrefix(
  context: CommandContext,
  argv: ArgumentsCamelCase,
): Promise<void> {
  const { text, ...job } = readJob(argv);
  const { key, prefix } = job;
  const source = { location: readLocation(argv), ...readSelection(argv) };
  const { terminal } = context;
  const { client } = await openInvocation(context, argv, undefined);
  // Fail before the download if the cluster cannot be reached or read.
  const { kvs } = await withInterruptCleanup(context, (signal) => {
    const probe = () => client.range(key, { prefix, limit: 1, keysOnly: true, uncounted: true });
    return unlessAborted(signal, outwaitRateLimit(client, signal, probe));
  });
  const findTimeline = (target: Target) => findOwnTimeline(client, target);
  await withSavedKeys(context, argv, { ...source, findTimeline }, async (saved) => {
    await withInterruptCleanup(context, (signal) =>
      restore(terminal, saved, client, { ...job, signal }),
    );
    const inBackup = await saved.range(key, { prefix, limit: 1, uncounted: true });
    if (kvs.length + inBackup.kvs.length > 0) return;
    const what = prefix
      ? 'no key in the backup or the cluster has the prefix'
      : 'neither the backup nor the cluster has the key';
    warnOfNoMatch(terminal, what, text);
  });
}

function readJob(argv: ArgumentsCamelCase): Omit<Job, 'signal'> & { readonly text: string } {
  const { prefix, 'exact-key': exactKey } = argv;
  if ((prefix === undefined) === (exactKey === undefined)) {
    rejectArguments('backup restore-prefix needs --prefix or --exact-key, but not both');
  }
  if (exactKey === '') rejectArguments('--exact-key is empty: give the key to restore');
  const text = String(prefix ?? exactKey);
  const key = textToBytes(text);
  const excluded = ((argv.exclude ?? []) as string[]).map((each) => textToBytes(each));
  for (const each of excluded) {
    if (prefix === undefined) rejectArguments('--exclude needs --prefix, not --exact-key');
    if (each.length > key.length && hasPrefix(each, key)) continue;
    const remedy = `give a longer prefix that starts with ${goQuote(key)}`;
    rejectArguments(`--exclude ${goQuote(each)} is not a part of --prefix: ${remedy}`);
  }
  const onlyMissing = argv['only-missing'] === true;
  const deletesExtra = argv['delete-extra'] === true;
  if (onlyMissing && deletesExtra)
    rejectArguments('give --only-missing or --delete-extra, not both');
  const isDryRun = argv['dry-run'] === true;
  return { text, key, prefix: prefix !== undefined, excluded, onlyMissing, deletesExtra, isDryRun };
}

/** Prints the differences, and removes them unless this is a dry run. */
async function restore(
  terminal: Terminal,
  saved: SavedKeys,
  client: OperatorClient,
  job: Job,
): Promise<void> {
  const report = new RestoreReport(terminal, job);
  const plan = new RestorePlan(saved);
  try {
    for await (const difference of findDifferences(saved, client, job)) {
      const isKept = difference.kind === 'delete' && !job.deletesExtra;
      report.addCompared(difference.key, isKept);
      if (!isKept) plan.add(difference);
    }
    report.warn();
    if (job.isDryRun) {
      for await (const { kind, key } of paced(plan, terminal, job.signal)) report.add(kind, key);
    } else await write(() => paced(plan, terminal, job.signal), client, report, job.signal);
  } finally {
    plan.close();
  }
  if (!job.isDryRun && report.hasWrites) {
    terminal.flush();
    await pause(client, SETTLE_MS, job.signal);
    // A key that needed no write counts too: it may have been about to follow its deleted owner.
    const missing = findDifferences(saved, client, { ...job, onlyMissing: true });
    for await (const { kind, key } of paced(missing, terminal, job.signal)) {
      if (kind === 'create') report.add('gone', key);
    }
  }
  report.finish(`${job.isDryRun ? 'Dry run for' : 'Restored'} revision ${saved.revision}`);
}

/** Writes each difference once. At a full quota, those that free space go ahead of the rest. */
async function write(
  differences: () => AsyncIterable<Difference>,
  client: OperatorClient,
  report: RestoreReport,
  signal: AbortSignal,
): Promise<void> {
  await checkEndState(client, writesOf(differences()), signal);
  const writes = new GuardedWrites(client, (outcome, key) => report.add(outcome, key), signal);
  const pass = async (from: number, isWanted: (each: Difference) => boolean): Promise<number> => {
    const before = writes.doneCount;
    let position = 0;
    for await (const difference of differences()) {
      if (position++ >= from && isWanted(difference)) await writes.add(difference);
    }
    await writes.send();
    return writes.doneCount - before;
  };
  let stoppedAt: number | undefined;
  await freeingSpace(
    () => pass(stoppedAt ?? 0, ({ freesSpace }) => stoppedAt === undefined || !freesSpace),
    () => {
      stoppedAt = writes.doneCount;
      return pass(stoppedAt, ({ freesSpace }) => freesSpace);
    },
  );
}

/** Passes differences on no faster than the terminal prints them, until an interrupt. */
async function* paced(
  differences: AsyncIterable<Difference>,
  terminal: Terminal,
  signal: AbortSignal,
): AsyncGenerator<Difference> {
  let count = 0;
  for await (const difference of differences) {
    signal.throwIfAborted();
    yield difference;
    count += 1;
    if (count % 1_000 === 0) await Promise.all([terminal.drained(), setImmediate()]);
  }
}

async function* writesOf(differences: AsyncIterable<Difference>): AsyncGenerator<PlannedWrite> {
  for await (const { kind, key, saved } of differences) {
    if (kind !== 'skip') yield { key, value: saved?.value };
  }
}
