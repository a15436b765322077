/**
 * Writes a response's text as UTF-8, in pieces. One long string would be built from many short
 * ones, which all survive until its end, and be copied several times on its way to the socket.
 *
 * Invariants: a piece holds whole characters. All writers of a thread share one buffer, so each
 * must finish before the next begins.
 */

import { writeText } from './text.ts';

/** The most bytes that `reserve` provides. */
export const PIECE_BYTES = 64 * 1024;

/** The most UTF-8 bytes per UTF-16 code unit. */
const UNIT_BYTES_MAX = 3;

const scratch: Buffer = Buffer.allocUnsafeSlow(PIECE_BYTES);

/** The text of one response. */
export class TextWriter {
  /** The offset of the next byte in the buffer that `reserve` returns. */
  offset = 0;
  readonly #pieces: Buffer[] = [];

  /** Appends a string. */
  text(text: string): void {
    const bytesMax = text.length * UNIT_BYTES_MAX;
    if (bytesMax > PIECE_BYTES) {
      this.#endPiece();
      this.#pieces.push(Buffer.from(text));
      return;
    }
    const bytes = this.reserve(bytesMax);
    this.offset += writeText(bytes, this.offset, text);
  }

  /** Returns a buffer with `sizeBytes` free at `offset`. The caller fills it and sets `offset`. */
  reserve(sizeBytes: number): Buffer {
    if (this.offset + sizeBytes > PIECE_BYTES) this.#endPiece();
    return scratch;
  }

  /** Returns a short text as a string, and a long one as its pieces. */
  finish(): string | readonly Buffer[] {
    if (this.#pieces.length === 0) return scratch.toString(undefined, 0, this.offset);
    this.#endPiece();
    return this.#pieces;
  }

  #endPiece(): void {
    if (this.offset > 0) this.#pieces.push(Buffer.from(scratch.subarray(0, this.offset)));
    this.offset = 0;
  }
}
