/**
 * The files that a comparison keeps in TMPDIR: an image of each cluster, and the sorted digests of
 * both. For the smallest keys, the digests are somewhat larger than the images.
 */

import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MigrationError } from './errors.ts';

/** Returns an unused path for a temporary file. */
export function temporaryPath(): string {
  return join(tmpdir(), `kvorum-migrate-${randomUUID()}`);
}

/** Adds the remedy to the failure of a system call. Returns any other error as it is. */
export function explainFileError(error: unknown): unknown {
  if (!(error instanceof Error && 'syscall' in error)) return error;
  const what = `cannot keep temporary files in ${tmpdir()}: ${error.message}`;
  const remedy = 'set TMPDIR to a directory with five times the size of a snapshot free';
  return new MigrationError(`${what}: ${remedy}`);
}
