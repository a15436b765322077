/** The distributed lock recipe. See include/recipes.ts. */

import type { Bytes, Client } from '../../../include/client.ts';
import type { HeldLock, HoldOptions, Lock } from '../../../include/recipes.ts';
import { type Contender, contend, tryContend } from './contender.ts';

/** Creates a handle for the lock with this name. Sends no request until it is acquired. */
export function createLock(client: Client, name: Bytes, options: HoldOptions = {}): Lock {
  return {
    acquire: async ({ signal } = {}) => held(await contend(client, name, '', options, signal)),
    tryAcquire: async () => {
      const contender = await tryContend(client, name, options);
      return contender === undefined ? undefined : held(contender);
    },
  };
}

function held({ key, token, revision, lost, leave }: Contender): HeldLock {
  return { key, token, revision, lost, release: leave };
}
