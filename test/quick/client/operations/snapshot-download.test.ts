/** A snapshot download outlasts a stall of its node. */

import t from 'tap';
import { ErrorCode, SNAPSHOT_SILENCE_MAX_MS } from '../../../../include/rpc.ts';
import { downloadSnapshot } from '../../../../src/client/operations/snapshot-download.ts';
import { parseEndpoint } from '../../../../src/client/routing/endpoint.ts';
import { openTcp } from '../../../../src/rpc/connections/dial.ts';
import { startFakeNode } from '../../../support/client/fake-node.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { nextTick, until } from '../../../support/wait.ts';

t.test('only a minute of silence ends a download', async (t) => {
  const node = await startFakeNode(0, () => {});
  t.teardown(() => node.close());
  const clock = new ManualClock();
  const options = { endpoint: parseEndpoint(node.endpoint), dialTimeoutMs: 1_000, clock };
  let failure: unknown;
  downloadSnapshot({ ...options, openStream: openTcp }, () => {}, {}).catch((error) => {
    failure = error;
  });
  await until(() => node.requests.length > 0);
  // No pong can arrive while the clock advances.
  clock.advance(SNAPSHOT_SILENCE_MAX_MS / 2);
  await nextTick();
  t.equal(failure, undefined);
  clock.advance(2 * SNAPSHOT_SILENCE_MAX_MS);
  await until(() => failure !== undefined);
  t.match(failure, { code: ErrorCode.ConnectionLost });
});
