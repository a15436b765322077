/**
 * The keys of a very large Kubernetes cluster: pods of 0.5 to 5.5 kB in 1,000 namespaces. Pods are
 * numbered in the order of their creation, which is unrelated to the order of their keys.
 */

import { randomBytes, randomInt } from 'node:crypto';
import type { Etcd3 } from 'etcd3';
import { createRandom } from '../../../src/base/random.ts';
import { sleep } from './bench.ts';

export const PODS_PREFIX = '/registry/pods/';
export const NAMESPACE_COUNT = 1_000;

const VALUE_BYTES_MIN = 500;
const VALUE_BYTES_MAX = 5_500;

/** Values are slices of this, so they do not compress. */
const NOISE = randomBytes(4 * 2 ** 20);

const WRITER_COUNT = 16;
const PUTS_PER_TXN = 20;

/** A transaction is repeated while the member is overloaded, for about a minute at least. */
const ATTEMPTS_MAX = 120;
const RETRY_MS = 500;

/** Returns the prefix of a namespace's keys. */
export function namespacePrefix(namespace: number): string {
  return `${PODS_PREFIX}namespace-${namespace}/`;
}

/** Returns the key of a pod. Its name is unique, because the generator permutes its seeds. */
export function podKey(pod: number): Buffer {
  const name = createRandom(pod).below(2 ** 32);
  return Buffer.from(`${namespacePrefix(pod % NAMESPACE_COUNT)}pod-${name.toString(36)}`);
}

/** Returns a value of a random size. */
export function podValue(): Buffer {
  const start = randomInt(NOISE.length - VALUE_BYTES_MAX);
  return NOISE.subarray(start, start + randomInt(VALUE_BYTES_MIN, VALUE_BYTES_MAX + 1));
}

/** Returns the numbers of `count` pods, in order. */
export function podsInOrder(count: number): Uint32Array {
  return new Uint32Array(count).map((_, pod) => pod);
}

/** Returns the numbers of `count` pods, in a random order that depends only on `seed`. */
export function podsShuffled(count: number, seed: number): Uint32Array {
  const [pods, random] = [podsInOrder(count), createRandom(seed)];
  for (let last = count - 1; last > 0; last -= 1) {
    const other = random.below(last + 1);
    [pods[last], pods[other]] = [pods[other]!, pods[last]!];
  }
  return pods;
}

/** Creates or updates pods, in concurrent transactions. */
export async function writePods(client: Etcd3, pods: Uint32Array): Promise<void> {
  let next = 0;
  const keepWriting = async (): Promise<void> => {
    while (next < pods.length) {
      next += PUTS_PER_TXN;
      await commit(client, pods.subarray(next - PUTS_PER_TXN, next));
    }
  };
  await Promise.all(Array.from({ length: WRITER_COUNT }, keepWriting));
}

async function commit(client: Etcd3, pods: Uint32Array): Promise<unknown> {
  const success = [...pods].map((pod) => ({
    request_put: { key: podKey(pod), value: podValue() },
  }));
  for (let attempt = 1; ; attempt += 1) {
    try {
      return await client.kv.txn({ success });
    } catch (error) {
      if (attempt === ATTEMPTS_MAX) throw error;
      await sleep(RETRY_MS);
    }
  }
}
