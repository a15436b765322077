/**
 * A file that pages are appended to: they gather in memory, and are written piece by piece in the
 * order they were made. The disk is kept busy meanwhile, so that little is left to sync at the end.
 */

import type { FileHandle } from 'node:fs/promises';
import { NEW_PAGE_BYTES } from './pages.ts';

/** Bytes that are written at once. */
const PIECE_BYTES = 1024 * 1024;

/** Pieces that the system may have to write while the next are filled. */
const WRITES_MAX = 4;

/** Written bytes after which a sync is begun. */
const SYNC_BYTES = 32 * 1024 * 1024;

/** Takes pages. `bytes` has the memory of those reserved last, from `offset` on. */
export class PageFile {
  bytes: Buffer = Buffer.allocUnsafeSlow(PIECE_BYTES);
  offset = 0;
  /** The number of the next page. */
  nextPage: number;
  readonly #file: FileHandle;
  #usedBytes = 0;
  /** Where the piece that is being filled belongs. */
  #position: number;
  #unsyncedBytes = 0;
  /** Pieces to be filled again. */
  readonly #free: Buffer[] = [];
  readonly #writes: Promise<void>[] = [];
  #syncing: Promise<void> = Promise.resolve();

  /** @param file stays the caller's */
  constructor(file: FileHandle, firstPage: number) {
    this.#file = file;
    this.nextPage = firstPage;
    this.#position = firstPage * NEW_PAGE_BYTES;
  }

  /** Room for pages in a row, to be filled at once. @returns the number of the first */
  reserve(pageCount: number): number {
    const sizeBytes = pageCount * NEW_PAGE_BYTES;
    if (this.#usedBytes + sizeBytes > this.bytes.length) {
      this.#write();
      const free = sizeBytes > PIECE_BYTES ? undefined : this.#free.pop();
      this.bytes = free ?? Buffer.allocUnsafeSlow(Math.max(PIECE_BYTES, sizeBytes));
    }
    this.offset = this.#usedBytes;
    this.#usedBytes += sizeBytes;
    this.nextPage += pageCount;
    return this.nextPage - pageCount;
  }

  /** Resolves when few pieces are waiting for the system. @throws what it says of them */
  async settle(): Promise<void> {
    while (this.#writes.length > WRITES_MAX) await this.#writes.shift();
  }

  /** Writes the rest, and makes all of it durable. */
  async end(): Promise<void> {
    this.#write();
    await Promise.all(this.#writes);
    await this.#syncing;
    await this.#file.datasync();
  }

  /** Resolves when nothing is done with the file any more, however that went. */
  async stop(): Promise<void> {
    await Promise.allSettled([...this.#writes, this.#syncing]);
  }

  #write(): void {
    const writing = this.#writePiece(this.bytes, this.#usedBytes, this.#position);
    this.#position += this.#usedBytes;
    this.#usedBytes = 0;
    // Whoever waits for it is told.
    writing.catch(() => {});
    this.#writes.push(writing);
  }

  async #writePiece(piece: Buffer, sizeBytes: number, position: number): Promise<void> {
    await writeAll(this.#file, piece.subarray(0, sizeBytes), position);
    if (piece.length === PIECE_BYTES) this.#free.push(piece);
    this.#unsyncedBytes += sizeBytes;
    if (this.#unsyncedBytes < SYNC_BYTES) return;
    this.#unsyncedBytes = 0;
    this.#syncing = this.#syncing.then(() => this.#file.datasync());
    this.#syncing.catch(() => {});
  }
}

/** Writes bytes to a place in a file. */
export async function writeAll(file: FileHandle, bytes: Buffer, position: number): Promise<void> {
  for (let offset = 0; offset < bytes.length; ) {
    const rest = bytes.length - offset;
    const { bytesWritten } = await file.write(bytes, offset, rest, position + offset);
    offset += bytesWritten;
  }
}
