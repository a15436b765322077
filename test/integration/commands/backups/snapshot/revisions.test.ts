/** The revisions of a restored cluster: which restores skip ahead, and what its clients see. */

import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { Client } from '../../../../../include/client.ts';
import { ErrorCode } from '../../../../../include/rpc.ts';
import { createClient } from '../../../../../src/client/create-client.ts';
import { startNode } from '../../../../../src/node/node.ts';
import { parseNodesConf } from '../../../../../src/node/peers/nodes-conf.ts';
import { listedIdentity } from '../../../../../src/server/bootstrap/listed-identity.ts';
import { startSaved } from '../../../../support/commands/backups/snapshot/saved-snapshot.ts';
import { runCommand } from '../../../../support/commands/fake-terminal.ts';
import { asChanged } from '../../../../support/etcd/memory-source.ts';
import { freePorts } from '../../../../support/free-ports.ts';
import { nodeOptionsOf } from '../../../../support/node/growing-cluster.ts';
import { temporaryDirectory } from '../../../../support/temporary-directory.ts';

/** The revision of the snapshots that startSaved takes. */
const SAVED = 5;

/** Runs a restore command for each member, and `use` with one client per running member. */
async function restored<T>(
  t: Test,
  words: readonly string[],
  size: number,
  use: (...clients: Client[]) => Promise<T>,
): Promise<T> {
  const home = temporaryDirectory(t);
  const ports = await freePorts(size);
  const text = ports.map((port, id) => `${id} 127.0.0.1 ${port}\n`).join('');
  writeFileSync(join(home, 'nodes.conf'), text);
  const conf = parseNodesConf('nodes.conf', text);
  const nodes = [];
  for (const id of ports.keys()) {
    const dataDir = join(home, `${id}`);
    const place = [`--id=${id}`, `--conf=${join(home, 'nodes.conf')}`, `--data-dir=${dataDir}`];
    t.match(await runCommand([...words, ...place]), { exitCode: 0 });
    const { cluster } = listedIdentity({}, { id, cluster: conf }, dataDir);
    const timing = { heartbeatMs: 30, electionMs: 200 };
    nodes.push(await startNode({ ...nodeOptionsOf(t, id, cluster, dataDir), ...timing }));
  }
  const clients = ports.map((port) =>
    createClient({ endpoints: [`127.0.0.1:${port}`], requestTimeoutMs: 30_000 }),
  );
  try {
    return await use(...clients);
  } finally {
    for (const client of clients) await client.close();
    await Promise.all(nodes.map((node) => node.stop({ handsOver: false })));
  }
}

async function revisionOf(client: Client): Promise<number> {
  return (await client.range('a')).revision;
}

async function firstBatch(client: Client, startRevision: number): Promise<unknown> {
  for await (const batch of client.watch('a', { startRevision })) return batch;
  return undefined;
}

t.test('members that are restored one by one skip to one revision, above any before', async (t) => {
  const { node, file } = await startSaved(t);
  const restore = ['snapshot', 'restore', file];
  for (const value of ['lost', 'lost too']) await node.client.put('a', value);
  const seen = await restored(t, restore, 3, async (...clients) => {
    // This read needs no leader, and must still not show the snapshot's revision.
    const { revision } = await clients[2]!.range('a', { serializable: true });
    t.ok(revision > SAVED + 1_000_000_000);
    for (const client of clients) {
      t.equal(await revisionOf(client), revision);
      t.equal(`${(await client.get('a', { revision: 2 }))?.value}`, 'one');
      await t.rejects(firstBatch(client, SAVED + 3), { compactRevision: revision });
    }
    t.equal((await clients[0]!.put('a', 'new')).revision, revision + 1);
    const history = await Array.fromAsync(clients[0]!.history('a'));
    t.strictSame(
      history.map((entry) => entry.revision),
      [2, 3, revision + 1],
    );
    return revision + 1;
  });
  await restored(t, restore, 1, async (client) => {
    t.ok((await revisionOf(client)) > seen, 'a second restore of the file goes further');
    await t.rejects(firstBatch(client, seen + 1), { code: ErrorCode.Compacted });
  });
});

t.test('every restore skips ahead and says so, unless the amount is 0', async (t) => {
  const commands = [['snapshot'], ['etcdutl', 'snapshot'], ['etcdctl', 'snapshot']];
  for (const format of ['kvorum', 'etcd']) {
    const { directory, file, restore } = await startSaved(t, `--format=${format}`);
    let seen = SAVED + 1_000_000_000;
    for (const command of commands) {
      const words = [...command, 'restore', file];
      for (const amount of [[], ['--bump-revision=1000000000', '--mark-compacted']]) {
        const revision = await restored(t, [...words, ...amount], 1, revisionOf);
        t.ok(revision > seen, `${format}: ${command} ${amount}`);
        seen = revision;
      }
      t.equal(await restored(t, [...words, '--bump-revision=0'], 1, revisionOf), SAVED);
    }
    t.match((await restore(file)).err, /14 digits.*--bump-revision 0/);
    rmSync(join(directory, 'data'), { recursive: true });
    t.notMatch((await restore(file, '--bump-revision=0')).err, /14 digits/);
  }
});

t.test('an amount beyond the clock is added in full', async (t) => {
  const { file } = await startSaved(t);
  const amount = 400_000_000_000_000;
  const words = ['snapshot', 'restore', file, `--bump-revision=${amount}`, '--mark-compacted'];
  t.ok((await restored(t, words, 1, revisionOf)) >= SAVED + amount);
});

t.test('members with different bumps belong to different clusters', async (t) => {
  const { directory, file, restore } = await startSaved(t);
  const ids = new Set<string>();
  for (const flags of [[], ['--bump-revision=0'], ['--bump-revision=1', '--mark-compacted']]) {
    ids.add(/cluster ([0-9a-f]{16})/.exec((await restore(file, ...flags)).err)![1]!);
    rmSync(join(directory, 'data'), { recursive: true });
  }
  t.equal(ids.size, 3);
});

t.test("a file in etcd's format keeps a skip, and skips again if etcd wrote it", async (t) => {
  const { directory, file } = await startSaved(t, '--format=etcd');
  const exported = join(directory, 'exported');
  const skipped = await restored(t, ['snapshot', 'restore', file], 1, async (client) => {
    const revision = await revisionOf(client);
    const save = ['snapshot', 'save', exported, '--format=etcd', `--endpoints=${client.endpoints}`];
    t.match(await runCommand(save), { exitCode: 0 });
    return revision;
  });
  t.ok(skipped > SAVED + 1_000_000_000);

  writeFileSync(exported, asChanged(readFileSync(exported)));
  const restore = ['snapshot', 'restore', exported, '--skip-hash-check'];
  t.ok((await restored(t, restore, 1, revisionOf)) > skipped);
  await restored(t, [...restore, '--bump-revision=0'], 1, async (client) => {
    t.equal(await revisionOf(client), skipped, 'an export before the first write has the skip');
    await t.rejects(client.get('a', { revision: SAVED + 1 }), { code: ErrorCode.Compacted });
  });
});
