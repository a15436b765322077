/** Assembles a header block from a HEADERS frame and its CONTINUATION frames. */

import { assert } from '../../base/assert.ts';
import {
  ConnectionError,
  H2Error,
  HEADER_BLOCK_BYTES_MAX,
  HEADER_BLOCK_FRAMES_MAX,
} from './frames.ts';

/** A complete header block. */
export type CompleteBlock = {
  readonly streamId: number;
  readonly isEndStream: boolean;
  readonly bytes: Buffer;
};

/** The header block being received. A connection has at most one at a time. */
export class HeaderBlock {
  #parts: Buffer[] = [];
  #partBytes = 0;
  #streamId = 0;
  #isEndStream = false;

  /** Whether a block has started and is incomplete. */
  get isOpen(): boolean {
    return this.#parts.length > 0;
  }

  /** Starts a block with the payload of a HEADERS frame. */
  begin(streamId: number, bytes: Buffer, isEndStream: boolean): void {
    assert(!this.isOpen, 'the previous header block has been consumed', streamId);
    this.#streamId = streamId;
    this.#isEndStream = isEndStream;
    this.#partBytes = 0;
    this.#add(bytes);
  }

  /** Appends the payload of a CONTINUATION frame. @throws ConnectionError */
  append(streamId: number, bytes: Buffer): void {
    if (!this.isOpen || streamId !== this.#streamId) {
      throw new ConnectionError(H2Error.Protocol, 'CONTINUATION without a matching HEADERS frame');
    }
    this.#add(bytes);
  }

  /** Returns the complete block and resets for the next. */
  take(): CompleteBlock {
    const bytes = this.#parts.length === 1 ? this.#parts[0]! : Buffer.concat(this.#parts);
    this.#parts = [];
    return { streamId: this.#streamId, isEndStream: this.#isEndStream, bytes };
  }

  #add(bytes: Buffer): void {
    this.#parts.push(bytes);
    this.#partBytes += bytes.length;
    const isLong = this.#partBytes > HEADER_BLOCK_BYTES_MAX;
    if (!isLong && this.#parts.length <= HEADER_BLOCK_FRAMES_MAX) return;
    throw new ConnectionError(H2Error.EnhanceYourCalm, 'the headers are too long');
  }
}
