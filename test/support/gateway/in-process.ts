/** A gateway in this process, before a node in this process. */

import type { Duplex } from 'node:stream';
import type { Test } from 'tap';
import type { Client } from '../../../include/client.ts';
import { parseEndpoint } from '../../../src/client/routing/endpoint.ts';
import type { GatewayOptions } from '../../../src/gateway/gateway.ts';
import type { Member } from '../../../src/node/member/member.ts';
import type { NodeOptions } from '../../../src/node/node.ts';
import { openTcp } from '../../../src/rpc/connections/dial.ts';
import { createStateVersionMemory } from '../../../src/rpc/connections/state-version.ts';
import { clientOf } from '../node/admit/auth-fixture.ts';
import { LoneMember } from '../node/lone-member.ts';
import { gatewayFor } from './test-gateway.ts';

/** A gateway and its node. */
export type InProcess = {
  /** The gateway's port. */
  readonly port: number;
  /** The node's endpoint. */
  readonly endpoint: string;
  /** A client of the node. */
  readonly client: Client;
  readonly member: Member;
  /** Returns the number of bytes that the node has sent to the gateway. */
  readonly toldBytes: () => number;
  /** Stops the gateway. */
  readonly stop: () => Promise<void>;
};

/** Starts a gateway and its node, and waits for leadership. Both stop when the test ends. */
export async function startInProcess(
  t: Test,
  limits: Pick<GatewayOptions, 'connectionsMax' | 'hasV2' | 'release' | 'bcryptCost' | 'secret'> &
    Partial<
      Pick<GatewayOptions, 'clock' | 'checksReconfiguration' | 'tls' | 'listens' | 'hasUi'>
    > = {},
  nodeOptions: Partial<NodeOptions> = {},
): Promise<InProcess> {
  const stateVersionMemory = createStateVersionMemory();
  const { endpoint, member } = await LoneMember.start(t, {
    stateVersion: stateVersionMemory,
    ...nodeOptions,
  });
  const client = clientOf(t, [endpoint]);
  const { clusterId } = member.options;
  let toldBytes = 0;
  const openOwn = (): Duplex => {
    const { host, port } = parseEndpoint(endpoint);
    const stream = openTcp(host, port);
    stream.on('data', (chunk: Buffer) => {
      toldBytes += chunk.length;
    });
    return stream;
  };
  const gateway = await gatewayFor(t, endpoint, clusterId, {
    openOwn,
    stateVersion: stateVersionMemory,
    ...limits,
  });
  const [port = 0] = gateway.ports;
  return { port, endpoint, client, member, toldBytes: () => toldBytes, stop: gateway.stop };
}
