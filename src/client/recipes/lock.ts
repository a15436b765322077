/** The distributed lock recipe. See include/recipes.ts. */

import type { Bytes, Client } from '../../../include/client.ts';
import type { HeldLock, HoldOptions, Lock } from '../../../include/recipes.ts';
import { disposeHeld } from '../operations/disposal.ts';
import { checkNoOptions, checkOptions } from '../requests/argument-checks.ts';
import { HOLD_FIELDS, WAIT_FIELDS } from '../requests/option-fields.ts';
import { type Contender, contend, tryContend } from './contender.ts';

/** Creates a handle for the lock with this name. Sends no request until it is acquired. */
export function createLock(client: Client, name: Bytes, options: HoldOptions = {}): Lock {
  checkOptions('createLock', options, HOLD_FIELDS);
  return {
    acquire: async (waiting = {}) => {
      checkOptions('acquire', waiting, WAIT_FIELDS);
      return acquireLock(client, name, options, waiting.signal);
    },
    tryAcquire: async (...extra) => {
      checkNoOptions('tryAcquire', extra);
      return await tryAcquireLock(client, name, options, undefined);
    },
  };
}

/** Waits until the lock is acquired. */
export async function acquireLock(
  client: Client,
  name: Bytes,
  options: HoldOptions,
  signal: AbortSignal | undefined,
): Promise<HeldLock> {
  return held(await contend(client, name, '', options, signal));
}

/** Acquires the lock if it is free. */
export async function tryAcquireLock(
  client: Client,
  name: Bytes,
  options: HoldOptions,
  signal: AbortSignal | undefined,
): Promise<HeldLock | undefined> {
  const contender = await tryContend(client, name, options, signal);
  return contender === undefined ? undefined : held(contender);
}

function held({ key, token, revision, lost, leave }: Contender): HeldLock {
  const dispose = (): Promise<void> => disposeHeld(lost, leave);
  return { key, token, revision, lost, release: leave, [Symbol.asyncDispose]: dispose };
}
