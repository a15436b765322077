/** `kvorum diagnose` reads the files of every release, broken ones too, and changes none. */

import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { gunzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import type { JsonReport } from '../../../src/diagnose/report-file.ts';
import { openRunningFile } from '../../../src/node/start/running-file.ts';
import { AUTOMATIC_ORIGIN, ORIGIN_NAME } from '../../../src/node/start/standing-files.ts';
import { runCommand } from '../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../support/commands/one-node.ts';
import { RELEASE_NAMES, type ReleaseName, recordPath } from '../../support/released/releases.ts';

function unpack(t: Test, release: ReleaseName): string {
  const home = t.testdir();
  for (const name of fs.globSync('**/*.gz', { cwd: recordPath(release, 'files') })) {
    const path = join(home, name.slice(0, -'.gz'.length));
    fs.mkdirSync(dirname(path), { recursive: true });
    fs.writeFileSync(path, gunzipSync(fs.readFileSync(recordPath(release, 'files', name))));
  }
  return home;
}

/** Returns the name, the times and the content of everything in a directory. */
function fingerprintOf(home: string): string[] {
  const names = ['.', ...fs.readdirSync(home, { recursive: true, encoding: 'utf8' })];
  return names.sort().map((name) => {
    const stat = fs.lstatSync(join(home, name), { bigint: true });
    const content = stat.isFile() ? fs.readFileSync(join(home, name)) : '';
    const hash = createHash('sha1').update(content).digest('hex');
    return `${name} ${stat.mtimeNs} ${stat.ctimeNs} ${hash}`;
  });
}

async function diagnose(t: Test, home: string, ...names: string[]): Promise<JsonReport> {
  const before = fingerprintOf(home);
  const { out, err } = await runCommand([
    'diagnose',
    '-w',
    'json',
    ...names.map((name) => join(home, name)),
  ]);
  t.equal(err, '');
  t.strictSame(fingerprintOf(home), before, 'nothing has changed');
  return JSON.parse(out);
}

function overwrite(path: string, change: (bytes: Buffer) => Buffer): void {
  fs.writeFileSync(path, change(fs.readFileSync(path)));
}

const segmentOf = (home: string): string =>
  join(home, fs.globSync('node-0/wal/*.wal', { cwd: home })[0]!);

for (const release of RELEASE_NAMES) {
  t.test(`the directories and the snapshot of ${release} are read`, async (t) => {
    const home = unpack(t, release);
    const { saved, crashed } = JSON.parse(fs.readFileSync(join(home, 'contents.json'), 'utf8'));
    // Recovery would remove this draft.
    fs.writeFileSync(join(home, 'node-0/wal/draft.tmp'), 'draft');
    const intact = { isRevisionExact: true, walFault: /^$/, storeFault: /^$/ };
    t.match((await diagnose(t, home, 'node-0', 'backup', 'restored')).sources, [
      { kind: 'directory', nodeId: 0, revision: crashed.revision, ...intact },
      { kind: 'snapshot', revision: saved.revision },
      { kind: 'directory', bornId: /^[0-9a-f]{16}$/, ...intact },
    ]);
  });
}

for (const [layout, nodeDir] of [
  ['the current layout', 'etcd/member/kvorum'],
  ['the layout of an import by 0.2', 'etcd/kvorum'],
] as const) {
  t.test(`a directory of kvorum etcd is read in ${layout}, with its copies`, async (t) => {
    const home = unpack(t, '0.2');
    fs.mkdirSync(join(home, 'etcd/member'), { recursive: true });
    fs.renameSync(join(home, 'node-0'), join(home, nodeDir));
    fs.renameSync(join(home, 'restored'), join(home, nodeDir, 'set-aside-1'));
    const { sources } = await diagnose(t, home, 'etcd');
    const own = { dataDir: join(home, 'etcd'), nodeDir: join(home, nodeDir), launcher: 'etcd' };
    t.match(sources, [
      { kind: 'directory', home: own },
      { kind: 'set-aside', home: own },
    ]);
  });
}

t.test('a copy that a start would refuse is forced, with the flag that it needs', async (t) => {
  const home = unpack(t, '0.5');
  const [volume, member] = [join(home, 'etcd'), join(home, 'etcd/member')];
  fs.mkdirSync(member, { recursive: true });
  fs.renameSync(join(home, 'node-0'), join(member, 'kvorum'));
  openRunningFile(join(member, 'kvorum'), volume).write();
  const firstStart = async (): Promise<string | undefined> => {
    const { options } = await diagnose(t, home, 'etcd');
    return options.flatMap(({ steps }) => steps).find(({ action }) => action === 'start')
      ?.commands[0];
  };
  t.match(await firstStart(), /--data-dir \S+$/, 'after a crash, it just starts');

  const aside = join(volume, 'set-aside-1');
  fs.mkdirSync(aside);
  fs.renameSync(member, join(aside, 'member'));
  fs.mkdirSync(member);
  t.match(await firstStart(), /--force-new-cluster --accept-data-loss$/, 'set aside');

  fs.cpSync(join(aside, 'member'), member, { recursive: true });
  fs.rmSync(aside, { recursive: true });
  t.match(await firstStart(), /--force-new-cluster --accept-data-loss$/, 'copied back');
  t.match((await diagnose(t, home, 'etcd')).sources, [{ startFault: /^member\/ was replaced/ }]);
});

const STORE = 'node-0/store/store.lmdb';

const FAULTS: readonly (readonly [string, (home: string) => void, object])[] = [
  [
    'a lost WAL',
    (home) => fs.rmSync(join(home, 'node-0/wal'), { recursive: true }),
    { walFault: /missing/ },
  ],
  [
    'a corrupt WAL',
    (home) => overwrite(segmentOf(home), (bytes) => bytes.fill(0xff, 20, 24)),
    { walFault: /^wal\/.*the WAL is corrupt/, isRevisionExact: true },
  ],
  [
    'a truncated store',
    (home) => overwrite(join(home, STORE), (bytes) => bytes.subarray(0, 5_000)),
    { storeFault: /corrupt/, isRevisionExact: false, hasData: true },
  ],
  [
    'garbled pages',
    (home) => overwrite(join(home, STORE), (bytes) => bytes.fill(0x55, 3 * 4_096)),
    { storeFault: /corrupt/, walFault: /^$/ },
  ],
  [
    'a lost store and a whole WAL',
    (home) => fs.rmSync(join(home, 'node-0/store'), { recursive: true }),
    { storeFault: /^$/, isRevisionExact: true },
  ],
  ['a lost identity file', (home) => fs.rmSync(join(home, 'node-0/identity')), { nodeId: 0 }],
];

for (const [name, cause, expected] of FAULTS) {
  t.test(`a directory with ${name} is described`, async (t) => {
    const home = unpack(t, '0.3');
    cause(home);
    t.match((await diagnose(t, home, 'node-0')).sources, [expected]);
  });
}

t.test('a restored directory cannot rebuild a lost store from its WAL', async (t) => {
  const home = unpack(t, '0.3');
  fs.rmSync(join(home, 'restored/store'), { recursive: true });
  const { sources } = await diagnose(t, home, 'restored');
  t.match(sources, [{ storeFault: /but the WAL starts after/, isRevisionExact: false }]);
});

t.test('unreadable sources are reported beside the others', async (t) => {
  const home = unpack(t, '0.3');
  fs.writeFileSync(join(home, 'restored/identity'), 'format 99\n');
  fs.writeFileSync(join(home, 'report'), '{"diagnosis":1,"sources":[{"kind":"member"}]}');
  const report = await diagnose(t, home, 'gone', 'nodes.conf', '.', 'restored', 'report', 'node-0');
  t.equal(report.sources.length, 1);
  t.match(
    report.unreadable.map(({ reason }) => reason),
    [/does not exist/, /snapshot/, /neither a data directory/, /format 99/, /altered/],
  );
  t.match(await runCommand(['diagnose', join(home, 'gone')]), { exitCode: 1, out: /Not read/ });
  const { out } = await runCommand(['diagnose', 's3://user:secret@bucket']);
  t.notMatch(out, 'secret');
});

t.test('a directory with only certificates or a failed restore is empty', async (t) => {
  const home = t.testdir({ data: { fixtures: {}, 'lost+found': {}, '.restoring': {} } });
  const { sources, unreadable } = await diagnose(t, home, 'data');
  t.strictSame(unreadable, []);
  t.match(sources, [{ kind: 'directory', location: join(home, 'data') }]);
});

t.test('a directory in use is read without disturbing its member', async (t) => {
  const { client, endpoint, run } = await startOneNode(t);
  const { revision } = await client.put('k', 'v');
  const running: JsonReport = JSON.parse((await run('diagnose -w json')).out);
  t.match(running, { verdict: 'healthy', sources: [{ kind: 'member', revision }] });
  const { dataDir } = running.sources[0]!.home!;
  const report: JsonReport = JSON.parse(
    (await runCommand(['diagnose', '-w', 'json', dataDir])).out,
  );
  t.match(report, { verdict: 'unknown', sources: [{ isInUse: true, revision }] });
  t.match(report.options[0]!.steps[0]!.commands[0], `--endpoints ${endpoint}`);
  t.match(JSON.parse((await run(['diagnose', '-w', 'json', dataDir])).out).sources, { length: 1 });
  t.equal((await client.put('k', 'w')).revision, revision + 1);
});

t.test('a directory shows that it was restored automatically', async (t) => {
  const home = unpack(t, '0.9');
  t.equal((await diagnose(t, home, 'restored')).sources[0]?.isAutoRestored, undefined);
  fs.writeFileSync(join(home, 'restored', ORIGIN_NAME), AUTOMATIC_ORIGIN);
  t.equal((await diagnose(t, home, 'restored')).sources[0]?.isAutoRestored, true);
});
