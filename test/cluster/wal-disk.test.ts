/** `--wal-dir` on members with mutual TLS and authentication, and in the advice of `diagnose`. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { copyBackLine, setAsideLine } from '../../src/diagnose/command-lines.ts';
import { readDirectory } from '../../src/diagnose/read-directory.ts';
import { openDataDirectory } from '../../src/node/start/data-directory.ts';
import { Child } from '../support/child.ts';
import { Operator } from '../support/cluster/operator.ts';
import { createCluster, runCommand } from '../support/cluster/processes.ts';
import { startAsEtcd } from '../support/conformance/servers.ts';
import { clientFlags, createSecurity, ROOT_USER } from '../support/lifecycle/security.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

t.setTimeout(600_000);

const IDS = [0, 1, 2];

t.test('a secured cluster moves its WALs, loses a disk, and is restored', async (t) => {
  const cluster = await createCluster(t);
  const { directory, endpoints } = cluster;
  const operator = new Operator(t, cluster);
  const at = (name: string): string => join(directory, name);
  const mode = { name: '', tls: 'mutual', hasAuth: true } as const;
  const { server, operator: root } = await createSecurity(mode, directory);
  fs.writeFileSync(at('password'), ROOT_USER.password);
  const secured = [
    ...[`--cert-file=${server.certFile}`, `--key-file=${server.keyFile}`, '--client-cert-auth'],
    ...[`--trusted-ca-file=${server.trustedCaFile}`, '--root-password-file=password'],
    '--bcrypt-cost=4',
  ];
  const start = (id: number) => cluster.start(id, [...secured, `--wal-dir=fast-${id}`]);
  const place = (id: number) => [`--id=${id}`, '--conf=nodes.conf', `--data-dir=node-${id}`];
  const checkRefused = async (walDir: string, errorOutput: RegExp): Promise<void> => {
    for (const more of [[], ['--check-config'], ['--force-new-cluster', '--accept-data-loss']]) {
      const args = ['serve', ...place(0), ...secured, `--wal-dir=${walDir}`, ...more];
      t.match(await operator.run(...args), { code: 1, errorOutput }, more.join(' '));
    }
  };
  const checkPlaced = (id: number) =>
    t.match(fs.realpathSync(at(`node-${id}/wal`)), `/fast-${id}/kvorum-wal/log-`);

  const nodes = await Promise.all(IDS.map((id) => cluster.start(id, secured)));
  await Promise.any(nodes.map((node) => node.logged('authentication enabled')));
  cluster.clientOptions = root;
  await operator.untilVoters();
  await operator.put('before the move');
  await operator.kill(...IDS);
  await Promise.all(IDS.map(start));
  for (const id of IDS) {
    t.equal(await operator.get(id), 'before the move');
    checkPlaced(id);
  }

  await operator.kill(0);
  await checkRefused('fast-1', /belongs to another data directory, last at \S+node-1/);
  fs.rmSync(at('fast-0'), { recursive: true });
  await checkRefused('fast-0', /the WAL of \S+node-0 is missing; mount its disk/);
  t.match((await operator.run('diagnose', 'node-0')).output, /mount\s+its\s+disk/);
  t.notOk(fs.existsSync(at('fast-0')), 'a refusal creates nothing');
  fs.rmSync(at('node-0/wal'));
  await (await start(0)).logged('readmitted to the cluster');
  checkPlaced(0);
  await operator.put('saved');

  const save = ['snapshot', 'save', 'saved.db', `--endpoints=${endpoints[0]}`];
  t.match(await operator.run(...save, ...clientFlags(root)), { code: 0 });
  await operator.wipe(...IDS);
  await checkRefused('fast-0', /remove the file \S+fast-0\/kvorum-wal\/owner/);
  for (const id of IDS) {
    const restore = ['snapshot', 'restore', 'saved.db', ...place(id), `--wal-dir=fast-${id}`];
    t.match(await operator.run(...restore), { code: 1, errorOutput: /belongs to another/ });
    t.notOk(fs.existsSync(at(`node-${id}`)));
    fs.rmSync(at(`fast-${id}/kvorum-wal/owner`));
    t.match(await operator.run(...restore), { code: 0 });
    checkPlaced(id);
  }
  await Promise.all(IDS.map(start));
  t.equal(await operator.get(0), 'saved');
});

t.test('the advice forces a survivor, and keeps a copy that has its own WAL', async (t) => {
  const operator = new Operator(t, await createCluster(t));
  const { cluster } = operator;
  await Promise.all(IDS.map((id) => cluster.start(id, [`--wal-dir=fast-${id}`])));
  await operator.untilVoters();
  await operator.put('old');
  await operator.wipe(1, 2);
  await operator.kill(0);
  const { options } = await operator.diagnose('node-0');
  const force = options.find(({ action }) => action === 'force')!;
  const steps = force.steps.slice(0, force.steps.findIndex(({ action }) => action === 'start') + 1);
  t.match(steps.at(-1)!.commands[0], /--wal-dir \S+fast-0 .*--force-new-cluster/);
  await operator.follow({ ...force, steps });
  t.equal(await operator.get(0), 'old');
  const [copy] = fs.globSync(join(operator.directory(0), 'set-aside-*/wal'));
  t.ok(fs.lstatSync(copy!).isDirectory());
  t.match(fs.readdirSync(copy!), [/\.wal$/]);
});

