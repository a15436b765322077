/** The distributed lock recipe. See include/recipes.ts. */

import type { Bytes, Client } from '../../../include/client.ts';
import type { HoldOptions, Lock } from '../../../include/recipes.ts';
import { checkNoOptions, knownOptions } from '../requests/argument-checks.ts';
import { HOLD_FIELDS, WAIT_FIELDS } from '../requests/option-fields.ts';
import { contend, tryContend } from './contender.ts';

/** Creates a handle for the lock with this name. Sends no request until it is acquired. */
export function createLock(client: Client, name: Bytes, options: HoldOptions = {}): Lock {
  const hold = knownOptions('createLock', options, HOLD_FIELDS);
  return {
    acquire: async (waiting = {}) => {
      const wait = knownOptions('acquire', waiting, WAIT_FIELDS);
      return (await contend(client, name, '', { ...hold, ...wait })).held;
    },
    tryAcquire: async (...extra) => {
      checkNoOptions('tryAcquire', extra);
      return await tryContend(client, name, hold);
    },
  };
}
