/** Starts gateways in this process. */

import type { Test } from 'tap';
import { NO_LOG } from '../../../include/log.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { createRandom } from '../../../src/base/random.ts';
import { type GatewayOptions, startGateway } from '../../../src/gateway/gateway.ts';

/** Starts the gateway of node 0 on a free port. It stops when the test ends. */
export async function gatewayFor(
  t: Test,
  endpoint: string,
  clusterId: bigint,
  more: Partial<GatewayOptions> = {},
) {
  const gateway = await startGateway({
    endpoint,
    clusterId,
    nodeId: 0,
    listens: [{ host: '127.0.0.1', port: 0 }],
    clock: createSystemClock(),
    random: createRandom(more.place?.number ?? 1),
    log: NO_LOG,
    ...more,
  });
  t.teardown(() => gateway.stop());
  return gateway;
}
