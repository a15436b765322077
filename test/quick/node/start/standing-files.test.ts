/** The files from which a member judges its own data. */

import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { ConflictKind, FaultKind } from '../../../../include/node.ts';
import { createRandom } from '../../../../src/base/random.ts';
import { generateReplacement } from '../../../../src/node/standing/own-incarnation.ts';
import { openDataDirectory } from '../../../../src/node/start/data-directory.ts';
import { smallFilesOf } from '../../../../src/node/start/directory-files.ts';
import { ensureIncarnation } from '../../../../src/node/start/incarnation.ts';
import { AUTOMATIC_ORIGIN, openStandingFiles } from '../../../../src/node/start/standing-files.ts';

const CONFLICT = { kind: ConflictKind.RolledBack, peer: 2, history: 0xa1b2c3d };
const RECORD = { origin: 'restored', ageMs: -5 };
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
  directory.saveHistory(RECORD, ANCESTORS);
  directory.saveManual();
  directory.saveSource({ origin: AUTOMATIC_ORIGIN, timeline: '00000000000a-1' });
  directory.noteSynced(4_711);
  await directory.close();
  return path;
}

const NAMES = [
  'conflict',
  'mismatch',
  'ancestors',
  'history',
  'manual',
  'origin',
  'timeline',
  'wal-synced',
];
const existing = (path) => NAMES.filter((name) => existsSync(join(path, name)));

t.test('the files are read back as written, and begin with their format', async (t) => {
  const path = await createFiles(t);
  const text = 'format 1\nkind rolled-back\npeer 2\nhistory 00000a1b2c3d\n';
  t.equal(readFileSync(join(path, 'conflict'), 'utf8'), text);
  const { conflict, ancestors, historyRecord, syncedIndex } = openStandingFiles(smallFilesOf(path));
  t.strictSame(
    [conflict(), ancestors(), historyRecord(), syncedIndex()],
    [CONFLICT, ANCESTORS, RECORD, 4_711],
  );
});

t.test('a directory without data forgets them', async (t) => {
  const path = await createFiles(t);
  const directory = await open(path);
  ensureIncarnation(directory, createRandom(1), false);
  await directory.close();
  t.strictSame(existing(path), []);
  t.equal(directory.isAutoRestored(), false);
});

t.test('they move aside with the data that they describe', async (t) => {
  const path = await createFiles(t);
  mkdirSync(join(path, 'store'));
  const directory = await open(path);
  const aside = directory.setAside(generateReplacement(createRandom(1)), 0);
  await directory.close();
  t.strictSame([existing(aside), existing(path)], [NAMES, []]);
  t.equal(readFileSync(join(aside, 'mismatch'), 'utf8'), 'format 1\nafter 5\ncommit 9\n');
});

for (const name of ['conflict', 'mismatch', 'ancestors', 'history']) {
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
