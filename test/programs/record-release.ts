/**
 * Records what a release offers and writes, into test/support/released/NAME/:
 *
 *   node test/programs/record-release.ts 0.9
 *
 * Everything recorded is produced by that release's own code. An existing record is never replaced.
 */

import { execFile, execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import t, { type Test } from 'tap';
import { createCluster } from '../support/cluster/processes.ts';
import { ROOT_LOGIN, readContents } from '../support/released/contents.ts';
import { type Killed, killCluster, killDowngrade } from '../support/released/killed-cluster.ts';
import { loggedEvents } from '../support/released/log-events.ts';
import { pipedOutput } from '../support/released/piped-output.ts';
import {
  DOWNGRADE,
  PREVIOUS,
  RELEASE_NAMES,
  RELEASES,
  recordPath,
  releasesSince,
} from '../support/released/releases.ts';
import { runningSurface } from '../support/released/running-surface.ts';
import { writeKeys, writeNewerParts } from '../support/released/writes.ts';
import { ROOT, unpackRelease } from '../support/upgrade/releases.ts';

const release = RELEASE_NAMES.find((name) => name === process.argv[2]);
if (release === undefined) throw new Error(`give one of ${RELEASE_NAMES.join(', ')}`);
const hasAuth = release !== '0.1';
const hasBackups = releasesSince('0.3').includes(release);
const unpacked = await unpackRelease(release);
const { directory, program, library, terminal } = unpacked;
const { connect }: typeof import('../../src/kvorum.ts') = await import(library);

async function run(args: readonly string[], cwd: string, main = program): Promise<string> {
  return (await promisify(execFile)(process.execPath, [main, ...args], { cwd })).stdout;
}

function save(name: string, content: string | Buffer): void {
  const path = recordPath(release!, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, content);
}

function saveJson(name: string, value: unknown): void {
  save(name, `${JSON.stringify(value, null, 2)}\n`);
}

/** Creates a file or folder of the record, unless it exists. */
function record(name: string, create: (t: Test) => Promise<void>): void {
  if (!existsSync(recordPath(release!, name))) t.test(name, create);
}

/** Like `record`, for what is kept only of the previous release. */
function recordInterface(name: string, create: (t: Test) => Promise<void>): void {
  if (release === PREVIOUS) record(name, create);
}

/** Data files are mostly zeros. */
function saveCompressed(folder: string, cwd: string, pattern: string): void {
  for (const name of globSync(pattern, { cwd })) {
    const path = join(cwd, name);
    const isKept = statSync(path).isFile() && !name.endsWith('events');
    if (isKept) save(join(folder, `${name}.gz`), gzipSync(readFileSync(path), { level: 9 }));
  }
}

function saveCluster(folder: string, { directory, contents }: Killed): void {
  saveCompressed(folder, directory, '{nodes.conf,node-?/**/*}');
  save(join(folder, 'contents.json.gz'), gzipSync(JSON.stringify(contents)));
}

t.setTimeout(900_000);

recordInterface('surface.json', async (t) => {
  const { runCommand } = await import(terminal);
  const surface = await runningSurface(t, program, {
    directory,
    run: async (args) => (await runCommand(args)).out,
  });
  saveJson('surface.json', surface);
});

recordInterface('events.json', async () => saveJson('events.json', loggedEvents(directory)));

recordInterface('piped.json', async (t) => {
  saveJson('piped.json', await pipedOutput(t, program));
});

record('files', async (t) => {
  const cluster = await createCluster(t, { size: 1 });
  const { directory: cwd, endpoints } = cluster;
  await cluster.start(0, hasBackups ? ['--backup-target', join(cwd, 'backups')] : [], {}, program);
  const login = hasAuth ? ROOT_LOGIN : {};
  const flags = ['--endpoints', endpoints.join()];
  if (hasAuth) flags.push('--user', `${ROOT_LOGIN.user}:${ROOT_LOGIN.password}`);
  const client = connect({ endpoints, ...login });
  t.teardown(() => client.close());
  // The first snapshot is of the empty store, so a restore replays every kind of change.
  if (hasBackups) await run(['--endpoints', endpoints.join(), 'backup', 'wait'], cwd);
  await writeKeys(client);
  if (hasAuth) await writeNewerParts(client);
  if (releasesSince('0.4').includes(release)) {
    await run([...flags, 'quota', 'set', 'app/', '--keys=100', '--soft-bytes=1MB'], cwd);
    await run([...flags, 'rate-limit', 'set', 'user', 'reader', '--requests=1000'], cwd);
    await run([...flags, 'member', 'update', '0', '--zone=east'], cwd);
  }

  await run([...flags, 'snapshot', 'save', 'backup'], cwd);
  if (hasAuth) await run([...flags, 'snapshot', 'save', '--format', 'etcd', 'backup-etcd'], cwd);
  await run(['snapshot', 'restore', 'backup', '--id', '0', '--data-dir', 'restored'], cwd);
  writeFileSync(join(cwd, 'export'), await run([...flags, 'export'], cwd));
  const saved = await readContents(client, release);
  if (hasBackups) {
    await run([...flags, 'backup', 'wait'], cwd);
    cpSync(join(cwd, 'backups'), join(cwd, 'target'), { recursive: true });
  }

  // The node is killed before it flushes its store, so this write is only in the WAL.
  await client.put('only in the WAL', 'last');
  const crashed = await readContents(client, release);
  await cluster.kill(0);

  saveCompressed('files', cwd, '{nodes.conf,backup*,export,{node-0,restored,target}/**/*}');
  save('files/contents.json.gz', gzipSync(JSON.stringify({ saved, crashed })));
});

if (hasBackups) {
  record('encrypted', async (t) => {
    // The other records are made with today's packages, but this format is the package's work.
    const manifest = JSON.parse(readFileSync(join(directory, 'package.json'), 'utf8'));
    const cluster = await createCluster(t, { size: 1 });
    const { directory: cwd, endpoints } = cluster;
    const age = `age-encryption@${manifest.dependencies['age-encryption']}`;
    execFileSync('npm', ['install', '--no-save', '--ignore-scripts', `--prefix=${cwd}`, age]);
    const installed = join('node_modules', 'age-encryption');
    symlinkSync(join(cwd, installed), join(directory, installed));
    const source = join(directory, 'src/main.ts');
    const identity = await generateX25519Identity();
    writeFileSync(join(cwd, 'identity'), identity);
    const recipients = `--backup-recipients=${await identityToRecipient(identity)}`;
    const atNode = (...args: string[]) => run([`--endpoints=${endpoints}`, ...args], cwd, source);
    await cluster.start(0, ['--backup-target', join(cwd, 'backups'), recipients], {}, source);
    await atNode('backup', 'wait');
    await atNode('put', 'release', release);
    await atNode('backup', 'wait');
    if (release !== '0.3') await atNode('snapshot', 'save', 'snapshot', recipients);
    await cluster.kill(0);
    saveCompressed('encrypted', cwd, '{nodes.conf,identity,snapshot,backups/**/*}');
  });
}

record('cluster', async (t) => saveCluster('cluster', await killCluster(t, release, unpacked)));

if (release === DOWNGRADE.from) {
  record(DOWNGRADE.folder, async (t) => {
    saveCluster(DOWNGRADE.folder, await killDowngrade(t, unpacked));
  });
}

recordInterface('programs', async () => {
  const input = execFileSync('git', ['archive', RELEASES[release].commit, 'examples'], {
    cwd: ROOT,
  });
  execFileSync('tar', ['-x', '-C', directory], { input });
  saveCompressed('programs', join(directory, 'examples'), '**/*.{js,json,html,css}');
});
