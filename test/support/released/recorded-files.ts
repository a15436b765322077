/** Unpacks the compressed files that were recorded from a release. */

import { globSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { Test } from 'tap';
import { temporaryDirectory } from '../temporary-directory.ts';
import { type ReleaseName, recordPath } from './releases.ts';

/** Unpacks a folder of the record into a directory that is removed when the test ends. */
export function unpackRecord(t: Test, release: ReleaseName, folder: string): string {
  const home = temporaryDirectory(t);
  for (const name of globSync('**/*.gz', { cwd: recordPath(release, folder) })) {
    const path = join(home, name.slice(0, -'.gz'.length));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, gunzipSync(readFileSync(recordPath(release, folder, name))));
  }
  return home;
}
