/** The `forced` file of a data directory: each `--force-token` that was used, one per line. */

import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeFileAtomically } from '../../node/start/directory-files.ts';

const NAME = 'forced';

/** Returns whether a start with this token has already forced a new cluster. */
export function isForceTokenUsed(dataDir: string, token: string): boolean {
  return readTokens(dataDir).split('\n').includes(JSON.stringify(token));
}

/** Adds a token to the file. @throws NodeFault DirectoryUnusable */
export function recordForceToken(dataDir: string, token: string): void {
  writeFileAtomically(dataDir, NAME, `${readTokens(dataDir)}${JSON.stringify(token)}\n`);
}

function readTokens(dataDir: string): string {
  const path = join(dataDir, NAME);
  return existsSync(path) ? readFileSync(path, 'utf8') : '';
}
