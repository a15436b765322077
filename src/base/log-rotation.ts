/**
 * Rotates a log file and deletes the rotated files that are no longer kept. The server log and the
 * audit log both use it, and reopen their path afterwards.
 *
 * The server log writes synchronously and the audit log must not block the event loop, so the steps
 * are planned once and can be carried out either way.
 */

import { readdirSync, renameSync, unlinkSync } from 'node:fs';
import { readdir, rename, unlink } from 'node:fs/promises';
import { basename, dirname, join, parse } from 'node:path';

const DAY_MS = 24 * 3_600_000;

const TIMESTAMP = /^(\d{4}-\d\d-\d\dT\d\d)-(\d\d)-(\d\d\.\d{3})$/;

/** How rotated files are named, and how many are kept. */
export type RotationPolicy =
  /** As logrotate does: `audit.log.1` is the newest of at most `filesMax` files. */
  | { readonly naming: 'numbered'; readonly filesMax: number }
  /** As etcd does: `node-2026-12-23T01-30-00.000.log`. A maximum of 0 means no limit. */
  | { readonly naming: 'timestamped'; readonly filesMax: number; readonly daysMax: number };

/** Renames a file in the log's directory or, without `to`, deletes it. */
type Step = { readonly name: string; readonly to?: string };

/** Rotates the file at `path`. @throws the first file system error */
export function rotateLogSync(path: string, policy: RotationPolicy, nowMs: number): void {
  const dir = dirname(path);
  for (const { name, to } of planRotation(basename(path), readdirSync(dir), policy, nowMs)) {
    if (to === undefined) unlinkSync(join(dir, name));
    else renameSync(join(dir, name), join(dir, to));
  }
}

/** Like `rotateLogSync`, but in the thread pool. */
export async function rotateLog(
  path: string,
  policy: RotationPolicy,
  nowMs: number,
): Promise<void> {
  const dir = dirname(path);
  for (const { name, to } of planRotation(basename(path), await readdir(dir), policy, nowMs)) {
    await (to === undefined ? unlink(join(dir, name)) : rename(join(dir, name), join(dir, to)));
  }
}

/** @param names the files in the log's directory; the log is missing if it was moved away */
function planRotation(
  log: string,
  names: readonly string[],
  policy: RotationPolicy,
  nowMs: number,
): Step[] {
  const steps =
    policy.naming === 'numbered'
      ? planNumbered(log, policy.filesMax)
      : planTimestamped(log, names, policy, nowMs);
  return steps.filter(({ name }) => names.includes(name));
}

/** Shifts each file to the next number, oldest first. The last one is overwritten. */
function planNumbered(log: string, filesMax: number): Step[] {
  const steps: Step[] = [];
  for (let number = filesMax; number > 0; number -= 1) {
    steps.push({ name: number === 1 ? log : `${log}.${number - 1}`, to: `${log}.${number}` });
  }
  return steps;
}

function planTimestamped(
  log: string,
  names: readonly string[],
  { filesMax, daysMax }: Extract<RotationPolicy, { naming: 'timestamped' }>,
  nowMs: number,
): Step[] {
  const { name: stem, ext } = parse(log);
  const to = `${stem}-${new Date(nowMs).toISOString().slice(0, -1).replaceAll(':', '-')}${ext}`;
  const expired = names
    .filter((name) => name !== to && name.startsWith(`${stem}-`) && name.endsWith(ext))
    .map((name) => ({ name, time: name.slice(stem.length + 1, name.length - ext.length) }))
    .filter(({ time }) => TIMESTAMP.test(time))
    .map(({ name, time }) => ({ name, atMs: Date.parse(time.replace(TIMESTAMP, '$1:$2:$3Z')) }))
    .sort((a, b) => b.atMs - a.atMs)
    .filter(({ atMs }, newerCount) => {
      // The file that is rotated now counts as well.
      const isSurplus = filesMax > 0 && newerCount + 1 >= filesMax;
      return isSurplus || (daysMax > 0 && nowMs - atMs > daysMax * DAY_MS);
    });
  return [{ name: log, to }, ...expired.map(({ name }) => ({ name }))];
}
