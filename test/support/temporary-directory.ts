/** Directories for a test's files. Their paths are short enough to hold a Unix socket. */

import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';

/**
 * Creates a directory that is removed when the test ends. Teardowns run in reverse order, so
 * whatever the test starts afterwards has stopped by then.
 */
export function temporaryDirectory(t: Pick<Test, 'teardown'>): string {
  const path = mkdtempSync(join(tmpdir(), 'kvorum-'));
  t.teardown(() => rm(path, { recursive: true, force: true }));
  return path;
}
