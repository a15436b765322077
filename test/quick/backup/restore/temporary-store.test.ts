/** The store into which `get --backup`, `restore-prefix` and `drill` load a backup. */

import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { openTemporaryStore } from '../../../../src/backup/restore/temporary-store.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const SECRET = Buffer.from('a decrypted value');

t.test('no file with a name holds data at any step of the load', async (t) => {
  const parent = temporaryDirectory(t);
  const filesWithSecret = (): string[] =>
    readdirSync(parent, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile() && !entry.name.endsWith('-lock'))
      .map((entry) => join(entry.parentPath, entry.name))
      .filter((path) => readFileSync(path).includes(SECRET));
  const longKey = Buffer.alloc(10_000, 'k');
  const loading = openTemporaryStore(async (load) => {
    load.put(Table.Keys, Buffer.from('key'), SECRET);
    load.put(Table.Keys, longKey, SECRET);
    t.strictSame(filesWithSecret(), [], 'while long keys are spooled');
    const map = await load.end();
    t.strictSame(map.get(Table.Keys, longKey), SECRET);
    t.strictSame(filesWithSecret(), [], 'once the store is written');
    throw new Error('stopped');
  }, parent);
  await t.rejects(loading, /stopped/);
  t.strictSame(readdirSync(parent), []);
});
