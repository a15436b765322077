/** The worker thread that hashes and verifies passwords for passwords.ts. */

import { readlinkSync } from 'node:fs';
import { setPriority } from 'node:os';
import { basename } from 'node:path';
import { parentPort } from 'node:worker_threads';
import { compareSync, genSaltSync, hashSync } from 'bcryptjs';

/** A job: hash a password, or compare it with a hash. */
export type PasswordOrder =
  | { readonly password: string; readonly cost: number }
  | { readonly password: string; readonly hash: string };

/** A job's result: the hash, or whether the password matches. */
export type PasswordAnswer = { readonly number: number; readonly answer: string | boolean };

/** The thread's nice value. It leaves the thread about a tenth of a busy CPU. */
const LOW_PRIORITY = 10;

/** The bcrypt variant that etcd writes. All variants agree on the passwords hashed here. */
const PREFIX = '$2a$';

stepBack();
parentPort?.on('message', ({ number, order }: { number: number; order: PasswordOrder }) => {
  const answer: PasswordAnswer = { number, answer: carryOut(order) };
  parentPort?.postMessage(answer);
});

function carryOut(order: PasswordOrder): string | boolean {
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

/** Lowers this thread's priority. Linux accepts a thread ID in place of a process ID. */
function stepBack(): void {
  try {
    setPriority(Number(basename(readlinkSync('/proc/thread-self'))), LOW_PRIORITY);
  } catch {
    // Hashing still works at normal priority.
  }
}
