/** Starting the gateway. */

import { createServer } from 'node:net';
import t from 'tap';
import { NO_LOG } from '../../../include/log.ts';
import { createRandom } from '../../../src/base/random.ts';
import { startGateway } from '../../../src/gateway/gateway.ts';
import { listenOnLoopback } from '../../support/free-ports.ts';
import { ManualClock } from '../../support/rpc/manual-clock.ts';

t.test('a gateway whose port is in use leaves no timer behind', async (t) => {
  const other = createServer((socket) => socket.destroy());
  const port = await listenOnLoopback(t, other);
  const clock = new ManualClock();
  const started = startGateway({
    endpoint: `127.0.0.1:${port}`,
    clusterId: 1n,
    nodeId: 0,
    log: NO_LOG,
    clock,
    random: createRandom(1),
    hasUi: true,
    listens: [{ host: '127.0.0.1', port }],
  });
  await t.rejects(started, /cannot listen for clients on .*EADDRINUSE/);
  t.equal(clock.alarmCount, 0);
});
