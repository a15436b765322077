/**
 * A circular scratch buffer for encoding records before the map copies them.
 *
 * A reserved piece is valid only until the buffer wraps around to it, so use it immediately. A
 * large piece gets its own allocation. With `keepsLarge`, the next large piece reuses that
 * allocation, because garbage of this size fragments the process's memory.
 */

/** Default size of the buffer. */
const CAPACITY_BYTES = 64 * 1024;

/** Pieces larger than this fraction of the buffer get their own allocation. */
const PIECE_PART_MAX = 1 / 4;

/** Options of an Arena. */
export type ArenaOptions = {
  readonly capacityBytes?: number;
  /** Whether large pieces reuse one allocation. Default: false. */
  readonly keepsLarge?: boolean;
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
  #usedBytes = 0;
  readonly #keepsLarge: boolean;
  #large: Buffer = Buffer.alloc(0);

  constructor({ capacityBytes = CAPACITY_BYTES, keepsLarge = false }: ArenaOptions = {}) {
    this.#keepsLarge = keepsLarge;
    this.#buffer = Buffer.allocUnsafeSlow(capacityBytes);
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
    if (this.#usedBytes + sizeBytes > this.#buffer.length) this.#usedBytes = 0;
    this.bytes = this.#buffer;
    this.view = this.#bufferView;
    this.offset = this.#usedBytes;
    this.#usedBytes += sizeBytes;
    return this.offset;
  }

  /** Returns the last piece reserved. */
  piece(): Buffer {
    return this.bytes.subarray(this.offset, this.offset + this.#sizeBytes);
  }
}

function viewOf(bytes: Buffer): DataView {
  return new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
