/** Clients that write continuously and record acknowledged writes, for fault tests. */

import type { Client } from '../../../include/client.ts';
import { KvorumError, Retry } from '../../../include/rpc.ts';
import { until } from '../wait.ts';

/** A running write load. */
export type Load = {
  /** Keys whose put was acknowledged, with the value. */
  readonly acknowledged: ReadonlyMap<string, string>;
  /** Puts that failed with a transient error. */
  readonly failures: readonly unknown[];
  /** Resolves at the next acknowledgement. */
  readonly nextAcknowledgement: () => Promise<void>;
  /** Stops the writers and waits for what is in flight. */
  readonly stop: () => Promise<void>;
};

/**
 * Starts writers that each put their own keys sequentially. A put whose outcome is unknown is not
 * counted. `stop` throws any error that is not transient.
 */
export function startLoad(clients: readonly Client[], writersPerClient: number): Load {
  const acknowledged = new Map<string, string>();
  const failures: unknown[] = [];
  let isStopping = false;
  let failure: unknown;

  const write = async (client: Client, writer: string): Promise<void> => {
    for (let count = 0; !isStopping; count += 1) {
      const key = `${writer}/${count}`;
      try {
        await client.put(key, `value of ${key}`);
        acknowledged.set(key, `value of ${key}`);
      } catch (error) {
        failures.push(error);
        if (error instanceof KvorumError && error.retry !== Retry.Never) continue;
        failure = error;
        return;
      }
    }
  };

  const writers = clients.flatMap((client, c) =>
    Array.from({ length: writersPerClient }, (_, w) => write(client, `load/${c}-${w}`)),
  );
  return {
    acknowledged,
    failures,
    nextAcknowledgement: async () => {
      const { size } = acknowledged;
      await until(() => acknowledged.size > size, { what: 'an acknowledged write' });
    },
    stop: async () => {
      isStopping = true;
      await Promise.all(writers);
      if (failure !== undefined) throw failure;
    },
  };
}

/** Returns the acknowledged keys that are missing or have the wrong value. */
export async function findLost(client: Client, load: Load): Promise<string[]> {
  const { kvs } = await client.range('load/', { prefix: true });
  const found = new Map(kvs.map((kv) => [kv.key.toString(), kv.value.toString()]));
  return [...load.acknowledged]
    .filter(([key, value]) => found.get(key) !== value)
    .map(([key]) => key);
}
