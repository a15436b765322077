/**
 * Detects when a node starts to serve. A probe sends requests without waiting for responses, and
 * reconnects when its connection closes. The interval between requests sets the resolution.
 */

import { connect, type Socket } from 'node:net';
import type { Operation, Wire } from '../../support/wire/wire.ts';
import { createWire, type SystemName } from './wires.ts';

/** Maximum requests in flight on a connection. Further requests are dropped. */
const INFLIGHT_MAX = 4_096;

/** Called for each successful request, with the time it was sent. */
export type OnSuccess = (sentMs: number) => void;

/** Probes one node. */
export class Probe {
  readonly #system: SystemName;
  readonly #operation: Operation;
  readonly #port: number;
  readonly #value: Buffer;
  readonly #onSuccess: OnSuccess;
  #socket: Socket | undefined;
  #wire: Wire | undefined;
  #sentMs = new Float64Array(INFLIGHT_MAX).fill(-1);
  #slot = 0;
  #isClosed = false;

  /** @param valueBytes the value size of puts, or the minimum response size of gets */
  constructor(
    system: SystemName,
    operation: Operation,
    port: number,
    valueBytes: number,
    onSuccess: OnSuccess,
  ) {
    this.#system = system;
    this.#operation = operation;
    this.#port = port;
    this.#value = Buffer.alloc(valueBytes, 1);
    this.#onSuccess = onSuccess;
  }

  /** Sends a request for one key, or starts to connect if there is no connection. */
  ask(keyNumber: number): void {
    if (this.#socket === undefined) this.#connect();
    if (this.#wire === undefined || this.#sentMs[this.#slot]! >= 0) return;
    const bytes = Buffer.allocUnsafe(this.#wire.requestBytesMax);
    const end = this.#wire.request(bytes, 0, this.#slot, keyNumber, 0);
    this.#sentMs[this.#slot] = performance.now();
    this.#slot = (this.#slot + 1) % INFLIGHT_MAX;
    this.#socket?.write(bytes.subarray(0, end));
  }

  /** Closes the connection and stops probing. */
  close(): void {
    this.#isClosed = true;
    this.#socket?.destroy();
  }

  #connect(): void {
    if (this.#isClosed) return;
    const socket = connect({ host: '127.0.0.1', port: this.#port, noDelay: true });
    const wire = createWire(this.#system, this.#operation, this.#value, `127.0.0.1:${this.#port}`);
    let rest: Buffer = Buffer.alloc(0);
    socket.on('connect', () => {
      socket.write(wire.opening);
      this.#sentMs.fill(-1);
      this.#wire = wire;
    });
    socket.on('data', (chunk) => {
      const bytes = Buffer.concat([rest, chunk]);
      try {
        rest = bytes.subarray(wire.read(bytes, (slot, isOk) => this.#answered(slot, isOk)));
      } catch {
        socket.destroy();
        return;
      }
      const owed = wire.takeOwed();
      if (owed !== undefined) socket.write(owed);
    });
    // The node is down. The next request reconnects.
    socket.on('error', () => undefined);
    socket.on('close', () => {
      this.#socket = undefined;
      this.#wire = undefined;
    });
    this.#socket = socket;
  }

  #answered(slot: number, isOk: boolean): void {
    const sentMs = this.#sentMs[slot]!;
    this.#sentMs[slot] = -1;
    if (isOk && !this.#isClosed) this.#onSuccess(sentMs);
  }
}
