/**
 * Holds client writes back on the leader while the store cannot flush as fast as they arrive
 * (apply/flush-pacer.ts). They wait before they enter the log, so reads and keep-alives, which wait
 * for committed entries to be applied, are not delayed.
 *
 * Each client has its own queue, and the clients take turns. A client that writes little therefore
 * does not wait behind the backlog of one that writes much.
 *
 * Invariant: the writes of one client are proposed in the order in which they arrived.
 */

import {
  UNCOMMITTED_BYTES_MAX,
  WRITE_WAIT_MAX_MS,
  WRITES_WAITING_MAX,
} from '../../../include/node.ts';
import { type Command, ErrorCode, type OnceCommand } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { Ring } from '../../base/ring.ts';
import { type Responder, withFixedPrincipal } from '../respond/responder.ts';

/**
 * Proposes a write that has passed the leader's checks.
 *
 * @param data the encoding of `command` as entry data; the log takes ownership of it
 */
export type ProposeWrite = (
  responder: Responder,
  id: number,
  data: Buffer,
  command: Command | OnceCommand,
) => void;

/** What a WriteQueue needs from its member. */
export type WriteQueueOptions = {
  readonly clock: Pick<Clock, 'nowMs'>;
  /** Returns whether a write may be proposed now: a new one, or one that has been held. */
  readonly admit: (isHeld: boolean) => boolean;
  readonly propose: ProposeWrite;
};

type HeldWrite = {
  readonly responder: Responder;
  readonly id: number;
  readonly data: Buffer;
  readonly command: Command | OnceCommand;
  readonly heldMs: number;
};

/** The writes that one member holds back. */
export class WriteQueue {
  readonly #options: WriteQueueOptions;
  /** The non-empty queues by client. The first one has the next turn. */
  readonly #queues = new Map<unknown, Ring<HeldWrite>>();
  #count = 0;
  #sizeBytes = 0;

  constructor(options: WriteQueueOptions) {
    this.#options = options;
  }

  /** Proposes a write now or later. Rejects it if the queue is full. */
  readonly add: ProposeWrite = (responder, id, data, command) => {
    const { clock, admit, propose } = this.#options;
    if (this.#count === 0 && admit(false)) return propose(responder, id, data, command);
    if (this.#count >= WRITES_WAITING_MAX || this.#sizeBytes >= UNCOMMITTED_BYTES_MAX) {
      return responder.reject(id, ErrorCode.TooManyRequests, undefined);
    }
    const client = responder.from ?? responder.connection;
    const queue = this.#queues.get(client) ?? new Ring();
    const heldMs = clock.nowMs();
    queue.push({ responder: withFixedPrincipal(responder), id, data, command, heldMs });
    this.#queues.set(client, queue);
    this.#count += 1;
    this.#sizeBytes += data.length;
  };

  /** Proposes as many writes as the store admits. Call it in every pump. */
  run(): void {
    if (this.#count === 0) return;
    const { admit, propose } = this.#options;
    for (const [client, queue] of this.#queues) {
      if (!admit(true)) return;
      const { responder, id, data, command } = queue.peek()!;
      this.#shift(client, queue);
      // Move the client to the end, where this loop reaches it again.
      if (this.#queues.delete(client)) this.#queues.set(client, queue);
      propose(responder, id, data, command);
    }
  }

  /** Rejects the writes that have waited too long. They had no effect, so clients may retry. */
  expire(nowMs: number): void {
    this.drain(
      (responder, id) => responder.reject(id, ErrorCode.TooManyRequests, undefined),
      nowMs - WRITE_WAIT_MAX_MS,
    );
  }

  /** Removes the writes that arrived up to a time, by default all, without proposing them. */
  drain(onRemoved: (responder: Responder, id: number) => void, untilMs = Infinity): void {
    if (this.#count === 0) return;
    for (const [client, queue] of this.#queues) {
      for (let first = queue.peek(); first && first.heldMs <= untilMs; first = queue.peek()) {
        this.#shift(client, queue);
        onRemoved(first.responder, first.id);
      }
    }
  }

  #shift(client: unknown, queue: Ring<HeldWrite>): void {
    this.#count -= 1;
    this.#sizeBytes -= queue.shift()!.data.length;
    if (queue.count === 0) this.#queues.delete(client);
  }
}
