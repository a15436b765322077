/**
 * Runs the load of a Kubernetes control plane on three members, with the calls that the API
 * server's storage layer makes. Every watcher must see each change exactly once and in order.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { decode } from '../../src/etcd/protobuf/decode.ts';
import { Event } from '../../src/etcd/schema/mvccpb.ts';
import { startGateways } from '../support/conformance/servers.ts';
import { ControlPlane } from '../support/kubernetes-storage/control-plane.ts';
import { GrpcConnection } from '../support/kubernetes-storage/grpc-connection.ts';
import { Watcher } from '../support/kubernetes-storage/watcher.ts';
import { until } from '../support/wait.ts';

const NODE_COUNT = 20;
/** Three per member, so that watchers share encoded events. */
const WATCHER_COUNT = 9;

/** The minimum amount of work before the test ends. */
const WRITES_MIN = 400;
const LISTS_MIN = 3;
const COMPACTIONS_MIN = 3;

/** Polling interval. */
const LOOK_MS = 20;

/** Compresses hours of cluster activity into seconds. */
const RATES = {
  ...{ renewMs: 500, reportMs: 2_000, podMs: 4_000, podLifeMs: 500 },
  ...{ listMs: 200, compactMs: 500 },
};

t.setTimeout(240_000);

t.test('every watcher sees each change exactly once and in order', async (t) => {
  const { clientEndpoints } = await startGateways(t, 3);
  let failed: (error: Error) => void = () => undefined;
  const broken = new Promise<never>((_, reject) => {
    failed = reject;
  });
  const connections = clientEndpoints.map((endpoint) => new GrpcConnection(endpoint, failed));
  const plane = new ControlPlane(connections, RATES, () => undefined);

  const seen: string[][] = [];
  const watchers = Array.from({ length: WATCHER_COUNT }, (_, slot) => {
    const events: string[] = [];
    seen.push(events);
    const endpoint = clientEndpoints[slot % clientEndpoints.length]!;
    return new Watcher(endpoint, 1, failed, (bytes, start, end) => {
      events.push(show(decode(Event, bytes, start, end)));
    });
  });
  t.teardown(() => {
    for (const each of [...connections, ...watchers]) each.close();
  });

  const run = async (): Promise<void> => {
    await plane.grow(NODE_COUNT);
    plane.start(NODE_COUNT);
    const isEnough = (): boolean =>
      plane.writeCount >= WRITES_MIN &&
      plane.listCount >= LISTS_MIN &&
      plane.compactCount >= COMPACTIONS_MIN;
    await until(isEnough, { pause: () => sleep(LOOK_MS) });
    await plane.stop();
    // A bookmark follows all events that it covers, so equal revisions imply equal events.
    while (watchers.some(({ revision }) => revision !== watchers[0]!.revision) || isBehind()) {
      for (const watcher of watchers) watcher.askProgress();
      await sleep(LOOK_MS);
    }
  };
  const isBehind = (): boolean =>
    watchers.some(
      ({ revision, bookmarkCount }) => revision < plane.revision || bookmarkCount === 0,
    );
  await Promise.race([run(), broken]);

  t.strictSame(plane.faults, []);
  const why = `${plane.failedCount} calls were not answered: ${plane.lastFailure}`;
  t.ok(plane.conflictCount <= plane.failedCount, `only a failed call leads to a conflict; ${why}`);
  t.equal(seen[0]!.length, watchers[0]!.revision - 1, 'each revision is one change');
  for (const events of seen) {
    if (!t.ok(events.join('\n') === seen[0]!.join('\n'), 'all watchers see the same events')) break;
  }
});

function show({ type, kv, prev_kv: before }: Event): string {
  const what = type === 0 ? `put ${kv?.value.length}` : 'deletion';
  return `${kv?.mod_revision} ${what} of ${kv?.key}, before ${before?.mod_revision}`;
}
