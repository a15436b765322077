/**
 * Limits the number of connections, in total and per address, so that one client that keeps opening
 * connections cannot lock out the others.
 */

import { ErrorCode, KvorumError } from '../../../include/rpc.ts';

/** The maximum number of connections, in total and per remote address. */
export type ConnectionsMax = {
  readonly inAll: number;
  readonly perAddress: number;
};

/** A counter of open connections. */
export type ConnectionCounts = {
  /** Adds or removes one connection from an address, and returns the new counts. */
  readonly add: (
    address: string,
    delta: 1 | -1,
  ) => { readonly inAll: number; readonly fromAddress: number };
};

/** Enforces the connection limits. */
export class ConnectionQuota {
  readonly #max: ConnectionsMax;
  readonly #counts: ConnectionCounts;

  constructor(max: ConnectionsMax, counts: ConnectionCounts = new LocalCounts()) {
    this.#max = max;
    this.#counts = counts;
  }

  /** Counts a new connection until `release`. @returns an error if it exceeds a limit */
  acquire(address: string): KvorumError | undefined {
    const { inAll, perAddress } = this.#max;
    const now = this.#counts.add(address, 1);
    if (now.inAll <= inAll && now.fromAddress <= perAddress) return undefined;
    this.release(address);
    const reason =
      now.inAll > inAll
        ? `this node is at its limit of ${inAll} connections: try another node`
        : `this node is at its limit of ${perAddress} connections from ${address}: ` +
          'reuse connections';
    return new KvorumError(ErrorCode.TooManyConnections, reason);
  }

  /** Releases a connection that `acquire` counted. */
  release(address: string): void {
    this.#counts.add(address, -1);
  }
}

/** Counts the connections of one thread. */
class LocalCounts implements ConnectionCounts {
  readonly #byAddress: Map<string, number> = new Map();
  #count = 0;

  add(address: string, delta: 1 | -1): { readonly inAll: number; readonly fromAddress: number } {
    const fromAddress = (this.#byAddress.get(address) ?? 0) + delta;
    this.#count += delta;
    if (fromAddress === 0) this.#byAddress.delete(address);
    else this.#byAddress.set(address, fromAddress);
    return { inAll: this.#count, fromAddress };
  }
}
