/** Decodes the Raft messages in flight on the simulated network, for display in the laboratory. */

import { type Intervention, LAB_DELAY_MS, type LabMessage } from '../../../include/laboratory.ts';
import { type CoreMessage, NO_ENTRIES } from '../../../include/node.ts';
import { summarizeEntry } from '../../node/state-machine/entry-summary.ts';
import { decodeMessage, isMessageType } from '../../rpc/codecs/raft.ts';
import { FrameReader } from '../../rpc/frames/reader.ts';
import { formatMessage } from '../interaction/format.ts';
import type { Channel, Packet } from '../world/connection.ts';
import type { SimNetwork } from '../world/network.ts';
import { viewMessage } from './views.ts';

type InFlightMessage = { readonly packet: Packet; message: LabMessage };

/** Tracks the messages in flight. */
export class InFlightMessages {
  readonly #nowMs: () => number;
  readonly #readers: WeakMap<Channel, FrameReader> = new WeakMap();
  #flights: InFlightMessage[] = [];
  #count = 0;
  #packet: Packet | undefined;

  constructor(network: SimNetwork, nowMs: () => number) {
    this.#nowMs = nowMs;
    network.onPacket = (channel, packet) => {
      this.#packet = packet;
      this.#readerOf(channel).read(packet.bytes);
    };
  }

  /** The number of messages sent so far. */
  get count(): number {
    return this.#count;
  }

  /** Returns the messages that have not arrived yet. */
  view(): readonly LabMessage[] {
    const nowMs = this.#nowMs();
    this.#flights = this.#flights.filter(({ message }) => message.arrivesMs > nowMs);
    return this.#flights.map(({ message }) => message);
  }

  /** Drops or delays a message if it is still in flight. */
  dropOrDelay(how: Extract<Intervention['do'], 'lose' | 'delay'>, id: number): void {
    const flight = this.#flights.find(({ message }) => message.id === id);
    if (flight === undefined) return;
    const { packet, message } = flight;
    if (how === 'lose') {
      packet.isLost = true;
      flight.message = { ...message, isLost: true };
    } else {
      packet.extraDelayMs += LAB_DELAY_MS;
      flight.message = { ...message, arrivesMs: message.arrivesMs + LAB_DELAY_MS };
    }
  }

  /** Each direction needs a reader: a frame may span packets, and a packet may hold many frames. */
  #readerOf(channel: Channel): FrameReader {
    let reader = this.#readers.get(channel);
    if (reader === undefined) {
      reader = new FrameReader(0xffff_ffff, (type, _flags, _id, buffer, start, end) => {
        if (!isMessageType(type)) return;
        const message = decodeMessage(type, buffer, start, end);
        this.#count += 1;
        const packet = this.#packet!;
        const view = {
          ...viewMessage(message),
          id: this.#count,
          sentMs: this.#nowMs(),
          arrivesMs: packet.arrivesMs,
          isLost: false,
          text: textOf(message),
        };
        this.#flights.push({ packet, message: view });
      });
      this.#readers.set(channel, reader);
    }
    return reader;
  }
}

/** Formats a message with a summary of its entries. */
function textOf(message: CoreMessage): string {
  const entries = message.entries.map(summarizeEntry).join(', ');
  const head = formatMessage({ ...message, entries: NO_ENTRIES });
  return entries === '' ? head : `${head} [${entries}]`;
}
