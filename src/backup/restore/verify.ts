/** Checks a timeline: that no file is missing, and that each is intact and can be decoded. */

import { BackupError } from '../../../include/backup.ts';
import { SnapshotSummary } from '../../kvstore/snapshots/summary.ts';
import { findContradictions, findMissing, type Timeline } from '../catalog.ts';
import { readHead } from '../format/head.ts';
import { type BackupFile, indexOf } from '../format/names.ts';
import { checkFile, type Reader, readerOfAll, readFile } from '../format/stored-file.ts';
import { readChanges } from './read-changes.ts';
import { snapshotStreamOf } from './snapshot-stream.ts';

/**
 * Reads all files of a timeline, and returns a description of each problem. Without private keys,
 * only the checksums of encrypted files are checked.
 *
 * @throws BackupError if the target fails or a key is wrong
 */
export async function verifyTimeline(reader: Reader, timeline: Timeline): Promise<string[]> {
  const { url } = reader.target;
  const contradictions = findContradictions(url, timeline.changes).map(({ problem }) => problem);
  const problems = [...findMissing(url, timeline), ...contradictions];
  const files = [...timeline.snapshots, ...timeline.changes];
  const ahead = readerOfAll(reader, files);
  for (const [slot, file] of files.entries()) {
    const decode = async (content: AsyncIterable<Buffer>): Promise<void> => {
      if (file.firstIndex === 0) return decodeSnapshot(content, file);
      for await (const _ of readChanges(content, file, files[slot - 1]));
    };
    try {
      if (file.isEncrypted && reader.identities.length === 0) await checkFile(ahead, file);
      else await readFile(ahead, file, decode);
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
  const oldest = head?.snapshots[0];
  return (
    oldest !== undefined && file.index <= indexOf(oldest) && !head?.snapshots.includes(file.name)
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
