/**
 * What long-lived operations need from a client besides its requests: its clock, its history and
 * its background clean-ups. It is a symbol-keyed property, so it survives `{ ...client }`. A client
 * without one, such as a mock, gets the system clock and never sees a restore.
 */

import { REQUEST_TIMEOUT_MS } from '../../../include/rpc.ts';
import { type Clock, createSystemClock } from '../../base/clock.ts';
import { createRandom, generateSeed, type Random } from '../../base/random.ts';
import { type Reservation, UNORDERED } from '../routing/write-order.ts';

/** The property of a client that holds its Runtime. */
export const RUNTIME: unique symbol = Symbol.for('kvorum.clientRuntime');

/** The shared state of a client and its namespaces. */
export type Runtime = {
  readonly clock: Clock;
  readonly random: Random;
  /** Returns a signal that aborts with ClusterRestored when the current history ends. */
  readonly restoredSignal: () => AbortSignal;
  /** Returns the ID of the client's cluster while it is connected to no member of it, or else 0. */
  readonly lostClusterId: () => bigint;
  /** Aborts when `close` is called. No clean-up starts after that. */
  readonly closing: AbortSignal;
  /** Aborts when the connections are closed. */
  readonly closed: AbortSignal;
  /** The clean-ups in progress. They never reject. */
  readonly cleanUps: Set<Promise<void>>;
  /** True if writes take effect in the order of the calls. */
  readonly ordersWrites: boolean;
  /** Keeps a place in that order, for writes that may put these keys, which include any prefix. */
  readonly reserve: (keys: readonly Buffer[]) => Reservation;
  /** The timeout of a call that sets none. */
  readonly requestTimeoutMs: number;
  /** The namespace's prefix, as Latin-1. */
  readonly prefix: string;
};

let fallback: Runtime | undefined;

/** Returns the runtime of a client. */
export function runtimeOf(client: object): Runtime {
  if (RUNTIME in client) return client[RUNTIME] as Runtime;
  const never = new AbortController().signal;
  fallback ??= {
    clock: createSystemClock(),
    random: createRandom(generateSeed()),
    restoredSignal: () => never,
    lostClusterId: () => 0n,
    closing: never,
    closed: never,
    cleanUps: new Set(),
    ordersWrites: false,
    reserve: () => UNORDERED,
    requestTimeoutMs: REQUEST_TIMEOUT_MS,
    prefix: '',
  };
  return fallback;
}
