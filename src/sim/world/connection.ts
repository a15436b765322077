/**
 * Simulated TCP connections. Bytes arrive in order or not at all, with a delay, and possibly split
 * differently than they were written. A partition holds them back until it heals, and sending to a
 * dead process resets the connection.
 *
 * In frame-wise mode, the Raft messages on a peer connection travel individually, like datagrams.
 * They can be lost, duplicated and reordered, which the core must tolerate and TCP would hide.
 */

import { Duplex } from 'node:stream';
import { ConnectionRole, FRAME_HEADER_BYTES, FrameType } from '../../../include/rpc.ts';
import { decodeHello } from '../../rpc/codecs/connection.ts';
import { FrameReader } from '../../rpc/frames/reader.ts';
import { EventKind, type Host, type Process } from './host.ts';
import type { World } from './world.ts';

type Callback = (error?: Error | null) => void;

/** The services and settings that a connection needs from its network. */
export type NetworkEnvironment = {
  readonly world: World;
  /** Returns the milliseconds until data sent now arrives. */
  readonly delayMs: (from: Host, to: Host) => number;
  readonly isCut: (from: Host, to: Host) => boolean;
  /** Returns a random integer in [0, bound). */
  readonly below: (bound: number) => number;
  readonly isFrameWise: boolean;
  /** Messages lost, and messages duplicated, per thousand in frame-wise mode. */
  readonly lostPermille: number;
  readonly duplicatedPermille: number;
  /** Maximum bytes in flight before the writer has to wait. */
  readonly sendBufferBytes: number;
  /** Called for every packet, in the order sent. */
  readonly onPacket: (channel: Channel, packet: Packet) => void;
};

/** A packet in flight. */
export type Packet = {
  readonly bytes: Buffer;
  readonly arrivesMs: number;
  /** In frame-wise mode, an observer may set these to drop the message or to delay it. */
  isLost: boolean;
  extraDelayMs: number;
};

/** The range of frame types that are Raft messages. */
const RAFT_TYPE_MIN = 0x20;
const RAFT_TYPE_MAX = 0x2c;

/** Maximum milliseconds until data held back by a partition is retransmitted. */
const RESEND_MS = 200;

/** Data to deliver, or undefined for the end of the stream. */
type Payload = Buffer | undefined;

/** One end of a connection: the socket that its process sees. */
export class SimSocket extends Duplex {
  /** The outgoing direction. */
  channel: Channel | undefined = undefined;

  constructor() {
    super({ allowHalfOpen: false, emitClose: true });
  }

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: Callback): void {
    if (this.channel === undefined) callback(new Error('not connected'));
    else this.channel.write(chunk, callback);
  }

  override _read(): void {
    this.channel?.back?.unblock();
  }

  override _final(callback: Callback): void {
    this.channel?.sendEnd();
    callback();
  }

  override _destroy(error: Error | null, callback: Callback): void {
    this.channel?.sendEnd();
    callback(error);
  }

  /** Fails the socket with a system error such as ECONNRESET. */
  failWith(code: string): void {
    if (!this.destroyed) this.destroy(Object.assign(new Error(code), { code }));
  }
}

/** One direction of a connection. */
export class Channel {
  /** The opposite direction. */
  back: Channel | undefined = undefined;
  readonly from: Host;
  readonly to: Host;
  readonly #environment: NetworkEnvironment;
  readonly #sink: SimSocket;
  #sender: Process | undefined;
  /** Undefined until the connection is accepted. */
  #receiver: Process | undefined;
  /** Data held back, in order, by a partition, a full reader, or a connection not yet accepted. */
  #held: Payload[] = [];
  #lastArrivalMs = 0;
  /** When the handshake and the last introduction arrive. No message overtakes them. */
  #introducedMs = 0;
  #inFlightBytes = 0;
  #isFull = false;
  #isEnded = false;
  #waitingWriter: Callback | undefined;
  /** Splits writes into frames. Only set for a peer connection in frame-wise mode. */
  #frames: FrameReader | undefined;
  #hasSeenHello = false;

