/**
 * An in-process connection: a pair of streams that behave like the two ends of a socket. The ends
 * may be in different threads, which is how a gateway talks to its node.
 *
 * Each direction is a ring buffer in shared memory. After writing, an end increments the other's
 * DOORBELL word. That wakes the reader's event loop once, however many writes came before,
 * and the reader takes all available bytes. An event-loop iteration thus costs one wake-up and one
 * copy in each direction, and no system call for the data.
 *
 *   first end's control words | second end's | ring from first to second | ring back
 *
 * Invariants: each end modifies only its own control words, except for the other's doorbell. Bytes
 * are in the ring before WRITTEN counts them, and are copied out before READ does. Both counters
 * wrap modulo 2^32.
 *
 * Limit: one ring's size in flight per direction; beyond that, the writer waits for the reader.
 */

import { Duplex } from 'node:stream';

/** The memory that the ends of a connection share. */
export type PairMemory = SharedArrayBuffer;

/** Identifies an end of a pair. The creator of the memory has the first. */
export const End = { First: 0, Second: 1 } as const;
/** One of the values of End. */
export type End = (typeof End)[keyof typeof End];

/** The ring size per direction: enough that a reply of several megabytes costs few wake-ups. */
const RING_BYTES = 1024 * 1024;

/** The ring size for a relayed client. There may be thousands, each with a ring per direction. */
export const RELAY_RING_BYTES = 32 * 1024;

/** Control words per end, so that the two ends' words are a cache line apart. */
const WORDS = 16;
const DOORBELL = 0;
const WRITTEN = 1;
const READ = 2;
/** This end is waiting for free space in its outgoing ring. */
const IS_FULL = 3;
/** This end has finished writing. */
const HAS_ENDED = 4;
/** This end was destroyed. */
const IS_DESTROYED = 5;

const HEAD_BYTES = 2 * WORDS * Int32Array.BYTES_PER_ELEMENT;

type Callback = (error?: Error | null) => void;

/**
 * Creates the shared memory of a connection. Each end must then be opened once.
 *
 * @param ringBytes a power of two
 */
export function createPairMemory(ringBytes: number = RING_BYTES): PairMemory {
  return new SharedArrayBuffer(HEAD_BYTES + 2 * ringBytes);
}

/** Opens one end of a connection, in any thread. */
export function openEnd(memory: PairMemory, end: End): Duplex {
  return new MemoryEnd(memory, end);
}

/** Tracks one thread's connections, so that they can be closed if the thread exits abruptly. */
export class ThreadConnections {
  readonly #end: End;
  readonly #open: Set<PairMemory> = new Set();
  /** Closed connections are dropped at this count, which keeps `add` constant in amortized time. */
  #sweepCount = 0;

  /** @param end the end that the thread holds */
  constructor(end: End) {
    this.#end = end;
  }

