/**
 * Limits the number of connections, in total and per address, so that one client that keeps opening
 * connections cannot lock out the others, or use up the member's memory. What a connection takes
 * depends on its protocol and on TLS, so the memory that is really free decides. A process may
 * exceed --memory-limit-bytes, so that setting locks no client out.
 */

import {
  CONNECTIONS_FREE_BYTES_MIN,
  CONNECTIONS_UNCHECKED,
  TLS_GROWTH_BYTES,
} from '../../../include/memory.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { checkMemory } from '../../base/garbage.ts';
import { freeMemoryBytes } from '../../base/memory.ts';

/** The maximum number of connections, in total and per remote address. */
export type ConnectionsMax = {
  readonly inAll: number;
  readonly perAddress: number;
};

type Counted = { readonly inAll: number; readonly fromAddress: number };

/** A counter of open connections. */
export type ConnectionCounts = {
  /** Adds or removes one connection from an address, and returns the new counts. */
  readonly add: (address: string, delta: 1 | -1) => Counted;
};

/** Enforces the connection limits. */
export class ConnectionQuota {
  readonly #max: ConnectionsMax;
  readonly #counts: ConnectionCounts;
  readonly #measureFreeBytes: () => number;

  constructor(
    max: ConnectionsMax,
    counts: ConnectionCounts = new LocalCounts(),
    measureFreeBytes: () => number = freeMemoryBytes,
  ) {
    this.#max = max;
    this.#counts = counts;
    this.#measureFreeBytes = measureFreeBytes;
  }

  /**
   * Counts a new connection until `release`. Returns an error if it exceeds a limit.
   *
   * @param isVital a member or a liveness probe, which low memory must not lock out
   * @param isSecure it has TLS, so it grows with its first large response, as the others may
   */
  acquire(address: string, isVital = false, isSecure = false): KvorumError | undefined {
    const reason = this.#findExcess(address, this.#counts.add(address, 1), isVital, isSecure);
    if (reason === undefined) return undefined;
    this.release(address);
    return new KvorumError(ErrorCode.TooManyConnections, reason);
  }

  /** Releases a connection that `acquire` counted. */
  release(address: string): void {
    this.#counts.add(address, -1);
  }

  #findExcess(
    address: string,
    now: Counted,
    isVital: boolean,
    isSecure: boolean,
  ): string | undefined {
    const { inAll, perAddress } = this.#max;
    if (now.inAll > inAll)
      return `this node is at its limit of ${inAll} connections: try another node`;
    if (now.fromAddress > perAddress) {
      const limit = `${perAddress} connections from ${address}`;
      return `this node is at its limit of ${limit}: reuse connections`;
    }
    if (isVital || now.inAll <= CONNECTIONS_UNCHECKED) return undefined;
    const growthBytes = isSecure ? now.inAll * TLS_GROWTH_BYTES : 0;
    // Garbage counts as used.
    checkMemory(growthBytes);
    if (this.#measureFreeBytes() < CONNECTIONS_FREE_BYTES_MIN + growthBytes) {
      const remedy = 'reuse connections, or give the member more memory';
      return `this node has no memory for more than ${now.inAll - 1} connections: ${remedy}`;
    }
    return undefined;
  }
}

/** Counts the connections of one thread. */
class LocalCounts implements ConnectionCounts {
  readonly #byAddress: Map<string, number> = new Map();
  #count = 0;

  add(address: string, delta: 1 | -1): Counted {
    const fromAddress = (this.#byAddress.get(address) ?? 0) + delta;
    this.#count += delta;
    if (fromAddress === 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, fromAddress);
    return { inAll: this.#count, fromAddress };
  }
}