t.test('`kvorum etcd` starts empty after the advice has set its data aside', async (t) => {
  const directory = temporaryDirectory(t);
  const [dataDir, walDir] = [join(directory, 'data'), join(directory, 'fast')];
  const start = () => startAsEtcd(t, directory, [`--wal-dir=${walDir}`]);
  const first = await start();
  t.match(await runCommand(['put', 'k', 'v', `--endpoints=${first.endpoint}`]), { code: 0 });
  await first.node.stop('SIGKILL');
  const home = { dataDir, nodeDir: join(dataDir, 'member/kvorum'), launcher: 'etcd' };
  for (const [verb, name] of [
    ['cp -a', 'set-aside-1'],
    ['mv', 'set-aside-2'],
  ]) {
    const line = setAsideLine({ record: { id: 0 }, home }, verb, name);
    t.match(await new Child(['sh', '-c', line]).outcome(), { code: 0 });
  }
  t.ok(fs.lstatSync(join(dataDir, 'set-aside-1/member/kvorum/wal')).isDirectory());
  const { endpoint } = await start();
  t.match(await runCommand(['get', 'k', `--endpoints=${endpoint}`]), { code: 0, output: /^$/ });
  const { output } = await runCommand(['diagnose', '-w', 'json', dataDir]);
  const copies = JSON.parse(output).sources.filter(({ kind }) => kind === 'set-aside');
  t.match(copies, [{ revision: 2 }, { revision: 2 }], 'both copies have the write');
});

for (const launcher of ['serve', 'etcd'] as const) {
  t.test(`the kept and set-aside data of \`kvorum ${launcher}\` has its own WAL`, async (t) => {
    const directory = temporaryDirectory(t);
    const at = (...names: string[]): string => join(directory, ...names);
    const inner = launcher === 'etcd' ? 'member/kvorum' : '';
    const create = async (): Promise<void> => {
      const [path, walDir] = [at('data', inner), at('fast')];
      const opened = await openDataDirectory({ path, walDir, clusterId: 1n, nodeId: 0 });
      fs.writeFileSync(join(opened.walPath, 'marker'), '');
      opened.confirm();
      await opened.close();
    };
    const run = async (line: string) =>
      t.match(await new Child(['sh', '-c', line]).outcome(), { code: 0 });
    await create();
    fs.renameSync(at('data'), at('old'));
    fs.rmSync(at('fast/kvorum-wal/owner'));
    await create();
    t.strictSame((await readDirectory(at('old'))).unreadable, [], 'the kept directory is read');

    const home = { dataDir: at('old'), nodeDir: at('old', inner), launcher };
    if (launcher === 'etcd') fs.symlinkSync(inner, at('old/kvorum'));
    await run(setAsideLine({ record: { id: 0 }, home }, 'cp -a', 'kept'));
    fs.rmSync(at('old/kept'), { recursive: true });
    fs.rmSync(at('old/kvorum'), { force: true });
    await run(setAsideLine({ record: { id: 0 }, home }, 'mv', 'set-aside-1'));
    const { sources } = await readDirectory(at('old'));
    t.equal(sources.find(({ kind }) => kind === 'set-aside')?.home?.walDir, at('fast'));
    t.ok(fs.existsSync(at('fast/kvorum-wal/owner')), 'its successor stays the owner');
    await run(copyBackLine({ location: at('old/set-aside-1'), home }));
    t.ok(fs.lstatSync(at('old', inner, 'wal')).isDirectory());
    t.strictSame(fs.readdirSync(at('old', inner, 'wal')), ['marker']);

    const target = fs.realpathSync(at('old/set-aside-1', inner, 'wal'));
    fs.renameSync(at('fast'), at('faster'));
    const { unreadable } = await readDirectory(at('old'));
    t.match(unreadable, [{ location: at('old/set-aside-1'), reason: `${target}: the WAL of` }]);
  });
}

t.test('`--regular-files-only` gets no new link, and corrects one that exists', async (t) => {
  const directory = temporaryDirectory(t);
  const at = (name: string): string => join(directory, name);
  const first = await startAsEtcd(t, directory, [`--wal-dir=${at('fast')}`]);
  await first.node.stop('SIGKILL');
  fs.renameSync(at('fast'), at('faster'));
  const flags = [`--wal-dir=${at('faster')}`, '--regular-files-only'];
  const { endpoint } = await startAsEtcd(t, directory, flags);
  t.match(fs.realpathSync(at('data/member/kvorum/wal')), '/faster/kvorum-wal/log-');

  await runCommand(['snapshot', 'save', at('saved.db'), `--endpoints=${endpoint}`]);
  const places = [`--data-dir=${at('restored')}`, `--wal-dir=${at('new')}`];
  const restore = ['snapshot', 'restore', at('saved.db'), '--name=default', ...places];
  t.match(await runCommand(restore), { code: 0 });
  t.ok(fs.lstatSync(at('restored/member/kvorum/wal')).isDirectory());
});
