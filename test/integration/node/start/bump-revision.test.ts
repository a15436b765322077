/** The revision after `--force-new-cluster`: once, across crashes, and for later members. */

import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { BUMP_BY_CLOCK, DELETE_AT_ONCE_KEYS_MAX } from '../../../../include/kvstore.ts';
import { type Log, NO_LOG } from '../../../../include/log.ts';
import { FaultKind } from '../../../../include/node.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { readServerSettings } from '../../../../src/commands/server/flags.ts';
import { readForceNewCluster } from '../../../../src/commands/server/serve-config.ts';
import { createLmdbLocation } from '../../../../src/kvstore/lmdb/store-directory.ts';
import { openStore, type Store } from '../../../../src/kvstore/store.ts';
import { type NodeOptions, startNode } from '../../../../src/node/node.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { until } from '../../../support/wait.ts';

/** An amount that is beyond the clock, so that the skip after it is one to two billion. */
const BUMP = 400_000_000_000_000;
const BUMPING = { forcesNewCluster: true, bumpRevision: BUMP };
const SKIPPING = { forcesNewCluster: true, bumpRevision: BUMP_BY_CLOCK };

/** Returns the whole billions that a force with BUMPING has skipped after its amount. */
const billionsSkipped = (from: number, to: number): number => Math.floor((to - from - BUMP) / 1e9);

/** Stops a cluster of two. Node 0 keeps its log, none of which its store has applied. */
async function lose(t: Test, deletedCount = 0) {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client([0]);
  await cluster.add(client, true);
  await Promise.all(Array.from({ length: deletedCount }, (_, n) => client.put(`d/${n}`, '')));
  await client.delete('d/', { prefix: true });
  const { revision } = await client.put('d/0', 'kept');
  await client.close();
  await Promise.all([cluster.stopNode(1), cluster.stopNode(0)]);
  await emptyStore(cluster);
  return { cluster, revision };
}

async function emptyStore(cluster: GrowingCluster): Promise<void> {
  await rm(join(cluster.directoryOf(0), 'store'), { recursive: true });
}

/** Restarts node 0; returns its revision and its warnings. */
async function restart(cluster: GrowingCluster, options: Partial<NodeOptions>) {
  const warnings: string[] = [];
  const log: Log = { ...NO_LOG, warn: (event) => void warnings.push(event) };
  await cluster.stopNode(0);
  await cluster.startNode(0, { ...options, log });
  const client = cluster.client([0]);
  const { revision } = await client.range('d/0');
  await client.close();
  return { revision, warnings: warnings.filter((event) => event.includes('forced')) };
}

t.test('the bump follows the whole log, happens once, and reaches new members', async (t) => {
  const { cluster, revision } = await lose(t, DELETE_AT_ONCE_KEYS_MAX + 1);
  const { revision: bumped, warnings } = await restart(cluster, BUMPING);
  t.equal(billionsSkipped(revision, bumped), 1);
  t.strictSame(warnings, ['new cluster forced, revision bumped']);
  t.strictSame(await restart(cluster, BUMPING), {
    revision: bumped,
    warnings: ['new cluster not forced again'],
  });
  const client = cluster.client([0]);
  await t.rejects(client.range('d/0', { revision }), { code: ErrorCode.Compacted });
  t.equal((await client.range('d/', { prefix: true })).kvs.length, 1);

  const id = await cluster.add(client, true);
  t.equal((await client.put('after', '')).revision, bumped + 1);
  const [own, joined] = [0, id].map((each) => cluster.nodes.get(each)!.member);
  const { index } = own!.store.applied();
  await until(() => !joined!.isInstalling && joined!.store.applied().index >= index);
  t.equal(joined!.store.revision(), bumped + 1);
  t.equal(joined!.store.hash(), own!.store.hash());
});

t.test('a force skips ahead, and its history stays readable', async (t) => {
  const { cluster, revision: old } = await lose(t);
  const { revision } = await restart(cluster, SKIPPING);
  t.ok(revision > old + 1_000_000_000);
  const client = cluster.client([0]);
  t.equal(`${(await client.get('d/0', { revision: old }))?.value}`, 'kept');
  await t.rejects(client.get('d/0', { revision: old + 1 }), { code: ErrorCode.Compacted });
  await restart(cluster, {});
  t.ok((await restart(cluster, SKIPPING)).revision > revision, 'a sole member skips too');
});

t.test('an amount is only a minimum, and compacts the history', async (t) => {
  const { cluster, revision: old } = await lose(t);
  const { revision } = await restart(cluster, { forcesNewCluster: true, bumpRevision: 1_000 });
  t.match(`${revision}`, /^\d{14}$/);
  await t.rejects(cluster.client([0]).range('d/0', { revision: old }), {
    code: ErrorCode.Compacted,
  });
});

t.test('a bump of 0 keeps the revision, and so does a first start', async (t) => {
  const { cluster, revision } = await lose(t);
  t.strictSame(await restart(cluster, { forcesNewCluster: true, bumpRevision: 0 }), {
    revision,
    warnings: ['new cluster forced, revisions kept'],
  });
  const first = await GrowingCluster.start(t, SKIPPING);
  t.equal((await first.client().put('a', '')).revision, 2);
});

