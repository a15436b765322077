/** A server finds its files in each layout, and never ignores a removed or replaced member/. */

import { mkdirSync, rmSync, statSync, symlinkSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import t, { type Test } from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import {
  claimDataDir,
  markDataDir,
  prepareDataDir,
} from '../../../../src/server/etcd-import/data-dir.ts';
import { configOf } from '../../../support/commands/etcd/config-of.ts';

async function createDataDir(t: Test) {
  const dataDir = t.testdir();
  const config = await configOf([`--data-dir=${dataDir}`]);
  const addNode = (path: string): void => {
    mkdirSync(join(dataDir, path), { recursive: true });
    writeFileSync(join(dataDir, path, 'identity'), '');
  };
  /** Returns the node's directory, relative to the data directory. */
  const start = async (): Promise<string> => {
    const prepared = await prepareDataDir(config, {});
    claimDataDir(config, prepared.dataDir, NO_LOG);
    markDataDir(config, prepared.dataDir, NO_LOG);
    return relative(dataDir, prepared.dataDir);
  };
  const remove = (path: string): void => rmSync(join(dataDir, path), { recursive: true });
  return { config, addNode, start, remove };
}

t.test('a new member stores its files in member/, where any server finds them', async (t) => {
  const { config, addNode, start } = await createDataDir(t);
  const { etcdImport: _, ...native } = config;
  t.equal((await prepareDataDir(native, {})).dataDir, config.dataDir);
  t.equal(await start(), 'member/kvorum');
  t.equal(await start(), 'member/kvorum', 'an empty member/wal is not taken for an etcd');
  addNode('member/kvorum');
  t.equal((await prepareDataDir(native, {})).dataDir, join(config.dataDir, 'member/kvorum'));
});

t.test('any server puts a file in the place of member/snap/', async (t) => {
  const { config, addNode, remove } = await createDataDir(t);
  const { etcdImport: _, ...native } = config;
  const nodeDir = join(config.dataDir, 'member/kvorum');
  addNode('member/kvorum');
  for (const each of [config, native, { ...native, dataDir: nodeDir }]) {
    claimDataDir(each, nodeDir, NO_LOG);
    t.ok(statSync(join(config.dataDir, 'member/snap')).isFile());
    remove('member/snap');
  }
});

for (const old of ['', 'kvorum']) {
  t.test(`the files of an older release in "${old}" are tied to member/`, async (t) => {
    const { addNode, start, remove } = await createDataDir(t);
    addNode(old);
    t.equal(await start(), old);
    t.equal(await start(), old);
    remove('member');
    await t.rejects(start(), /member was removed or replaced, but this member's data is in /);
    remove(join(old, 'anchor'));
    t.equal(await start(), old, 'the remedy keeps the data');
    addNode('member/kvorum');
    await t.rejects(start(), /removed or replaced/);
  });
}

t.test('the link that earlier releases made is not taken for a member', async (t) => {
  const { config, addNode, start, remove } = await createDataDir(t);
  const link = join(config.dataDir, 'kvorum');
  addNode('member/kvorum');
  symlinkSync('member/kvorum', link);
  t.equal(await start(), 'member/kvorum');
  remove('member');
  t.equal(await start(), 'member/kvorum');
});
