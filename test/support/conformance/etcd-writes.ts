/** Writes to a real etcd, through the client of `kvorum migrate`. */

import type { Test } from 'tap';
import { createSystemClock } from '../../../src/base/clock.ts';
import { EtcdChannel, type EtcdOptions } from '../../../src/migration/etcd-channel.ts';
import { createEtcdSide } from '../../../src/migration/etcd-side.ts';
import type { Write } from '../../../src/migration/side.ts';

/** Connects to an etcd until the test ends. */
export function connectEtcd(t: Test, endpoint: string, more: Partial<EtcdOptions> = {}) {
  const channel = new EtcdChannel(
    { origins: [`http://${endpoint}`], ...more },
    createSystemClock(),
  );
  t.teardown(() => channel.close());
  return { ...createEtcdSide(channel), channel };
}

export function put(key: string, value: string, lease = 0n): Write {
  const pair = { key: Buffer.from(key), value: Buffer.from(value), lease };
  return { kind: 'put', pair: { ...pair, createRevision: 0, modRevision: 0, version: 0 } };
}

export function remove(key: string, rangeEnd = ''): Write {
  return { kind: 'delete', key: Buffer.from(key), rangeEnd: Buffer.from(rangeEnd) };
}
