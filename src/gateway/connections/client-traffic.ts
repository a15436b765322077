/** Tracks a gateway's client connections and their traffic. */

import type { Socket } from 'node:net';
import {
  GATEWAY_CONNECTIONS_MAX,
  GATEWAY_CONNECTIONS_PER_ADDRESS_MAX,
} from '../../../include/gateway.ts';
import type { KvorumError } from '../../../include/rpc.ts';
import { checkDescriptor } from '../../rpc/connections/descriptors.ts';
import {
  type ConnectionCounts,
  ConnectionQuota,
  type ConnectionsMax,
} from '../../rpc/connections/quota.ts';
import { addTraffic, createTraffic, type Traffic } from '../../rpc/connections/traffic.ts';
import { sentBytesOf } from '../../rpc/connections/write-socket.ts';

/** Counts connections and their bytes. */
export class ClientTraffic {
  readonly sockets: Set<Socket> = new Set();
  /** Number of connections refused. */
  refusedCount = 0;
  /** Number of streams and connections ended because their responses were not read. */
  evictedCount = 0;
  readonly #closedTraffic = createTraffic();
  readonly #quota: ConnectionQuota;

  /** Number of open connections. */
  get connectionCount(): number {
    return this.sockets.size;
  }

  /** @param max connection limits; only tests override the defaults */
  constructor(
    counts: ConnectionCounts,
    max: ConnectionsMax = {
      inAll: GATEWAY_CONNECTIONS_MAX,
      perAddress: GATEWAY_CONNECTIONS_PER_ADDRESS_MAX,
    },
  ) {
    this.#quota = new ConnectionQuota(max, counts);
  }

  /**
   * Tracks a connection until it closes.
   *
   * @param isForMetrics whether it came to a metrics port. A liveness probe there must not fail
   *   because clients have used up their descriptors
   * @returns an error if it exceeds a connection limit
   */
  add(socket: Socket, isForMetrics = false, isSecure = false): KvorumError | undefined {
    const address = socket.remoteAddress ?? 'unknown';
    const rejection =
      checkDescriptor(socket, isForMetrics ? 'peer' : 'client') ??
      this.#quota.acquire(address, isForMetrics, isSecure);
    if (rejection !== undefined) {
      this.refusedCount += 1;
      return rejection;
    }
    this.sockets.add(socket);
    socket.once('close', () => {
      this.#quota.release(address);
      this.sockets.delete(socket);
      addTraffic(this.#closedTraffic, trafficOf(socket));
    });
    return undefined;
  }

  /** Returns the bytes transferred on all connections since start-up. */
  total(): Traffic {
    const total = { ...this.#closedTraffic };
    for (const socket of this.sockets) addTraffic(total, trafficOf(socket));
    return total;
  }
}

function trafficOf(socket: Socket): Traffic {
  return { receivedBytes: socket.bytesRead, sentBytes: sentBytesOf(socket) };
}
