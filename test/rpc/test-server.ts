/** A server on a free port that records its callbacks. */

import type { Test } from 'tap';
import type { Log, LogFields, LogLevel } from '../../include/log.ts';
import type { CoreMessage, NodeId } from '../../include/node.ts';
import type { CloseReason, KvorumError } from '../../include/rpc.ts';
import type { Connection } from '../../src/rpc/connections/connection.ts';
import { listen, type Server, type ServerOptions } from '../../src/rpc/connections/server.ts';
import { FlushQueue } from '../../src/rpc/frames/flush-queue.ts';
import { ManualClock } from './manual-clock.ts';

export const CLUSTER_ID = 0xc0ff_ee00_0000_0001n;

/** Waits for a condition that becomes true in a later event-loop iteration. */
export class Signal {
  #waiting: (() => void)[] = [];

  fire(): void {
    const waiting = this.#waiting;
    this.#waiting = [];
    for (const wake of waiting) wake();
  }

  async until(holds: () => boolean): Promise<void> {
    while (!holds()) {
      await new Promise<void>((resolve) => this.#waiting.push(resolve));
    }
  }
}

export type LogLine = {
  readonly level: LogLevel;
  readonly event: string;
  readonly fields: LogFields | undefined;
};

/** A log that a test can read. */
export function createTestLog(lines: LogLine[], signal: Signal): Log {
  const at =
    (level: LogLevel) =>
    (event: string, fields?: LogFields): void => {
      lines.push({ level, event, fields });
      signal.fire();
    };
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
  /** Fires whenever one of the lists below changes. */
  readonly signal: Signal;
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
  const signal = new Signal();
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
    log: createTestLog(told.lines, signal),
    isMember: (nodeId) => nodeId < 4,
    wasRemoved: (nodeId) => nodeId >= 5 && nodeId < 99,
    onPeer: (nodeId) => {
      told.peers.push(nodeId);
      signal.fire();
    },
    onReport: () => {},
    onMessage: (message) => {
      told.messages.push(message);
      signal.fire();
    },
    onPeerLost: (nodeId, reason, error) => {
      told.losses.push({ nodeId, reason, error });
      signal.fire();
    },
    onSnapshot: () => {},
    ...options,
    onClient: (connection) => {
      told.clients.push(connection);
      options.onClient?.(connection);
      signal.fire();
    },
  });
  t.teardown(async () => {
    const closed = server.close();
    clock.advance(10_000);
    await closed;
  });
  return { server, port: server.port, clock, signal, ...told };
}
