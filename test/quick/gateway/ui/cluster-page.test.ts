/** The samples behind the overview's charts, from real members. */

import t from 'tap';
import { FrameType } from '../../../../include/rpc.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { NodeClient } from '../../../../src/gateway/calls/node-client.ts';
import { ClusterPage } from '../../../../src/gateway/ui/cluster-page.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

t.test('a member is sampled by its activity, not by all its metrics', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  const clock = createSystemClock();
  const endpoint = `127.0.0.1:${cluster.ports.get(0)}`;
  const { clusterId } = await client.status();
  const node = new NodeClient({ endpoint, clusterId, nodeId: 0, clock, random: createRandom(1) });
  t.teardown(() => node.close());
  const served = [];
  let sample = () => {};
  const page = new ClusterPage(
    {
      ...node,
      clock: { ...clock, every: (_, run) => (sample = run) },
      requestLocal: (request) => node.requestLocal(request),
    },
    {
      request: async (_place, request) => {
        const reply = await node.requestLocal(request, 60_000);
        served.push(request.type);
        return reply;
      },
    },
  );
  for (const count of [1, 2]) {
    await client.put(`key ${count}`, '');
    sample();
    await until(() => served.length === count);
  }
  const body = await new Promise((resolve) => {
    const ignore = () => undefined;
    const output = { respond: ignore, write: resolve, end: ignore };
    void page.handleLastHour({ method: 'GET', path: '/ui/past', header: ignore, ...output });
  });
  t.strictSame(served, [FrameType.Activity, FrameType.Activity]);
  const { keyCount, putP50, syncP99, revisionRate } = JSON.parse(body).at(-1);
  t.equal(keyCount, 2);
  t.ok(putP50 > 0 && syncP99 > 0 && revisionRate > 0, String(body));
});
