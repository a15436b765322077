/**
 * The format version of the text files that a server keeps beside its node's data. It is in a first
 * line, `format VERSION`. A file without that line has version 1.
 */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { FaultKind, NodeFault } from '../../../include/node.ts';

/** The name of a file, and the newest format of it that this release reads. */
export type VersionedFile = { readonly name: string; readonly version: number };

const FORMAT_PATTERN = /^format (\d+)\n/;

/** Returns the line that starts a file of the current format. */
export function formatLine({ version }: VersionedFile): string {
  return `format ${version}\n`;
}

/**
 * Returns the text after the format line, or undefined if there is no file.
 *
 * @throws NodeFault DirectoryNewer
 */
export function readVersionedFile(dataDir: string, file: VersionedFile): string | undefined {
  const path = join(dataDir, file.name);
  if (!existsSync(path)) return undefined;
  const text = readFileSync(path, 'utf8');
  const [line = '', version = '1'] = FORMAT_PATTERN.exec(text) ?? [];
  if (Number(version) <= file.version) return text.slice(line.length);
  const what =
    `the ${file.name} file has format ${version}, but this release supports up to format ` +
    `${file.version}`;
  const remedy = 'run the release that wrote it, or a newer one';
  throw new NodeFault(FaultKind.DirectoryNewer, what, { path, remedy });
}
