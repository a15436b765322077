/**
 * Holds what must wait for a WAL sync: outgoing messages that depend on the write, and the Raft
 * core's notification that the write is durable.
 *
 * Invariant: tickets ascend, so a sync releases a prefix. Messages are sent in creation order.
 */

import type { CoreMessage, CoreReady } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { Ring } from '../../base/ring.ts';

type Waiting = {
  readonly ticket: number;
  /** The Raft core's number for the write, or 0 if the core does not wait for it. */
  readonly writeNumber: number;
  readonly messages: readonly CoreMessage[];
};

/** The writes of a member that are not synced yet. */
export class DurableWrites {
  readonly #waiting = new Ring<Waiting>();
  readonly #send: (message: CoreMessage) => void;

  /** @param send called for each message once the write that it depends on is durable */
  constructor(send: (message: CoreMessage) => void) {
    this.#send = send;
  }

  /** How many Readys wait for a sync. */
  get count(): number {
    return this.#waiting.count;
  }

  /** Queues the part of a Ready that needs a sync. @param ticket the newest WAL ticket to sync */
  add(ready: CoreReady, ticket: number): void {
    const messages = ready.messagesAfterSync;
    assert(ticket >= (this.#waiting.peekLast()?.ticket ?? 0), 'WAL tickets ascend', ticket);
    // A Ready that writes nothing still waits for earlier writes: its messages may repeat a vote or
    // acknowledge entries that a crash could yet lose.
    if (ready.writeNumber === 0 && this.#waiting.count === 0) {
      for (const message of messages) this.#send(message);
    } else if (ready.writeNumber > 0 || messages.length > 0) {
      this.#waiting.push({ ticket, writeNumber: ready.writeNumber, messages });
    }
  }

  /**
   * Sends the messages waiting for tickets up to `ticket`. Returns the newest write number among
   * those tickets, or 0.
   */
  release(ticket: number): number {
    let writeNumber = 0;
    for (;;) {
      const oldest = this.#waiting.peek();
      if (oldest === undefined || oldest.ticket > ticket) return writeNumber;
      this.#waiting.shift();
      for (const message of oldest.messages) this.#send(message);
      if (oldest.writeNumber > 0) writeNumber = oldest.writeNumber;
    }
  }
}
