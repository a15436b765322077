/** A directory's incarnation, its format, and moving its data aside. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { createRandom } from '../../../../src/base/random.ts';
import { openDataDirectory } from '../../../../src/node/start/data-directory.ts';
import { ensureIncarnation } from '../../../../src/node/start/incarnation.ts';
import { writeIncarnationFile } from '../../../../src/node/start/incarnation-file.ts';

const REPLACEMENT = { incarnation: 2 ** 48 - 1, isRejoining: true, isUpgraded: false };

/** Returns a directory in which a member has run, and a function that starts in it. */
async function used(t: Test) {
  const path = t.testdir();
  const random = createRandom(1);
  const open = async ({ hasRunBefore = false } = {}) => {
    const directory = await openDataDirectory({ path, clusterId: 1n, nodeId: 0 });
    ensureIncarnation(directory, random, hasRunBefore);
    return directory;
  };
  const directory = await open();
  fs.mkdirSync(directory.storePath);
  for (const part of ['wal', 'store']) fs.writeFileSync(join(path, part, 'file'), part);
  directory.confirm();
  await directory.close();
  const restart = async (options = {}) => {
    const next = await open(options);
    await next.close();
    return next;
  };
  return { path, open, restart, first: directory.incarnation()! };
}

t.test('the incarnation stays while the data does, and changes with it', async (t) => {
  const { path, restart, first } = await used(t);
  t.match(first, { isRejoining: false, isUpgraded: false });
  t.strictSame((await restart({ hasRunBefore: true })).incarnation(), first);
  for (const part of ['wal', 'store', 'identity']) fs.rmSync(join(path, part), { recursive: true });
  const second = (await restart({ hasRunBefore: true })).incarnation()!;
  t.not(second.incarnation, first.incarnation);
  t.equal(second.isRejoining, true);
  t.equal((await restart()).incarnation()!.isRejoining, true, 'a restart does not forget that');
});

t.test('a directory without a readable incarnation gets a new one', async (t) => {
  const { path, restart, first } = await used(t);
  fs.writeFileSync(join(path, 'incarnation'), 'incarnation ?');
  const second = (await restart()).incarnation()!;
  t.not(second.incarnation, first.incarnation);
  t.equal(second.isUpgraded, true);
});

t.test('the format is 3 once the data holds incarnations', async (t) => {
  const { path, open, restart } = await used(t);
  const format = (): string => fs.readFileSync(join(path, 'identity'), 'utf8').split('\n')[0]!;
  t.equal(format(), 'format 1');
  const directory = await open();
  directory.saveFormat();
  await directory.close();
  await restart();
  t.equal(format(), 'format 3');
});

for (const moved of [[], ['store'], ['store', 'wal']]) {
  t.test(`a move that crashed after ${moved.length} of 2 parts is finished`, async (t) => {
    const { path, open, restart } = await used(t);
    const aside = join(path, 'set-aside-1');
    writeIncarnationFile(path, { own: REPLACEMENT, moving: 'set-aside-1' });
    fs.mkdirSync(aside);
    for (const part of moved) fs.renameSync(join(path, part), join(aside, part));

    const directory = await open();
    t.match([directory.isNew, directory.incarnation()], [true, { isRejoining: true }]);
    for (const part of ['wal', 'store']) {
      t.equal(fs.readFileSync(join(aside, part, 'file'), 'utf8'), part);
      t.notOk(fs.existsSync(join(path, part, 'file')));
    }
    directory.confirm();
    await directory.close();
    t.equal((await restart()).isNew, false);
  });
}
