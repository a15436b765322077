/**
 * The `forced` file of a data directory: a format line, and then each `--force-token` that was
 * used, as one JSON string per line.
 */

import { writeFileAtomically } from '../../node/start/directory-files.ts';
import { formatLine, readVersionedFile, type VersionedFile } from './versioned-file.ts';

const FILE: VersionedFile = { name: 'forced', version: 1 };

/** Returns whether this token has already forced a new cluster. @throws NodeFault DirectoryNewer */
export function isForceTokenUsed(dataDir: string, token: string): boolean {
  return readTokens(dataDir).split('\n').includes(JSON.stringify(token));
}

/** Adds a token to the file. @throws NodeFault DirectoryUnusable, DirectoryNewer */
export function recordForceToken(dataDir: string, token: string): void {
  const text = `${formatLine(FILE)}${readTokens(dataDir)}${JSON.stringify(token)}\n`;
  writeFileAtomically(dataDir, FILE.name, text);
}

function readTokens(dataDir: string): string {
  return readVersionedFile(dataDir, FILE) ?? '';
}
