/** Stripping debug information from the third-party executables in the binary. */

import { readFile, writeFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import t from 'tap';
import { strip } from '../../scripts/package/strip.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const ADDON = '@lmdb/lmdb-linux-x64/node.napi.glibc.node';
const require = createRequire(import.meta.url);

t.test('a stripped addon is smaller and has the same exports', async (t) => {
  const directory = temporaryDirectory(t);
  const whole = await readFile(require.resolve(ADDON));
  const stripped = strip(whole);
  t.ok(stripped.length < whole.length / 3, `${whole.length} to ${stripped.length} bytes`);
  const path = join(directory, 'lmdb.node');
  await writeFile(path, stripped);
  t.strictSame(Object.keys(require(path)), Object.keys(require(ADDON)));
  t.strictSame(strip(stripped), stripped, 'there is nothing more to leave out');
});

t.test('a file that is not an ELF executable is rejected', async (t) => {
  t.throws(() => strip(Buffer.from('#!/bin/sh')), { message: 'an ELF file of 64 bits' });
});