t.test('a flag that stays set acts again only after a start without it', async (t) => {
  const { cluster } = await lose(t);
  const memberCount = () => cluster.nodes.get(0)!.member.raft.configuration.roster!.members.length;
  const { revision } = await restart(cluster, SKIPPING);
  await cluster.add(cluster.client([0]), true);
  for (const more of [{}, { acceptsDataLoss: true }]) {
    t.strictSame(await restart(cluster, { ...SKIPPING, ...more }), {
      revision,
      warnings: ['new cluster not forced again'],
    });
    t.equal(memberCount(), 2);
  }
  t.strictSame(await restart(cluster, {}), { revision, warnings: [] });
  await restart(cluster, SKIPPING);
  t.equal(memberCount(), 1);
});

for (const release of ['this release', 'release 0.10']) {
  t.test(`a flag that ${release} has used is refused at another address`, async (t) => {
    const { cluster } = await lose(t);
    const { revision } = await restart(cluster, SKIPPING);
    const record = join(cluster.directoryOf(0), 'force-used');
    if (release === 'release 0.10') await writeFile(record, '');
    const port = await cluster.choosePort();
    const moved = { ...SKIPPING, forcedPlace: { address: '127.0.0.1', port, clientPort: 0 } };
    const refusal = { kind: FaultKind.ForceRefused, message: /at another address/ };
    t.equal((await restart(cluster, SKIPPING)).revision, revision, 'it is ignored at its own');
    await cluster.add(cluster.client([0]), true);
    await t.rejects(restart(cluster, moved), refusal, 'once another member has joined');

    await rm(record);
    cluster.ports.set(0, port);
    t.ok((await restart(cluster, moved)).revision > revision, 'the remedy lets the flag act');
  });

  t.test(`a flag that ${release} has used moves a sole member`, async (t) => {
    const { cluster } = await lose(t);
    const { revision } = await restart(cluster, SKIPPING);
    if (release === 'release 0.10') await writeFile(join(cluster.directoryOf(0), 'force-used'), '');
    const port = await cluster.choosePort();
    cluster.ports.set(0, port);
    const moved = { ...SKIPPING, forcedPlace: { address: '127.0.0.1', port, clientPort: 0 } };
    const first = await restart(cluster, moved);
    t.ok(first.revision > revision, 'it may be a copy, so it begins another history');
    const client = cluster.client([0]);
    t.equal(`${(await client.get('d/0'))?.value}`, 'kept');
    t.match((await client.members()).members, { length: 1, 0: { port } });
    t.equal((await restart(cluster, moved)).revision, first.revision, 'only once');
  });
}

t.test('a crash before the flush repeats the bump; one after it needs no flags', async (t) => {
  const { cluster, revision } = await lose(t);
  const options = { ...cluster.optionsOf(0), ...BUMPING };
  const crash = (): never => {
    throw new Error('crash');
  };
  const startCrashing = async (replace: (store: Store) => Partial<Store>): Promise<void> => {
    const openCrashing = async (path: string): Promise<Store> => {
      const store = await openStore(createLmdbLocation(path));
      return { ...store, ...replace(store) };
    };
    await t.rejects(startNode(options, { openStore: openCrashing }), { message: 'crash' });
  };
  await startCrashing(() => ({ bumpRevision: crash }));
  // The failed start flushed on its way out, which a crash does not.
  await emptyStore(cluster);
  await startCrashing((store) => ({ flush: () => store.flush().then(crash) }));
  t.equal(billionsSkipped(revision, (await restart(cluster, {})).revision), 1);
  const { wal } = cluster.nodes.get(0)!.member.options;
  t.ok(wal.baseIndex > 0, 'the log cannot be replayed across the bump');
});

t.test('the flags are accepted only together', async (t) => {
  const read = (flags: Record<string, string>) =>
    readForceNewCluster(readServerSettings(flags, {}));
  const all = { 'force-new-cluster': 'true', 'bump-revision': '5', 'mark-compacted': 'true' };
  t.strictSame(read(all), { bumpRevision: 5 });
  t.strictSame(read({}), undefined);
  t.strictSame(read({ 'force-new-cluster': 'true' }), { bumpRevision: BUMP_BY_CLOCK });
  t.strictSame(read({ 'force-new-cluster': 'true', 'bump-revision': '0' }), { bumpRevision: 0 });
  t.throws(() => read({ ...all, 'force-new-cluster': 'false' }), /require --force-new-cluster/);
  t.throws(() => read({ ...all, 'mark-compacted': 'false' }), /is required with/);
  t.throws(() => read({ ...all, 'bump-revision': '0' }), /with --bump-revision only/);
  for (const text of ['-1', '1.5', 'x', '9'.repeat(16)]) {
    t.throws(() => read({ ...all, 'bump-revision': text }), /expected a whole number from 0 to/);
  }
});
