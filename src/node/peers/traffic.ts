/**
 * Counts Raft messages by peer and type for observers. Without an observer, a message costs one
 * comparison and no memory.
 */

import {
  type CoreMessage,
  CoreMessageType,
  MessageType,
  type NodeId,
} from '../../../include/node.ts';
import { OBSERVED_MS, type ObservedTraffic } from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { packedRejectOf } from '../../model/raft-message.ts';

/** Four counters per message type: sent and received, without and with the wire's `reject`. */
const SLOTS_PER_TYPE = 4;
const REJECTED_SLOT = 2;
const FIRST_TYPE = MessageType.PreVote;
const TYPES = MessageType.Snapshot - FIRST_TYPE + 1;

/** Counts the messages of one member. */
export class Traffic {
  readonly #clock: Pick<Clock, 'every'>;
  #counts: Map<NodeId, Float64Array> | undefined;
  #timer: Timer | undefined;
  /** Whether `observe` was called since the timer last fired. */
  #isObserved = false;

  constructor(clock: Pick<Clock, 'every'>) {
    this.#clock = clock;
  }

  /** Counts an outgoing message. */
  sent(message: CoreMessage): void {
    if (this.#counts !== undefined) count(this.#counts, message.to, message, 0);
  }

  /** Counts an incoming message. */
  received(message: CoreMessage): void {
    if (this.#counts !== undefined) count(this.#counts, message.from, message, 1);
  }

  /** Returns the counts since observation began, and keeps counting for at least OBSERVED_MS. */
  observe(): readonly ObservedTraffic[] {
    this.#counts ??= new Map();
    this.#isObserved = true;
    this.#timer ??= this.#clock.every(OBSERVED_MS, () => this.#stopIfUnobserved());
    return [...this.#counts].flatMap(([peer, counts]) => rowsOf(peer, counts));
  }

  /** Stops counting and discards the counts. */
  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#counts = undefined;
  }

  #stopIfUnobserved(): void {
    if (!this.#isObserved) this.stop();
    this.#isObserved = false;
  }
}

function count(
  counts: Map<NodeId, Float64Array>,
  peer: NodeId,
  message: CoreMessage,
  direction: number,
): void {
  let ofPeer = counts.get(peer);
  if (ofPeer === undefined) {
    ofPeer = new Float64Array(TYPES * SLOTS_PER_TYPE);
    counts.set(peer, ofPeer);
  }
  const slot = (packedRejectOf(message) ? REJECTED_SLOT : 0) + direction;
  // An observer shows both alike.
  const type = message.type === CoreMessageType.Synced ? MessageType.Heartbeat : message.type;
  ofPeer[(type - FIRST_TYPE) * SLOTS_PER_TYPE + slot]! += 1;
}

function rowsOf(peer: NodeId, counts: Float64Array): ObservedTraffic[] {
  const rows: ObservedTraffic[] = [];
  for (let slot = 0; slot < counts.length; slot += REJECTED_SLOT) {
    const [sentCount, receivedCount] = [counts[slot]!, counts[slot + 1]!];
    if (sentCount + receivedCount === 0) continue;
    const type = (FIRST_TYPE + Math.floor(slot / SLOTS_PER_TYPE)) as MessageType;
    const isRefusal = slot % SLOTS_PER_TYPE === REJECTED_SLOT;
    rows.push({ peer, type, isRefusal, sentCount, receivedCount });
  }
  return rows;
}
