/**
 * Reads a socket at less cost than by `data`: for each read Node makes a buffer of 64 KiB, shrinks
 * it to what came, and takes it through its streams. Here all sockets of a thread read into one
 * buffer, and who listens gets a copy of what came, which is his.
 *
 * Node has an option for that, `onread`, but takes it for sockets alone that it connects itself.
 * For the others it is set where Node keeps it, which is looked up once, by its value. A Node that
 * keeps it elsewhere costs speed and nothing else: then sockets are read by `data`, and
 * `test/rpc/connections/read-socket.test.ts` says so.
 *
 * Invariants: chunks come in order, in turns of the event loop of their own; a paused socket stops
 * to read at once. `end`, `error`, `close` and timeouts are as ever.
 */

import { Socket, type SocketConstructorOpts } from 'node:net';
import type { Duplex } from 'node:stream';

/** Takes the next bytes, which are its own. */
export type TakeChunk = (chunk: Buffer) => void;

/** What Node asks the kernel for at a time as well. */
const READ_BYTES = 64 * 1024;

/** From so many bytes on a copy costs more than another buffer. */
const GIVEN_BYTES_MIN = 32 * 1024;

/** What came last, until it was copied. */
const shared: Buffer = Buffer.allocUnsafeSlow(READ_BYTES);

/** Where a socket keeps its buffer, whom it tells, and whom it asks for the next buffer. */
type Places = { readonly buffer: symbol; readonly callback: symbol; readonly next: symbol };

const places = findPlaces();

/** Whether sockets are read at less cost with this Node. */
export const isDirect: boolean = places !== undefined;

/**
 * Takes what a stream reads from now on, in place of `data`; beside it where somebody listens.
 *
 * @returns what ends that: from then on `data` has it
 */
export function readSocket(stream: Duplex, take: TakeChunk): () => void {
  const isUnread = stream.readableLength === 0 && stream.listenerCount('data') === 0;
  if (places !== undefined && stream instanceof Socket && isUnread) {
    if (setBuffer(stream, places.buffer)) {
      const reading = new Reading(take);
      Reflect.set(stream, places.callback, reading.onRead);
      Reflect.set(stream, places.next, reading.nextBuffer);
      if (stream.readableFlowing !== false) stream.resume();
      return () => {
        reading.take = (chunk) => stream.push(chunk);
      };
    }
  }
  stream.on('data', take);
  return () => stream.off('data', take);
}

/** How one socket is read. What fills its buffer is the start of more: it gets one of its own. */
class Reading {
  /** Returns false when it wants no more for now. */
  take: (chunk: Buffer) => unknown;
  /** Undefined when it stays the same. */
  #next: Buffer | undefined = shared;

  constructor(take: TakeChunk) {
    this.take = take;
  }

  readonly nextBuffer = (): Buffer | undefined => this.#next;

  readonly onRead = (count: number, buffer: Buffer): boolean => {
    const isGiven = buffer !== shared && count >= GIVEN_BYTES_MIN;
    if (isGiven || count === READ_BYTES) this.#next = Buffer.allocUnsafeSlow(READ_BYTES);
    else this.#next = buffer === shared ? undefined : shared;
    return this.take(isGiven ? buffer.subarray(0, count) : copyOf(buffer, count)) !== false;
  };
}

function findPlaces(): Places | undefined {
  const onRead = (): boolean => true;
  const next = (): Buffer => shared;
  const find = (value: Buffer | (() => Buffer), sought: unknown): symbol | undefined => {
    const probe = new Socket({
      onread: { buffer: value, callback: onRead },
    } as SocketConstructorOpts);
    const symbols = Object.getOwnPropertySymbols(probe);
    return symbols.find((each) => Reflect.get(probe, each) === sought);
  };
  const [buffer, callback, asked] = [find(shared, shared), find(shared, onRead), find(next, next)];
  if (buffer === undefined || callback === undefined || asked === undefined) return undefined;
  return { buffer, callback, next: asked };
}

/** Has a socket read into the shared buffer. Returns whether it can. */
function setBuffer(socket: Socket, place: symbol): boolean {
  const handle: unknown = Reflect.get(socket, '_handle');
  // A socket without one looks for its buffer when it gets it.
  if (handle !== null) {
    if (!canUseBuffer(handle)) return false;
    handle.useUserBuffer(shared);
  }
  Reflect.set(socket, place, shared);
  return true;
}

function canUseBuffer(
  handle: unknown,
): handle is { readonly useUserBuffer: (buffer: Buffer) => void } {
  return typeof handle === 'object' && handle !== null && 'useUserBuffer' in handle;
}

function copyOf(buffer: Buffer, count: number): Buffer {
  const chunk = Buffer.allocUnsafe(count);
  buffer.copy(chunk, 0, 0, count);
  return chunk;
}
