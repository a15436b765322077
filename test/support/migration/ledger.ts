/** Writes in a loop, and records what was acknowledged. */

import type { Test } from 'tap';
import { KVService } from '../../../src/etcd/schema/kv.ts';
import type { EtcdChannel } from '../../../src/migration/etcd-channel.ts';
import { nextPoll, until } from '../wait.ts';

/** @param write returns `name@revision`, and rejects unless the write was acknowledged */
export function startWriter(t: Pick<Test, 'teardown'>, write: (number: number) => Promise<string>) {
  const acknowledged: string[] = [];
  let isStopped = false;
  let failure: unknown;
  const loop = async (): Promise<void> => {
    for (let number = 0; !isStopped; number += 1) {
      try {
        acknowledged.push(await write(number));
      } catch (error) {
        failure = error;
      }
      await nextPoll();
    }
  };
  const running = loop();
  const stop = (): Promise<void> => {
    isStopped = true;
    return running;
  };
  t.teardown(stop);
  const progress = (count = acknowledged.length + 10): Promise<unknown> =>
    until(() => acknowledged.length >= count, { what: () => `a write, after ${failure}` });
  return { acknowledged, stop, progress };
}

/** Returns the acknowledged writes that are not stored. */
export function lostOf(acknowledged: readonly string[], stored: readonly string[]): string[] {
  return [...new Set(acknowledged).difference(new Set(stored))];
}

/** Returns the keys below a prefix as `key@revision`, in the order of their revisions. */
export async function storedBelow(channel: EtcdChannel, prefix: string): Promise<string[]> {
  const range = { key: Buffer.from(prefix), range_end: Buffer.from(`${prefix}~`) };
  const { kvs } = await channel.member().call(KVService.Range, range);
  return kvs
    .sort((a, b) => a.mod_revision - b.mod_revision)
    .map((kv) => `${kv.key}@${kv.mod_revision}`);
}
