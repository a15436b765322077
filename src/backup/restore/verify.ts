/** Checks a timeline: that no file is missing, and that each is intact and can be decoded. */

import { BackupError } from '../../../include/backup.ts';
import { SnapshotSummary } from '../../kvstore/snapshots/summary.ts';
import { findMissing, type Timeline } from '../catalog.ts';
import { decodeBatches } from '../format/changes.ts';
import { readHead } from '../format/head.ts';
import type { BackupFile } from '../format/names.ts';
import { checkFile, type Reader, readFile } from '../format/stored-file.ts';
import { snapshotStreamOf } from './snapshot-stream.ts';

/**
 * Reads all files of a timeline, and returns a description of each problem. Without private keys,
 * only the checksums of encrypted files are checked.
 *
 * @throws BackupError if the target fails or a key is wrong
 */
export async function verifyTimeline(reader: Reader, timeline: Timeline): Promise<string[]> {
  const problems = findMissing(reader.target.url, timeline);
  for (const file of [...timeline.snapshots, ...timeline.changes]) {
    const decode = file.firstIndex === 0 ? decodeSnapshot : decodeChanges;
    try {
      if (file.isEncrypted && reader.identities.length === 0) await checkFile(reader, file);
      else await readFile(reader, file, (content) => decode(content, file));
    } catch (cause) {
      if (!(cause instanceof BackupError) || cause.fileFault === undefined) throw cause;
      if (cause.fileFault === 'missing' && (await hasExpired(reader, timeline, file))) continue;
      problems.push(cause.message);
    }
  }
  return problems;
}

/** Returns whether retention has removed a file since it was listed. */
async function hasExpired({ target }: Reader, { id }: Timeline, file: BackupFile) {
  const head = await readHead(target, id).catch(() => undefined);
  const oldest = head?.snapshots[0]?.split('/').at(-1);
  return (
    oldest !== undefined &&
    file.index <= Number.parseInt(oldest, 10) &&
    !head?.snapshots.includes(file.name)
  );
}

async function decodeSnapshot(content: AsyncIterable<Buffer>, file: BackupFile): Promise<void> {
  const summary = new SnapshotSummary();
  for await (const chunk of snapshotStreamOf(content)) summary.write(chunk);
  const { applied, revision, hash } = summary.finish();
  if (applied.index !== file.index || revision !== file.revision || hash !== file.fingerprint) {
    throw new Error('its content does not match its name');
  }
}

async function decodeChanges(content: AsyncIterable<Buffer>, file: BackupFile): Promise<void> {
  let nextIndex = file.firstIndex;
  for await (const { entries } of decodeBatches(content)) {
    if (entries[0]?.index !== nextIndex) throw new Error(`it lacks log entry ${nextIndex}`);
    nextIndex += entries.length;
  }
  if (nextIndex !== file.index + 1) throw new Error(`it ends at log entry ${nextIndex - 1}`);
}
