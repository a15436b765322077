/**
 * Collects the chunks of a message until it is complete. A chunk takes over 100 bytes besides its
 * contents, and a client may send one per byte, so runs of chunks are joined as they arrive.
 */

/** Chunks that are joined at a time. The largest default message in full frames has fewer. */
const RUN_CHUNKS = 256;

/** The bytes of an incomplete message. */
export class Chunks {
  /** The number of bytes collected. */
  length = 0;
  #chunks: Buffer[] = [];
  #joinedCount = 0;

  /** Appends a chunk, and retains it. */
  push(chunk: Buffer): void {
    const chunks = this.#chunks;
    chunks.push(chunk);
    this.length += chunk.length;
    if (chunks.length - this.#joinedCount < RUN_CHUNKS) return;
    chunks.push(Buffer.concat(chunks.splice(this.#joinedCount)));
    this.#joinedCount += 1;
  }

  /** Removes and returns the bytes, followed by `last`. */
  take(last?: Buffer): Buffer {
    const chunks = this.#chunks;
    if (last !== undefined) chunks.push(last);
    this.clear();
    return chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
  }

  clear(): void {
    this.length = 0;
    this.#chunks = [];
    this.#joinedCount = 0;
  }
}
