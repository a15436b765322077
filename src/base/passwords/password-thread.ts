/** The worker thread that hashes and verifies passwords for passwords.ts. */

import { readlinkSync } from 'node:fs';
import { getPriority, setPriority } from 'node:os';
import { basename } from 'node:path';
import { parentPort } from 'node:worker_threads';
import { compareSync, genSaltSync, hashSync } from 'bcryptjs';
import { createSystemClock } from '../clock.ts';

/** A job: hash a password, or compare it with a hash. */
export type PasswordJob =
  | { readonly password: string; readonly cost: number }
  | { readonly password: string; readonly hash: string };

/** A job's result: the hash, or whether the password matches. */
export type PasswordResult = { readonly number: number; readonly result: string | boolean };

/** The thread's nice value. It leaves the thread about a tenth of a busy CPU. */
const LOW_PRIORITY = 10;

/**
 * The thread lowers its priority only under sustained load: after a burst of BURST_JOBS, at more
 * than one job per JOB_INTERVAL_MS. At low priority, even one login can outlast its client's
 * timeout on a busy machine. An unprivileged thread cannot raise its priority again, but it exits
 * when it is idle.
 */
const BURST_JOBS = 16;
const JOB_INTERVAL_MS = 1_000;

/** The bcrypt variant that etcd writes. All variants agree on the passwords hashed here. */
const PREFIX = '$2a$';

const clock = createSystemClock();

/** The time at which the jobs so far would be done at the sustainable rate. */
let drainedMs = 0;
let isLowPriority = false;

parentPort?.on('message', ({ number, order }: { number: number; order: PasswordJob }) => {
  countJob(clock.nowMs());
  const result: PasswordResult = { number, result: runJob(order) };
  parentPort?.postMessage(result);
});

function runJob(order: PasswordJob): string | boolean {
  if ('cost' in order) {
    const salt = genSaltSync(order.cost);
    return hashSync(order.password, PREFIX + salt.slice(PREFIX.length));
  }
  try {
    return compareSync(order.password, order.hash);
  } catch {
    return false;
  }
}

function countJob(nowMs: number): void {
  drainedMs = Math.max(drainedMs, nowMs) + JOB_INTERVAL_MS;
  if (isLowPriority || drainedMs - nowMs <= BURST_JOBS * JOB_INTERVAL_MS) return;
  isLowPriority = true;
  lowerPriority();
}

/** Lowers this thread's priority. Linux accepts a thread ID in place of a process ID. */
function lowerPriority(): void {
  try {
    const threadId = Number(basename(readlinkSync('/proc/thread-self')));
    setPriority(threadId, Math.max(getPriority(threadId), LOW_PRIORITY));
  } catch {
    // Hashing still works at normal priority.
  }
}
