/**
 * Stores the binary's chunks and code caches in one asset. Node parses the list of all assets on
 * every access, so with one asset per file a command would spend a tenth of its time on look-ups.
 *
 * The format is the index's length (u32), the index as JSON, and the files.
 */

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/** The name of the asset. */
export const ARCHIVE = 'chunks.bin';

const LENGTH_BYTES = 4;

/** Each file's start and end, counted from the end of the index. */
type Index = Record<string, readonly [start: number, end: number]>;

/** Returns an archive of the chunks and code caches in a directory, whose names end in `.js`. */
export function writeArchive(directory: string): Buffer {
  const index: Index = {};
  const files: Buffer[] = [];
  let end = 0;
  for (const name of globSync('**/*.js', { cwd: directory }).sort()) {
    const file = readFileSync(join(directory, name));
    files.push(file);
    index[name] = [end, end + file.length];
    end += file.length;
  }
  const text = Buffer.from(JSON.stringify(index));
  const header = Buffer.alloc(LENGTH_BYTES);
  header.writeUInt32BE(text.length);
  return Buffer.concat([header, text, ...files]);
}

/** Returns a function that finds a file in the archive, without copying it. */
export function readArchive(archive: Buffer): (name: string) => Buffer | undefined {
  const indexEnd = LENGTH_BYTES + archive.readUInt32BE(0);
  const index: Index = JSON.parse(archive.toString('utf8', LENGTH_BYTES, indexEnd));
  const files = archive.subarray(indexEnd);
  return (name) => (Object.hasOwn(index, name) ? files.subarray(...index[name]!) : undefined);
}