  /** Records a connection whose end the thread has opened or will open. */
  add(memory: PairMemory): void {
    if (this.#open.size >= this.#sweepCount) {
      for (const each of this.#open) if (isDestroyed(each, this.#end)) this.#open.delete(each);
      this.#sweepCount = 2 * this.#open.size;
    }
    this.#open.add(memory);
  }

  /** Marks the thread's end of every connection as closed. Call it when the thread has exited. */
  hangUp(): void {
    for (const memory of this.#open) {
      const words = wordsOf(memory);
      Atomics.store(words, this.#end * WORDS + IS_DESTROYED, 1);
      ringDoorbell(words, (1 - this.#end) * WORDS);
    }
    this.#open.clear();
  }
}

function isDestroyed(memory: PairMemory, end: End): boolean {
  return Atomics.load(wordsOf(memory), end * WORDS + IS_DESTROYED) === 1;
}

function wordsOf(memory: PairMemory): Int32Array {
  return new Int32Array(memory, 0, 2 * WORDS);
}

/** Creates both ends of a connection in this thread. */
export function createMemoryPair(): readonly [Duplex, Duplex] {
  const memory = createPairMemory();
  return [openEnd(memory, End.First), openEnd(memory, End.Second)];
}

/**
 * Makes an end read into the buffers that `nextChunk` returns, each of at most `bytesMax`. Has no
 * effect on other streams.
 */
export function supplyChunks(stream: Duplex, nextChunk: (bytesMax: number) => Buffer): void {
  if (stream instanceof MemoryEnd) stream.nextChunk = nextChunk;
}

function ringDoorbell(words: Int32Array, of: number): void {
  Atomics.add(words, of + DOORBELL, 1);
  Atomics.notify(words, of + DOORBELL);
}

class MemoryEnd extends Duplex {
  nextChunk: ((bytesMax: number) => Buffer) | undefined = undefined;
  readonly #words: Int32Array;
  /** The offsets of this end's control words and of the other end's. */
  readonly #own: number;
  readonly #other: number;
  readonly #ringBytes: number;
  readonly #incoming: Buffer;
  readonly #outgoing: Buffer;
  #readBytes = 0;
  #writtenBytes = 0;
  /** The stream's consumer wants more data. */
  #isWanted = false;
  /** The chunks waiting to be written, in order, and the callback for their completion. */
  #waiting: Buffer[] = [];
  #onWritten: Callback | undefined = undefined;

  constructor(memory: PairMemory, end: End) {
    super({ allowHalfOpen: false, emitClose: true });
    this.#words = wordsOf(memory);
    this.#own = end * WORDS;
    this.#other = (1 - end) * WORDS;
    this.#ringBytes = (memory.byteLength - HEAD_BYTES) / 2;
    this.#outgoing = Buffer.from(memory, HEAD_BYTES + end * this.#ringBytes, this.#ringBytes);
    this.#incoming = Buffer.from(memory, HEAD_BYTES + (1 - end) * this.#ringBytes, this.#ringBytes);
    this.#listen();
  }

  override _read(): void {
    this.#isWanted = true;
    // The stream buffers what is pushed from within `_read`, so the consumer would lag behind.
    if (this.nextChunk === undefined) this.#readRing();
    else void Promise.resolve().then(this.#readIfWanted);
  }

  readonly #readIfWanted = (): void => {
    if (this.#isWanted && !this.destroyed) this.#readRing();
  };

  override _write(chunk: Buffer, _encoding: BufferEncoding, callback: Callback): void {
    this.#waiting.push(chunk);
    this.#onWritten = callback;
    this.#writeRing();
  }

  override _writev(chunks: readonly { readonly chunk: Buffer }[], callback: Callback): void {
    for (const { chunk } of chunks) this.#waiting.push(chunk);
    this.#onWritten = callback;
    this.#writeRing();
  }

  override _final(callback: Callback): void {
    this.#setFlag(HAS_ENDED);
    callback();
  }

  override _destroy(error: Error | null, callback: Callback): void {
    this.#setFlag(IS_DESTROYED);
    ringDoorbell(this.#words, this.#own); // Wake this end's listener, or it would wait forever.
    callback(error);
  }

  /** Processes pending reads and writes, then waits for the doorbell. */
  readonly #listen = (): void => {
    if (this.destroyed) return;
    const rung = Atomics.load(this.#words, this.#own + DOORBELL);
    this.#readIfWanted();
    if (this.#onWritten !== undefined) this.#writeRing();
    const waiting = Atomics.waitAsync(this.#words, this.#own + DOORBELL, rung);
    if (waiting.async) void waiting.value.then(this.#listen);
    else setImmediate(this.#listen); // Already signalled; yield to other work first.
  };

  #setFlag(word: number): void {
    Atomics.store(this.#words, this.#own + word, 1);
    ringDoorbell(this.#words, this.#other);
  }

  #otherHasFlag(word: number): boolean {
    return Atomics.load(this.#words, this.#other + word) === 1;
  }

  /** Pushes the bytes that have arrived to the stream's consumer. */
  #readRing(): void {
    // Read before WRITTEN.
    const hasEnded = this.#otherHasFlag(HAS_ENDED) || this.#otherHasFlag(IS_DESTROYED);
    const count = (Atomics.load(this.#words, this.#other + WRITTEN) - this.#readBytes) | 0;
    if (count === 0 && !hasEnded) return;
    this.#isWanted = false;
    if (count === 0) {
      this.push(null);
      return;
    }
    // The consumer chooses the buffer only if it has received all earlier chunks.
    const chosen = this.readableLength === 0 ? this.nextChunk?.(count) : undefined;
    const bytes = chosen ?? Buffer.allocUnsafe(count);
    const at = this.#readBytes & (this.#ringBytes - 1);
    const copied = this.#incoming.copy(bytes, 0, at);
    if (copied < bytes.length) this.#incoming.copy(bytes, copied);
    this.#readBytes = (this.#readBytes + bytes.length) | 0;
    Atomics.store(this.#words, this.#own + READ, this.#readBytes);
    if (this.#otherHasFlag(IS_FULL)) ringDoorbell(this.#words, this.#other);
    this.push(bytes); // Calls `_read` when the consumer wants more.
  }

  /** Writes as much of the waiting data as fits in the ring. */
  #writeRing(): void {
    if (this.#otherHasFlag(IS_DESTROYED)) return this.#settle(new Error('the other end is closed'));
    const before = this.#writtenBytes;
    let freeBytes = this.#freeBytes();
    for (let chunk = this.#waiting[0]; chunk !== undefined; chunk = this.#waiting[0]) {
      if (freeBytes === 0) {
        // Set the flag before the last check, so a reader that frees space later signals us.
        Atomics.store(this.#words, this.#own + IS_FULL, 1);
        freeBytes = this.#freeBytes();
        if (freeBytes === 0) break;
      }
      const count = Math.min(chunk.length, freeBytes);
      this.#put(chunk, count);
      freeBytes -= count;
      if (count === chunk.length) this.#waiting.shift();
      else this.#waiting[0] = chunk.subarray(count);
    }
    if (this.#writtenBytes !== before) {
      Atomics.store(this.#words, this.#own + WRITTEN, this.#writtenBytes);
      ringDoorbell(this.#words, this.#other);
    }
    if (this.#waiting.length === 0) this.#settle(null);
  }

  /** Returns the free space in the outgoing ring, in bytes. */
  #freeBytes(): number {
    const read = Atomics.load(this.#words, this.#other + READ);
    return this.#ringBytes - ((this.#writtenBytes - read) | 0);
  }

  /**
   * Copies the first `count` bytes of a chunk into the ring. It uses `fill`, because `copy` into
   * shared memory goes byte by byte when the alignments differ, which is nine times slower.
   */
  #put(chunk: Buffer, count: number): void {
    if (count === 0) return;
    const at = this.#writtenBytes & (this.#ringBytes - 1);
    const end = Math.min(at + count, this.#ringBytes);
    this.#outgoing.fill(chunk, at, end);
    const left = at + count - end;
    if (left > 0) this.#outgoing.fill(chunk.subarray(count - left), 0, left);
    this.#writtenBytes = (this.#writtenBytes + count) | 0;
  }

  /** Completes the pending write by calling its callback. */
  #settle(error: Error | null): void {
    const callback = this.#onWritten;
    this.#onWritten = undefined;
    this.#waiting.length = 0;
    Atomics.store(this.#words, this.#own + IS_FULL, 0);
    callback?.(error);
  }
}
