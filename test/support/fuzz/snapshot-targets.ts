/** Fuzz targets for snapshot streams and backup files, with and without corrected checksums. */

import { createHash } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { crc32 } from 'node:zlib';
import { StoreError } from '../../../include/kvstore.ts';
import { KvorumError } from '../../../include/rpc.ts';
import { AssertionError } from '../../../src/base/assert.ts';
import { createRandom, type Random } from '../../../src/base/random.ts';
import {
  SNAPSHOT_HASH_BYTES,
  SNAPSHOT_HEADER_BYTES,
  SnapshotFileWriter,
} from '../../../src/client/operations/snapshot-file.ts';
import { openSnapshot } from '../../../src/commands/backups/snapshot/open-snapshot.ts';
import { CommandError, ExitCode } from '../../../src/commands/line/errors.ts';
import { SnapshotImport } from '../../../src/kvstore/snapshots/import.ts';
import { END_BYTES, END_MARK, PAIR_HEADER_BYTES } from '../../../src/kvstore/snapshots/stream.ts';
import { openStore } from '../../../src/kvstore/store.ts';
import { createMemoryLocation } from '../../../src/sim/disk/memory-base.ts';
import { chunksOf } from '../kvstore/entries.ts';
import { applyRandomCommands } from './random-store.ts';
import type { Target } from './target.ts';
import { useStore } from './use-store.ts';

const SNAPSHOTS = await Promise.all([0, 3, 10, 30].map(snapshotOf));

async function snapshotOf(commandCount: number): Promise<Buffer> {
  const store = await openStore(createMemoryLocation());
  applyRandomCommands(store, createRandom(commandCount), commandCount);
  const chunks = await chunksOf(store);
  await store.close();
  return Buffer.concat(chunks);
}

function draw(random: Random): Buffer {
  return SNAPSHOTS[random.below(SNAPSHOTS.length)]!;
}

async function read(bytes: Buffer): Promise<boolean> {
  const fill = await createMemoryLocation().createIncoming();
  const incoming = new SnapshotImport(fill);
  try {
    const cut = bytes.length === 0 ? 0 : bytes[0]! % bytes.length;
    await incoming.write(Buffer.from(bytes.subarray(0, cut)));
    await incoming.write(Buffer.from(bytes.subarray(cut)));
    await incoming.finish();
    return true;
  } catch (error) {
    if (error instanceof KvorumError || error instanceof StoreError) return false;
    throw error;
  } finally {
    await fill.close();
  }
}

/**
 * Validating single records cannot detect broken references between them, so the sender is trusted
 * for those. A node that follows a broken reference fails one of these assertions.
 */
const CROSS_REFERENCES = ['a revision points only to older revisions'];

/** Installs a snapshot in a store, and then uses the store. */
async function live(bytes: Buffer): Promise<boolean> {
  const store = await openStore(createMemoryLocation());
  try {
    const incoming = await store.importSnapshot();
    await incoming.write(bytes);
    await incoming.finish();
    await store.installSnapshot();
    await useStore(store);
    return true;
  } catch (error) {
    if (error instanceof KvorumError || error instanceof StoreError) return false;
    if (error instanceof AssertionError && isOfCrossReferences(error)) return false;
    throw error;
  }
}

function isOfCrossReferences({ message }: AssertionError): boolean {
  return CROSS_REFERENCES.some((text) => message.includes(text));
}

function drawFile(random: Random): Buffer {
  const writer = new SnapshotFileWriter();
  const head = writer.begin(BigInt(random.below(100)));
  return Buffer.concat([...head, ...writer.chunk(draw(random)), ...writer.end()]);
}

/** Validates a file as `snapshot restore` and `snapshot status` do first. */
async function readFile(bytes: Buffer): Promise<boolean> {
  const directory = await mkdtemp(join(tmpdir(), 'kvorum-fuzz-'));
  const path = join(directory, 'backup');
  try {
    await writeFile(path, bytes);
    await openSnapshot(path);
    return true;
  } catch (error) {
    if (error instanceof CommandError && error.exitCode === ExitCode.BadFile) return false;
    throw error;
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Recomputes the checksums of a backup file and of the stream in it. */
function mendFile(bytes: Buffer): Buffer {
  const writer = new SnapshotFileWriter();
  writer.begin(0n);
  const stream = mend(bytes.subarray(SNAPSHOT_HEADER_BYTES));
  writer.chunk(stream);
  const head = bytes.subarray(0, SNAPSHOT_HEADER_BYTES);
  const rest = Buffer.concat(writer.end());
  const before = Buffer.concat([head, stream, rest.subarray(0, -SNAPSHOT_HASH_BYTES)]);
  return Buffer.concat([before, createHash('sha256').update(before).digest()]);
}

/** Recomputes a stream's trailer from as much of its content as parses as pairs. */
function mend(bytes: Buffer): Buffer {
  let pairCount = 0;
  let offset = 0;
  while (offset + PAIR_HEADER_BYTES <= bytes.length && bytes[offset] !== END_MARK) {
    const keyBytes = bytes.readUInt16BE(offset + 1);
    const valueBytes = bytes.readUInt32BE(offset + 3);
    const next = offset + PAIR_HEADER_BYTES + keyBytes + valueBytes;
    if (next > bytes.length) break;
    offset = next;
    pairCount += 1;
  }
  const pairs = bytes.subarray(0, offset);
  const end = Buffer.alloc(END_BYTES);
  end[0] = END_MARK;
  end.writeBigUInt64BE(BigInt(pairCount), 1);
  end.writeUInt32BE(crc32(pairs), 9);
  return Buffer.concat([pairs, end]);
}

/** All snapshot fuzz targets. */
export const SNAPSHOT_TARGETS: readonly Target[] = [
  { name: 'snapshot', draw, read },
  { name: 'snapshot of right checksum', draw, read: (bytes) => read(mend(bytes)) },
  { name: 'store from a snapshot of right checksum', draw, read: (bytes) => live(mend(bytes)) },
  { name: 'backup file', draw: drawFile, read: readFile },
  { name: 'backup file of right checksums', draw: drawFile, read: (b) => readFile(mendFile(b)) },
];
