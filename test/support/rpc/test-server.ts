/** A server on a free port that records its callbacks. */

import type { Test } from 'tap';
import type { Log, LogFields, LogLevel } from '../../../include/log.ts';
import type { CoreMessage, NodeId } from '../../../include/node.ts';
import type { CloseReason, KvorumError } from '../../../include/rpc.ts';
import type { Connection } from '../../../src/rpc/connections/connection.ts';
import { listen, type Server, type ServerOptions } from '../../../src/rpc/connections/server.ts';
import { FlushQueue } from '../../../src/rpc/frames/flush-queue.ts';
import { ManualClock } from './manual-clock.ts';

export const CLUSTER_ID = 0xc0ff_ee00_0000_0001n;

export type LogLine = {
  readonly level: LogLevel;
  readonly event: string;
  readonly fields: LogFields | undefined;
};

/** A log that a test can read. */
export function createTestLog(lines: LogLine[]): Log {
  const at =
    (level: LogLevel) =>
    (event: string, fields?: LogFields): void =>
      void lines.push({ level, event, fields });
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

export type Loss = {
  readonly nodeId: NodeId;
  readonly reason: CloseReason;
  readonly error: KvorumError | undefined;
};

/** A server and its recorded callbacks. */
export type TestServer = {
  readonly server: Server;
  readonly port: number;
  readonly clock: ManualClock;
  readonly clients: Connection[];
  readonly peers: NodeId[];
  readonly messages: CoreMessage[];
  readonly losses: Loss[];
  readonly lines: LogLine[];
};

/** Starts a server as node 1; closed when the test ends. */
export async function startServer(
  t: Test,
  options: Partial<ServerOptions> = {},
): Promise<TestServer> {
  const clock = new ManualClock();
  const told = { clients: [], peers: [], messages: [], losses: [], lines: [] } as Pick<
    TestServer,
    'clients' | 'peers' | 'messages' | 'losses' | 'lines'
  >;
  const server = await listen({
    address: '127.0.0.1',
    port: 0,
    clusterId: CLUSTER_ID,
    nodeId: 1,
    clock,
    flushQueue: new FlushQueue(clock),
    log: createTestLog(told.lines),
    isMember: (nodeId) => nodeId < 4,
    wasRemoved: (nodeId) => nodeId >= 5 && nodeId < 99,
    onPeer: (nodeId) => void told.peers.push(nodeId),
    onReport: () => {},
    onMessage: (message) => void told.messages.push(message),
    onPeerLost: (nodeId, reason, error) => void told.losses.push({ nodeId, reason, error }),
    onSnapshot: () => {},
    ...options,
    onClient: (connection) => {
      told.clients.push(connection);
      options.onClient?.(connection);
    },
  });
  t.teardown(async () => {
    const closed = server.close();
    clock.advance(10_000);
    await closed;
  });
  return { server, port: server.port, clock, ...told };
}
