/**
 * The content of a changes file: committed log entries, in batches that each have a time.
 *
 *   file    magic 'kvorumCH' | version u32 | batch | batch | ...
 *   batch   entries' bytes u32 | first index u64 | time u64 | revision u64 | entry | entry | ...
 *   entry   type u8 | term u64 | data bytes u32 | data
 */

import type { ChangeBatch, EntryBatch } from '../../../include/backup.ts';
import type { Entry, EntryType } from '../../../include/raft.ts';
import { crc32 } from '../../base/crc32.ts';
import { readCounter, writeCounter } from '../../kvstore/records/key.ts';

const MAGIC = 'kvorumCH';
const VERSION = 1;
const BATCH_HEADER_BYTES = 28;
const ENTRY_HEADER_BYTES = 13;

/** Above any batch that a node produces: a few MiB, and one entry of the largest size. */
const BATCH_BYTES_MAX = 64 * 1024 * 1024;

/** The first bytes of a changes file. */
export const CHANGES_HEADER: Buffer = Buffer.from([...Buffer.from(MAGIC), 0, 0, 0, VERSION]);

/** Returns a number that differs between entries of different histories at the same index. */
export function fingerprintOf({ term, data }: Entry): number {
  return crc32(data, crc32(Buffer.from(String(term))));
}

/** Continues a running CRC-32 over the stored form of entries. */
export function digestOfEntries(entries: readonly Entry[], digest: number): number {
  if (entries.length === 0) return digest;
  return digestOfBatch(encodeBatch({ entries, timeMs: 0, revision: 0 }), digest);
}

/** Like `digestOfEntries`, for all entries of an encoded batch. */
export function digestOfBatch({ bytes }: ChangeBatch, digest: number): number {
  return crc32(bytes.subarray(BATCH_HEADER_BYTES), digest);
}

/** Encodes consecutive entries, at least one. The batch's bytes have their own ArrayBuffer. */
export function encodeBatch({ entries, timeMs, revision }: EntryBatch): ChangeBatch {
  let sizeBytes = 0;
  for (const { data } of entries) sizeBytes += ENTRY_HEADER_BYTES + data.length;
  const bytes = Buffer.allocUnsafeSlow(BATCH_HEADER_BYTES + sizeBytes);
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const firstIndex = entries[0]!.index;
  view.setUint32(0, sizeBytes);
  writeCounter(view, 4, firstIndex);
  writeCounter(view, 12, timeMs);
  writeCounter(view, 20, revision);
  let offset = BATCH_HEADER_BYTES;
  for (const { type, term, data } of entries) {
    view.setUint8(offset, type);
    writeCounter(view, offset + 1, term);
    view.setUint32(offset + 9, data.length);
    bytes.set(data, offset + ENTRY_HEADER_BYTES);
    offset += ENTRY_HEADER_BYTES + data.length;
  }
  const last = entries.at(-1)!;
  const fingerprint = fingerprintOf(last);
  return { firstIndex, lastIndex: last.index, timeMs, revision, fingerprint, bytes };
}

/** Decodes the content of a changes file. @throws Error with the reason if it is malformed */
export async function* decodeBatches(content: AsyncIterable<Buffer>): AsyncIterable<EntryBatch> {
  let pieces: Buffer[] = [];
  let heldBytes = 0;
  let neededBytes = CHANGES_HEADER.length;
  let hasHeader = false;
  for await (const piece of content) {
    pieces.push(piece);
    heldBytes += piece.length;
    if (heldBytes < neededBytes) continue;
    let rest = Buffer.concat(pieces);
    if (!hasHeader) {
      checkHeader(rest);
      rest = rest.subarray(CHANGES_HEADER.length);
      hasHeader = true;
    }
    for (neededBytes = sizeOf(rest); neededBytes <= rest.length; neededBytes = sizeOf(rest)) {
      yield decodeBatch(rest.subarray(0, neededBytes));
      rest = rest.subarray(neededBytes);
    }
    pieces = [rest];
    heldBytes = rest.length;
  }
  if (heldBytes > 0 || !hasHeader) throw new Error('it ends within a batch');
}

/** Returns the error message for a backup of a newer release. */
export function newerFormat(what: string, version: unknown): string {
  return `${what} has format version ${version}: use the release that wrote it`;
}

function checkHeader(bytes: Buffer): void {
  if (bytes.toString('latin1', 0, MAGIC.length) !== MAGIC) throw new Error('it holds no changes');
  const version = bytes.readUInt32BE(MAGIC.length);
  if (version !== VERSION) throw new Error(newerFormat('it', version));
}

/** Returns the size of the batch that starts the bytes, or of its header if that is incomplete. */
function sizeOf(bytes: Buffer): number {
  if (bytes.length < BATCH_HEADER_BYTES) return BATCH_HEADER_BYTES;
  const sizeBytes = bytes.readUInt32BE(0);
  if (sizeBytes > BATCH_BYTES_MAX) throw new Error(`it has a batch of ${sizeBytes} bytes`);
  return BATCH_HEADER_BYTES + sizeBytes;
}

/** Decodes one batch. Its entries are views of the bytes. @throws Error if it is malformed */
export function decodeBatch(bytes: Buffer): EntryBatch {
  const firstIndex = readCounter(bytes, 4);
  const entries: Entry[] = [];
  for (let offset = BATCH_HEADER_BYTES; offset < bytes.length;) {
    const start = offset + ENTRY_HEADER_BYTES;
    const end = start > bytes.length ? start : start + bytes.readUInt32BE(offset + 9);
    if (end > bytes.length) throw new Error('an entry exceeds its batch');
    entries.push({
      index: firstIndex + entries.length,
      term: readCounter(bytes, offset + 1),
      type: bytes[offset] as EntryType,
      data: bytes.subarray(start, end),
    });
    offset = end;
  }
  return { entries, timeMs: readCounter(bytes, 12), revision: readCounter(bytes, 20) };
}
