/**
 * A circular scratch buffer for encoding records before the map copies them.
 *
 * A reserved piece is valid only until the buffer wraps around to it, so use it immediately. A
 * large piece gets its own allocation. With `keepsLarge`, the next large piece reuses that
 * allocation, because garbage of this size fragments the process's memory.
 *
 * Creating a Buffer takes longer than filling a short one. With `reusesShort`, short pieces take
 * turns in a few fixed slots, whose Buffers are created once.
 */

/** Default size of the buffer. */
const CAPACITY_BYTES = 64 * 1024;

/** Pieces larger than this fraction of the buffer get their own allocation. */
const PIECE_PART_MAX = 1 / 4;

/** With `reusesShort`, this many short pieces are valid at a time. A write needs two. */
export const SHORT_SLOTS = 4;

/** A piece is short if it has fewer bytes than this. */
const SLOT_BYTES = 128;

/** Options of an Arena. */
export type ArenaOptions = {
  readonly capacityBytes?: number;
  /** Whether large pieces reuse one allocation. Default: false. */
  readonly keepsLarge?: boolean;
  /** Whether only the last SHORT_SLOTS short pieces stay valid. Default: false. */
  readonly reusesShort?: boolean;
};

/** Allocates pieces of a circular buffer. The last piece is at `offset` in `bytes` and `view`. */
export class Arena {
  /** The memory of the last piece reserved. */
  bytes: Buffer;
  /** The same memory, to write numbers big-endian. */
  view: DataView;
  /** Where the last piece starts. */
  offset = 0;
  #sizeBytes = 0;
  readonly #buffer: Buffer;
  readonly #bufferView: DataView;
  readonly #pieceBytesMax: number;
  #usedBytes: number;
  readonly #keepsLarge: boolean;
  #large: Buffer = Buffer.alloc(0);
  /** The Buffers of short pieces, by their end offset. Their slots begin the buffer. */
  readonly #short: readonly Buffer[];
  #slot = 0;

  constructor(options: ArenaOptions = {}) {
    const { capacityBytes = CAPACITY_BYTES, keepsLarge = false, reusesShort = false } = options;
    const slotsBytes = reusesShort ? SHORT_SLOTS * SLOT_BYTES : 0;
    this.#keepsLarge = keepsLarge;
    this.#buffer = Buffer.allocUnsafeSlow(slotsBytes + capacityBytes);
    this.#short = Array.from({ length: slotsBytes }, (_, end) =>
      this.#buffer.subarray(end - (end % SLOT_BYTES), end),
    );
    this.#usedBytes = slotsBytes;
    this.#bufferView = viewOf(this.#buffer);
    this.#pieceBytesMax = capacityBytes * PIECE_PART_MAX;
    this.bytes = this.#buffer;
    this.view = this.#bufferView;
  }

  /** Reserves a piece, to be filled through `bytes` and `view`. Its contents are undefined. */
  reserve(sizeBytes: number): number {
    this.#sizeBytes = sizeBytes;
    if (sizeBytes > this.#pieceBytesMax) {
      const isReusable = this.#keepsLarge && this.#large.length >= sizeBytes;
      this.bytes = isReusable ? this.#large : Buffer.allocUnsafeSlow(sizeBytes);
      if (this.#keepsLarge) this.#large = this.bytes;
      this.view = viewOf(this.bytes);
      this.offset = 0;
      return 0;
    }
    this.bytes = this.#buffer;
    this.view = this.#bufferView;
    if (this.#isShort) {
      this.#slot = (this.#slot + 1) % SHORT_SLOTS;
      this.offset = this.#slot * SLOT_BYTES;
      return this.offset;
    }
    if (this.#usedBytes + sizeBytes > this.#buffer.length) this.#usedBytes = this.#short.length;
    this.offset = this.#usedBytes;
    this.#usedBytes += sizeBytes;
    return this.offset;
  }

  /** Returns the last piece reserved. */
  piece(): Buffer {
    const end = this.offset + this.#sizeBytes;
    return this.#isShort ? this.#short[end]! : this.bytes.subarray(this.offset, end);
  }

  get #isShort(): boolean {
    return this.#short.length > 0 && this.#sizeBytes < SLOT_BYTES && this.bytes === this.#buffer;
  }
}

function viewOf(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
