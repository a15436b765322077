/**
 * Takes a snapshot into a temporary file on the member's disk, compressed and encrypted.
 *
 * The store reuses no pages while a snapshot is open. With a direct upload, a slow target would
 * therefore make the store's file grow.
 */

import * as fs from 'node:fs';
import { BackupError, type BackupSource, type SourceCluster } from '../../../include/backup.ts';
import type { Clock } from '../../base/clock.ts';
import { openUnnamed } from '../../base/unnamed-file.ts';
import { SnapshotFileWriter } from '../../client/operations/snapshot-file.ts';
import { SnapshotSummary } from '../../kvstore/snapshots/summary.ts';
import { keyIdOf, type LinkedFile } from '../format/links.ts';
import { nameFile } from '../format/names.ts';
import { encodeFile } from '../format/stored-file.ts';
import { type Body, reasonOf } from '../target/target.ts';

/** Free space that the file leaves to the node, or a quarter of a smaller disk. */
const FREE_BYTES_MIN = 256 * 1024 * 1024;

/** A snapshot that waits for its upload. */
export type SpooledSnapshot = {
  readonly file: LinkedFile;
  readonly body: Body;
  /** Frees the disk space. */
  readonly close: () => void;
};

/** What taking a snapshot needs. */
export type SpoolOptions = {
  readonly source: BackupSource;
  readonly cluster: SourceCluster;
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly dataDir: string;
  readonly timeline: string;
  readonly recipients: readonly string[];
};

/** Takes a snapshot and validates each of its records. @throws BackupError */
export async function spoolSnapshot(options: SpoolOptions): Promise<SpooledSnapshot> {
  const { source, cluster, clock, dataDir } = options;
  const summary = new SnapshotSummary();
  let timeMs = 0;
  async function* content(): AsyncIterable<Uint8Array> {
    const format = new SnapshotFileWriter();
    yield* format.begin(cluster.clusterId);
    for (let bytes = await source.readSnapshot(); bytes; bytes = await source.readSnapshot()) {
      timeMs ||= clock.wallMs();
      checkFreeSpace(dataDir);
      const chunk = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length);
      summary.write(chunk);
      yield* format.chunk(chunk);
    }
    yield Buffer.concat(format.end());
  }

  let spool: number | undefined;
  try {
    const file = openUnnamed(dataDir);
    spool = file;
    await source.openSnapshot();
    const write = (piece: Uint8Array): void => fs.writeFileSync(file, piece);
    const stored = await encodeFile(content(), options.recipients, write);
    const { applied, revision, hash: fingerprint } = summary.finish();
    const position = { index: applied.index, firstIndex: 0, isStart: false, revision, timeMs };
    const body = bodyOfFile(file);
    const facts = { ...stored, ...position, fingerprint };
    const keyId = keyIdOf(options.recipients);
    const link = { term: cluster.term, keyId, originIndex: 0, before: 0, after: 0 };
    return {
      file: { ...nameFile(options.timeline, facts, body.sizeBytes), link },
      body,
      close: () => fs.closeSync(file),
    };
  } catch (cause) {
    if (spool !== undefined) fs.closeSync(spool);
    throw new BackupError(`cannot take a snapshot in ${dataDir}: ${reasonOf(cause)}`);
  } finally {
    await source.closeSnapshot();
  }
}

function checkFreeSpace(directory: string): void {
  const { bavail, blocks, bsize } = fs.statfsSync(directory);
  if (bavail * bsize >= Math.min(FREE_BYTES_MIN, (blocks * bsize) / 4)) return;
  throw new Error('the disk is low on space; it needs room for one compressed snapshot');
}

function bodyOfFile(file: number): Body {
  const sizeBytes = fs.fstatSync(file).size;
  return {
    sizeBytes,
    read: (offset, lengthBytes) => {
      const bytes = Buffer.allocUnsafe(Math.min(lengthBytes, sizeBytes - offset));
      return bytes.subarray(0, fs.readSync(file, bytes, 0, bytes.length, offset));
    },
  };
}
