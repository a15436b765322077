/** Data directories, backups and exports that earlier releases wrote open whole. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { Client } from '../../../include/client.ts';
import { RELEASE } from '../../../include/release.ts';
import { ErrorCode, PROTOCOL_VERSION } from '../../../include/rpc.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { startNode } from '../../../src/node/node.ts';
import { parseNodesConf } from '../../../src/node/peers/nodes-conf.ts';
import { listedIdentity } from '../../../src/server/bootstrap/listed-identity.ts';
import { runCommand } from '../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../support/commands/one-node.ts';
import { nodeOptionsOf } from '../../support/node/growing-cluster.ts';
import {
  type Contents,
  READER_LOGIN,
  ROOT_LOGIN,
  readContents,
  toJson,
} from '../../support/released/contents.ts';
import { unpackRecord } from '../../support/released/recorded-files.ts';
import { RELEASE_NAMES, type ReleaseName, releasesSince } from '../../support/released/releases.ts';
import { until } from '../../support/wait.ts';

/** A copy of a release's files, and what that release read from them. */
type Copy = {
  readonly release: ReleaseName;
  readonly home: string;
  /** When the backups and the export were taken. */
  readonly saved: Contents;
  /** When the node was killed. */
  readonly crashed: Contents;
};

function copyFiles(t: Test, release: ReleaseName): Copy {
  const home = unpackRecord(t, release, 'files');
  return { release, home, ...JSON.parse(readFileSync(join(home, 'contents.json'), 'utf8')) };
}

/** Runs a node on a directory. It does not listen, because the recorded port may be in use. */
async function withNode(
  { release, home }: Copy,
  name: string,
  use: (client: Client, connectAs: (login: object) => Client) => Promise<void>,
): Promise<void> {
  const dataDir = join(home, name);
  const conf = parseNodesConf('nodes.conf', readFileSync(join(home, 'nodes.conf'), 'utf8'));
  const { cluster } = listedIdentity({}, { id: 0, cluster: conf }, dataDir);
  const options = { ...nodeOptionsOf(t, 0, cluster, dataDir), version: RELEASE, listens: false };
  const node = await startNode(options);
  const clients: Client[] = [];
  const connectAs = (login: object): Client => {
    const options = { endpoints: ['127.0.0.1:1'], requestTimeoutMs: 60_000, ...login };
    clients.push(createClient(options, { openStream: node.openStream }));
    return clients.at(-1)!;
  };
  try {
    await use(connectAs(release === '0.1' ? {} : ROOT_LOGIN), connectAs);
  } finally {
    for (const client of clients) await client.close();
    await node.stop();
  }
}

/** Checks the contents and the logins, then that the directory takes a write and opens again. */
async function checkDirectory(
  t: Test,
  copy: Copy,
  name: string,
  expected: Contents,
  isSkipped = false,
): Promise<void> {
  await withNode(copy, name, async (client, connectAs) => {
    const found = await readContents(client, copy.release, expected.revision);
    if (isSkipped) t.ok(found.revision > 1e13, 'it has skipped ahead');
    t.strictSame(isSkipped ? { ...found, revision: expected.revision } : found, expected);
    if (copy.release !== '0.1') {
      const reader = connectAs(READER_LOGIN);
      t.equal(String((await reader.get('app/text'))?.value), 'grüße 世界\n');
      await t.rejects(reader.get('app/empty'), { code: ErrorCode.PermissionDenied });
    }
    await until(async () => (await client.status()).clusterVersion >= PROTOCOL_VERSION);
    await client.put('~ new', RELEASE);
  });
  await withNode(copy, name, async (client) => {
    const { kvs } = await client.range('', { fromKey: true });
    t.strictSame(toJson(kvs.slice(0, -1)), expected.keys, 'after a write and a restart');
    t.equal(String(kvs.at(-1)?.value), RELEASE);
  });
}

async function restore(t: Test, { home }: Copy, file: string, kind = 'snapshot'): Promise<string> {
  const flags = ['--id=0', `--conf=${join(home, 'nodes.conf')}`, `--data-dir=${join(home, 'new')}`];
  const outcome = await runCommand([
    kind,
    'restore',
    join(home, file),
    '--bump-revision=0',
    ...flags,
  ]);
  t.equal(outcome.exitCode, 0, outcome.err);
  return 'new';
}

for (const release of RELEASE_NAMES) {
  t.test(`the data directory of a killed ${release} node opens`, async (t) => {
    const copy = copyFiles(t, release);
    await checkDirectory(t, copy, 'node-0', copy.crashed);
  });

  t.test(`a data directory that ${release} restored from a backup opens`, async (t) => {
    const copy = copyFiles(t, release);
    await checkDirectory(t, copy, 'restored', copy.saved, releasesSince('0.10').includes(release));
  });

  t.test(`a backup of ${release} is restored`, async (t) => {
    const copy = copyFiles(t, release);
    await checkDirectory(t, copy, await restore(t, copy, 'backup'), copy.saved);
  });

  t.test(`an export of ${release} is imported`, async (t) => {
    const { home, saved } = copyFiles(t, release);
    const { client, run } = await startOneNode(t);
    t.match(await run(['import', join(home, 'export')]), { exitCode: 0 });
    const pairs = (keys: unknown) => (keys as Contents[]).map(({ key, value }) => [key, value]);
    const { kvs } = await client.range('', { fromKey: true });
    t.strictSame(pairs(toJson(kvs)), pairs(saved.keys));
  });
}

for (const release of releasesSince('0.2')) {
  t.test(
    `a backup of ${release} in etcd's format is restored, with all that etcd stores`,
    async (t) => {
      const copy = copyFiles(t, release);
      await withNode(copy, await restore(t, copy, 'backup-etcd'), async (client) => {
        const contents = await readContents(client, release);
        for (const part of ['revision', 'keys', 'history', 'leases']) {
          t.strictSame(contents[part], copy.saved[part], part);
        }
        t.strictSame((await client.users()).names, [READER_LOGIN.user, ROOT_LOGIN.user]);
      });
    },
  );
}

for (const release of releasesSince('0.3')) {
  t.test(`a continuous backup of ${release} is verified and restored`, async (t) => {
    const copy = copyFiles(t, release);
    t.match(await runCommand(['backup', 'verify', join(copy.home, 'target')]), { exitCode: 0 });
    await checkDirectory(t, copy, await restore(t, copy, 'target', 'backup'), copy.saved);
  });

  t.test(`the encrypted backups of ${release} are decrypted`, async (t) => {
    const home = unpackRecord(t, release, 'encrypted');
    const identity = `--backup-identity-file=${join(home, 'identity')}`;
    // 0.3 encrypts only continuous backups.
    for (const source of release === '0.3' ? ['backups'] : ['backups', 'snapshot']) {
      const get = ['get', 'release', `--backup=${join(home, source)}`];
      t.match(await runCommand(get), { out: /^$/, err: /--backup-identity-file/ }, source);
      t.match(await runCommand([...get, identity]), { out: `release\n${release}\n` }, source);
    }
  });
}
