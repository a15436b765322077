/**
 * Spools the pairs with long keys to a temporary file during a bulk load. Only the map knows how to
 * store long keys (map/long-keys.ts), so they are written after it has been opened.
 *
 *   pair   table u8 | key length u32 | value length u32 | key | value
 */

import { closeSync, readSync, writeFileSync } from 'node:fs';
import { type ByteMap, FLUSH_BYTES, type Table } from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { openUnnamed } from '../../base/unnamed-file.ts';

const HEAD_BYTES = 9;

/** A temporary file of pairs with long keys. */
export class LongKeySpool {
  readonly #directory: string;
  /** Created for the first pair, because few stores have long keys. */
  #file: number | undefined;
  #sizeBytes = 0;

  /** @param directory on whose disk the file is kept */
  constructor(directory: string) {
    this.#directory = directory;
  }

  /** Appends a pair. Both buffers are borrowed. @returns true, because any order is accepted */
  add(table: Table, key: Buffer, value: Buffer): true {
    this.#file ??= openUnnamed(this.#directory);
    const head = Buffer.alloc(HEAD_BYTES);
    head.writeUInt8(table);
    head.writeUInt32LE(key.length, 1);
    head.writeUInt32LE(value.length, 5);
    const pair = Buffer.concat([head, key, value]);
    writeFileSync(this.#file, pair);
    this.#sizeBytes += pair.length;
    return true;
  }

  /** Writes all spooled pairs to a map and flushes it. @returns the map */
  async write(map: ByteMap): Promise<ByteMap> {
    for (let offset = 0; offset < this.#sizeBytes;) {
      const head = this.#read(offset, HEAD_BYTES);
      const keyBytes = head.readUInt32LE(1);
      const pair = this.#read(offset + HEAD_BYTES, keyBytes + head.readUInt32LE(5));
      map.put(head[0] as Table, pair.subarray(0, keyBytes), pair.subarray(keyBytes));
      if (map.unflushedBytes() >= FLUSH_BYTES) await map.flush();
      offset += HEAD_BYTES + pair.length;
    }
    await map.flush();
    this.close();
    return map;
  }

  /** Frees the file. */
  close(): void {
    if (this.#file === undefined) return;
    closeSync(this.#file);
    this.#file = undefined;
  }

  #read(offset: number, sizeBytes: number): Buffer {
    const bytes = Buffer.allocUnsafe(sizeBytes);
    for (let end = 0; end < sizeBytes;) {
      const readBytes = readSync(this.#file!, bytes, end, sizeBytes - end, offset + end);
      assert(readBytes > 0, 'the spool file contains every byte written to it', offset, sizeBytes);
      end += readBytes;
    }
    return bytes;
  }
}
