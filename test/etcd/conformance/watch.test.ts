/** Compares the order and headers of Watch responses with etcd's. */

import t, { type Test } from 'tap';
import { KVService } from '../../../src/etcd/schema/kv.ts';
import { GrpcClient } from '../../support/conformance/grpc-client.ts';
import { startEtcd, startGateways } from '../../support/conformance/servers.ts';
import { cancel, create, PROGRESS, show, WatchClient } from '../../support/gateway/watch-client.ts';
import { needs } from '../../support/requirements.ts';

const RANGE = { key: Buffer.from('k'), range_end: Buffer.from('l') };

t.setTimeout(120_000);

/** Runs a fixed sequence of watch requests, and returns one line per response. */
async function converse(t: Test, endpoint: string): Promise<string[]> {
  const grpc = new GrpcClient(endpoint);
  t.teardown(() => grpc.close());
  const put = (key: string) => grpc.call(KVService.Put, { key: Buffer.from(key) });
  for (const key of ['k1', 'k2', 'k1', 'other']) await put(key);
  const said: string[] = [];
  const open = (...requests: readonly Buffer[]): WatchClient => {
    const watches = new WatchClient(endpoint);
    t.teardown(() => watches.close());
    watches.send(...requests);
    return watches;
  };
  const hear = async (watches: WatchClient, count: number): Promise<void> => {
    for (let heard = 0; heard < count; heard += 1) said.push(show(await watches.next()));
  };
  const past = open(create({ ...RANGE, start_revision: 3 }));
  await hear(past, 2);
  await put('other');
  past.send(cancel(0n));
  await hear(past, 1);
  await hear(open(create(RANGE), cancel(0n)), 2);
  const twice = create({ ...RANGE, watch_id: 5n });
  await hear(open(twice, twice), 2);
  const quiet = open(create({ key: Buffer.from('quiet') }));
  await hear(quiet, 1);
  await put('other');
  quiet.send(PROGRESS);
  await hear(quiet, 1);
  await put('other');
  quiet.send(cancel(0n));
  await hear(quiet, 1);
  await hear(open(create({ ...RANGE, start_revision: 1_000 })), 1);
  await hear(open(create(RANGE), PROGRESS, cancel(0n)), 3);
  return said;
}

t.test('a Watch stream sends the same responses as etcd', needs('etcd'), async (t) => {
  const [{ clientEndpoints }, etcd] = await Promise.all([startGateways(t), startEtcd(t)]);
  t.strictSame(await converse(t, clientEndpoints[0] ?? ''), await converse(t, etcd));
});
