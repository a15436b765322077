/** Reads a changes file, and checks that it continues the history of the file before it. */

import type { EntryBatch } from '../../../include/backup.ts';
import { decodeBatches, digestOfEntries } from '../format/changes.ts';
import type { BackupFile } from '../format/names.ts';

/**
 * Yields the batches of a file. The links alone show whether adjacent files agree. If two overlap,
 * that takes the digest of the shared entries.
 *
 * @throws Error with the reason if the file is malformed, or belongs to another history
 */
export async function* readChanges(
  content: AsyncIterable<Buffer>,
  file: BackupFile,
  previous: BackupFile | undefined,
): AsyncIterable<EntryBatch> {
  const isComparable = file.link && file.link.originIndex === previous?.link?.originIndex;
  const sharedIndex = isComparable ? previous.index : 0;
  let digest = file.link?.before ?? 0;
  let nextIndex = file.firstIndex;
  for await (const batch of decodeBatches(content)) {
    const { entries } = batch;
    if (entries[0]?.index !== nextIndex) throw new Error(`it lacks log entry ${nextIndex}`);
    const shared = entries.slice(0, Math.max(0, sharedIndex + 1 - nextIndex));
    digest = digestOfEntries(shared, digest);
    if (shared.at(-1)?.index === sharedIndex && digest !== previous?.link?.after) {
      throw new Error(`two clusters wrote it and ${previous?.name}`);
    }
    nextIndex += entries.length;
    yield batch;
  }
  if (nextIndex !== file.index + 1) throw new Error(`it ends at log entry ${nextIndex - 1}`);
}
