/** Clients whose requests a follower forwards, and a way to leave the commit to that follower. */

import type { Test } from 'tap';
import type { Client, ClientOptions } from '../../../../include/client.ts';
import { MessageType } from '../../../../include/node.ts';
import { createClient } from '../../../../src/client/create-client.ts';
import type { OpenStream } from '../../../../src/rpc/connections/dial.ts';
import { createMemoryPair } from '../../../../src/rpc/connections/memory-pair.ts';
import type { GrowingCluster } from '../growing-cluster.ts';

/** Returns a client that dials with `openStream`. */
export function clientWith(t: Test, options: ClientOptions, openStream: OpenStream): Client {
  const client = createClient({ requestTimeoutMs: 30_000, ...options }, { openStream });
  t.teardown(() => client.close());
  return client;
}

/** Returns a client that can reach only one node, as the gateway relays it. */
export function relayedTo(
  t: Test,
  cluster: GrowingCluster,
  id: number,
  options: Partial<ClientOptions> = {},
  certificateUser = '',
): Client {
  return clientWith(t, { endpoints: ['relay:1'], ...options }, (address) => {
    if (address !== 'relay') t.fail(`the client was redirected to ${address}`);
    const [near, far] = createMemoryPair();
    cluster.nodes.get(id)!.adoptLocal(far, { remote: '192.0.2.1:1', user: certificateUser });
    return near;
  });
}

/** Keeps a member from hearing of acknowledgements, and returns the function that ends that. */
export function dropAcknowledgements(member): () => void {
  const receive = member.receive.bind(member);
  member.receive = (message) => message.type === MessageType.AppendReply || receive(message);
  return () => {
    member.receive = receive;
  };
}
