/** The `conflict`, `mismatch` and `ancestors` files of a data directory. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ConflictKind, FaultKind } from '../../../../include/node.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { generateReplacement } from '../../../../src/node/standing/own-incarnation.ts';
import { openDataDirectory } from '../../../../src/node/start/data-directory.ts';
import { ensureIncarnation } from '../../../../src/node/start/incarnation.ts';
import {
  AUTOMATIC_ORIGIN,
  readAncestorsFile,
  readConflictFile,
} from '../../../../src/node/start/standing-files.ts';

const CONFLICT = { kind: ConflictKind.RolledBack, peer: 2, history: 0xa1b2c3d };
const ANCESTORS = [
  { history: 7, index: 4_711 },
  { history: 2 ** 48 - 1, index: 0 },
];

const open = (path) => openDataDirectory({ path, clusterId: 1n, nodeId: 0 });

async function createFiles(t) {
  const path = t.testdir();
  const directory = await open(path);
  directory.saveConflict(CONFLICT);
  directory.saveMismatch({ afterIndex: 5, commitIndex: 9 });
  directory.saveAncestors(ANCESTORS);
  directory.saveManual(true);
  await directory.close();
  return path;
}

t.test('the files are read back as written, and begin with their format', async (t) => {
  const path = await createFiles(t);
  const text = 'format 1\nkind rolled-back\npeer 2\nhistory 00000a1b2c3d\n';
  t.equal(readFileSync(join(path, 'conflict'), 'utf8'), text);
  t.strictSame([readConflictFile(path), readAncestorsFile(path)], [CONFLICT, ANCESTORS]);
});

t.test('a directory without data forgets them', async (t) => {
  const path = await createFiles(t);
  const directory = await open(path);
  ensureIncarnation(directory, createRandom(1), false);
  await directory.close();
  for (const name of ['conflict', 'mismatch', 'ancestors', 'manual'])
    t.notOk(existsSync(join(path, name)));
});

t.test('they move aside with the data that they describe', async (t) => {
  const path = await createFiles(t);
  mkdirSync(join(path, 'store'));
  const directory = await open(path);
  const aside = directory.setAside(generateReplacement(createRandom(1)), 0);
  await directory.close();
  t.strictSame([readConflictFile(aside), readAncestorsFile(aside)], [CONFLICT, ANCESTORS]);
  t.equal(readConflictFile(path), undefined);
  t.equal(readFileSync(join(aside, 'mismatch'), 'utf8'), 'format 1\nafter 5\ncommit 9\n');
});

t.test(
  'a member that has set an automatic restore aside no longer counts as restored',
  async (t) => {
    const path = await createFiles(t);
    writeFileSync(join(path, 'origin'), AUTOMATIC_ORIGIN);
    writeFileSync(join(path, 'timeline'), '00000000000a-1');
    const restored = await open(path);
    t.equal(restored.isAutoRestored(), true);
    const aside = restored.setAside(generateReplacement(createRandom(1)), 0);
    await restored.close();
    const emptied = await open(path);
    t.equal(emptied.isAutoRestored(), false);
    await emptied.close();
    t.notOk(existsSync(join(path, 'timeline')));
    t.equal(readFileSync(join(aside, 'origin'), 'utf8'), AUTOMATIC_ORIGIN);
    t.equal(readFileSync(join(aside, 'timeline'), 'utf8'), '00000000000a-1');
  },
);

for (const name of ['conflict', 'mismatch', 'ancestors']) {
  for (const [text, kind] of [
    ['', FaultKind.DirectoryCorrupt],
    ['format 1\nkind unheard-of\n', FaultKind.DirectoryCorrupt],
    ['format 2\n', FaultKind.DirectoryNewer],
  ]) {
    t.test(`a ${name} file with ${JSON.stringify(text)} stops the start`, async (t) => {
      const path = t.testdir();
      writeFileSync(join(path, name), text);
      await t.rejects(open(path), { kind, path: join(path, name) });
    });
  }
}
