/** Unpacks the compressed files that were recorded from a release. */

import { globSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import type { Test } from 'tap';
import { type ReleaseName, recordPath } from './releases.ts';

/** Unpacks a folder of the record into a directory that is removed when the test ends. */
export function unpackRecord(t: Test, release: ReleaseName, folder: string): string {
  const home = mkdtempSync(join(tmpdir(), 'kvorum-released-'));
  t.teardown(() => rmSync(home, { recursive: true, force: true }));
  for (const name of globSync('**/*.gz', { cwd: recordPath(release, folder) })) {
    const path = join(home, name.slice(0, -'.gz'.length));
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, gunzipSync(readFileSync(recordPath(release, folder, name))));
  }
  return home;
}