  constructor(environment: NetworkEnvironment, from: Host, to: Host, sink: SimSocket) {
    this.#environment = environment;
    this.from = from;
    this.to = to;
    this.#sink = sink;
  }

  /** Marks the connection as established and sends the data written so far. */
  open(sender: Process, receiver: Process): void {
    this.#sender = sender;
    this.#receiver = receiver;
    const held = this.#held;
    this.#held = [];
    for (const payload of held) this.#send(payload);
    this.#introducedMs = this.#lastArrivalMs;
  }

  write(chunk: Buffer, callback: Callback): void {
    const { world, sendBufferBytes } = this.#environment;
    const copy = Buffer.from(chunk);
    world.trace.mixBytes(copy);
    this.#inFlightBytes += copy.length;
    if (this.#isSentFrameWise(copy)) this.#frames?.read(copy);
    else this.#send(copy);
    // No backpressure in frame-wise mode: the rest of a frame may still have to be written.
    if (this.#frames !== undefined || this.#inFlightBytes <= sendBufferBytes) callback();
    else this.#waitingWriter = callback;
  }

  /** Sends the end of the stream. */
  sendEnd(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#send(undefined);
  }

  /** Resumes delivery once the reader has buffer space again. */
  unblock(): void {
    if (!this.#isFull) return;
    this.#isFull = false;
    this.#environment.world.after(this.#receiver, 0, EventKind.Arrival, () => this.#release());
  }

  /** Retransmits the data that was held back, after the path is restored. */
  heal(): void {
    this.retry();
    this.back?.retry();
    if (this.#held.length === 0 || this.#receiver === undefined) return;
    const { world, below } = this.#environment;
    world.after(this.#receiver, below(RESEND_MS), EventKind.Arrival, () => this.#release());
  }

  /** Retransmits to a dead receiver. Its host responds with a reset if it is up and reachable. */
  retry(): void {
    if (this.#receiver?.isDead !== true || this.#inFlightBytes === 0) return;
    if (this.to.isOn && !this.#environment.isCut(this.from, this.to)) this.back?.reset();
  }

  /** Sends a TCP reset to the receiver, unless the path is blocked. */
  reset(): void {
    const { world, delayMs, isCut } = this.#environment;
    if (this.#receiver === undefined || isCut(this.from, this.to)) return;
    world.after(this.#receiver, delayMs(this.from, this.to), EventKind.Arrival, () =>
      this.#sink.failWith('ECONNRESET'),
    );
  }

  #isSentFrameWise(chunk: Buffer): boolean {
    if (!this.#environment.isFrameWise) return false;
    if (!this.#hasSeenHello) {
      this.#hasSeenHello = true;
      if (chunk[4] !== FrameType.Hello) return false;
      const hello = decodeHello(chunk, FRAME_HEADER_BYTES, 4 + chunk.readUInt32BE(0));
      if (hello.role !== ConnectionRole.Peer) return false;
      this.#frames = new FrameReader(0xffff_ffff, (type, _flags, _id, buffer, start, end) =>
        this.#sendFrame(type, Buffer.from(buffer.subarray(start - FRAME_HEADER_BYTES, end))),
      );
    }
    return this.#frames !== undefined;
  }

  #sendFrame(type: number, frame: Buffer): void {
    // Messages written before the connection is accepted wait in order behind the handshake.
    if (type < RAFT_TYPE_MIN || type > RAFT_TYPE_MAX || this.#receiver === undefined) {
      this.#send(frame);
      if (type === FrameType.Introduce) this.#introducedMs = this.#lastArrivalMs;
      return;
    }
    const { world, below, lostPermille, duplicatedPermille, delayMs } = this.#environment;
    if (below(1_000) < lostPermille) {
      world.counters.count('message lost');
      return this.#acknowledge(frame.length);
    }
    const travel = (baseDelayMs: number): void => {
      const delay = Math.max(baseDelayMs, this.#introducedMs - world.nowMs);
      const packet = this.#createPacket(frame, world.nowMs + delay);
      world.after(this.#receiver, delay, EventKind.Arrival, () => this.#deliverDatagram(packet));
    };
    travel(delayMs(this.from, this.to));
    if (below(1_000) >= duplicatedPermille) return;
    world.counters.count('message doubled');
    this.#inFlightBytes += frame.length;
    travel(3 * delayMs(this.from, this.to));
  }

  /** Sends in order: the data never arrives before anything sent earlier. */
  #send(payload: Payload): void {
    if (this.#receiver === undefined) {
      this.#held.push(payload);
      return;
    }
    if (this.#receiver.isDead) {
      // The receiver is dead. If its host is up, the kernel responds with a reset.
      if (this.to.isOn && !this.#environment.isCut(this.from, this.to)) this.back?.reset();
      return;
    }
    const { world, delayMs } = this.#environment;
    const atMs = Math.max(this.#lastArrivalMs, world.nowMs + delayMs(this.from, this.to));
    this.#lastArrivalMs = atMs;
    const delay = atMs - world.nowMs;
    if (payload !== undefined) this.#createPacket(payload, atMs);
    world.after(this.#receiver, delay, EventKind.Arrival, () => this.#arrive(payload));
  }

  /**
   * Delivers a frame-wise message. It is dropped at a partition, and never passes the handshake.
   */
  #deliverDatagram(packet: Packet): void {
    const { bytes, extraDelayMs } = packet;
    const { world, isCut } = this.#environment;
    if (extraDelayMs > 0) {
      packet.extraDelayMs = 0;
      world.after(this.#receiver, extraDelayMs, EventKind.Arrival, () =>
        this.#deliverDatagram(packet),
      );
      return;
    }
    this.#acknowledge(bytes.length);
    if (packet.isLost || isCut(this.from, this.to) || this.#sink.destroyed) return;
    if (this.#held.length === 0 && !this.#isFull) this.#sink.push(bytes);
  }

  #createPacket(bytes: Buffer, arrivesMs: number): Packet {
    const packet = { bytes, arrivesMs, isLost: false, extraDelayMs: 0 };
    this.#environment.onPacket(this, packet);
    return packet;
  }

  #arrive(payload: Payload): void {
    const isHeld = this.#held.length > 0 || this.#isFull;
    if (isHeld || this.#environment.isCut(this.from, this.to)) this.#held.push(payload);
    else this.#deliver(payload);
  }

  #deliver(payload: Payload): void {
    const sink = this.#sink;
    if (payload !== undefined) this.#acknowledge(payload.length);
    if (sink.destroyed) return;
    if (payload === undefined) {
      sink.push(null);
      return;
    }
    const { below } = this.#environment;
    const cut = below(4) === 0 ? below(payload.length) : 0;
    if (cut > 0) sink.push(payload.subarray(0, cut));
    if (!sink.destroyed && !sink.push(payload.subarray(cut))) this.#isFull = true;
  }

  /** Delivers as much of the held-back data as possible. */
  #release(): void {
    while (this.#held.length > 0) {
      if (this.#isFull || this.#environment.isCut(this.from, this.to)) return;
      this.#deliver(this.#held.shift());
    }
  }

  /** Subtracts bytes from those in flight, and resumes a waiting writer if there is space. */
  #acknowledge(sizeBytes: number): void {
    this.#inFlightBytes -= sizeBytes;
    const callback = this.#waitingWriter;
    if (callback === undefined || this.#inFlightBytes > this.#environment.sendBufferBytes) return;
    this.#waitingWriter = undefined;
    this.#environment.world.after(this.#sender, 0, EventKind.Arrival, () => callback());
  }
}
