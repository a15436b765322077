/** The library, the command line and the types of the previous release, against today's code. */

import { spawnSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import t, { type Test } from 'tap';
import { PROTOCOL_VERSION } from '../../include/rpc.ts';
import {
  createCluster,
  type ProcessCluster,
  runCommand,
  startCluster,
} from '../support/cluster/processes.ts';
import { exportedNames } from '../support/released/exported-names.ts';
import { PREVIOUS } from '../support/released/releases.ts';
import { isRemoved } from '../support/released/removed-exports.ts';
import { needsHistory, ROOT, type Unpacked, unpackRelease } from '../support/upgrade/releases.ts';

/** Objects that only kvorum creates. They gain members, so a program's own copy is not checked. */
const HANDLES = ['Client', 'ConnectedClient', 'OperatorClient', 'EmbeddedNode', 'Raft'];

/** Not checked as results: unions that have gained cases, and the state of the Raft core. */
const NO_RESULTS = ['Raft', 'RaftEvent', 'Ready', 'createRaft', 'ready'];

/** Not compared: types that only kvorum's members exchange, and whose shape has changed. */
const RESHAPED: readonly string[] = [];

/** The changes that the changelog names, as edits of the previous release's headers. */
const UPGRADE: readonly (readonly [file: string, from: RegExp, to: string])[] = [];

t.setTimeout(600_000);

async function useLibrary(t: Test, { library }: Unpacked, follower: string): Promise<void> {
  const old: typeof import('../../src/kvorum.ts') = await import(library);
  const client = old.connect({ endpoints: [follower], requestTimeoutMs: 60_000 });
  t.teardown(() => client.close());
  const { revision } = await client.put('a', '1');
  t.match(await client.compareAndSwap('a', { value: '1' }, '2'), { succeeded: true });
  t.equal(String((await client.get('a', { revision }))?.value), '1');
  for await (const { events } of client.watch('a', { startRevision: revision + 1 })) {
    t.equal(String(events[0]?.kv.value), '2');
    break;
  }
  const lease = await client.holdLease(60);
  await client.put('leased', '1', { lease: lease.id });
  await lease.release();
  t.equal(await client.get('leased'), undefined);
  const held = await old.createLock(client, 'lock').acquire();
  t.ok(held.token > revision);
  await held.release();
  await old.transact(client, async (memory) => memory.put('b', `${await memory.get('a')}!`));
  t.equal(String((await client.get('b'))?.value), '2!');
  t.equal((await client.members()).members.length, 3);
  await t.rejects(client.revokeLease(1n), { code: old.ErrorCode.LeaseNotFound });
  await runCommand(['--endpoints', follower, 'quota', 'set', 'full/', '--bytes=1']);
  const code = old.ErrorCode.QuotaExceeded;
  await t.rejects(client.put('full/a', ''), { code, message: /"full\/"/ });
}

async function useCommands(t: Test, { program }: Unpacked, cluster: ProcessCluster): Promise<void> {
  const how = { cwd: cluster.directory, program };
  const old = (line: string, input = '') =>
    runCommand(['--endpoints', cluster.endpoints[0]!, ...line.split(' ')], { ...how, input });
  t.match(await old('put c 1'), { code: 0, output: 'OK\n' });
  t.match(await old('txn', 'value("c") = "1"\n\nput c 2\n\n\n'), { code: 0, output: /^SUCCESS/ });
  t.match(await old('get c'), { code: 0, output: 'c\n2\n' });
  t.match(await old('status'), { code: 0, output: /leader/ });
  t.match(await old('snapshot save old.backup'), { code: 0 });
  const restore = ['snapshot', 'restore', 'old.backup', '--id=0', '--data-dir=restored'];
  t.match(await runCommand(restore, { cwd: how.cwd }), { code: 0 }, 'today restores its backup');

  await runCommand(['--endpoints', cluster.endpoints[0]!, 'snapshot', 'save', 'new.backup'], {
    cwd: how.cwd,
  });
  const { code, errorOutput } = await old('snapshot status new.backup');
  t.equal(code, 0, `it reads today's backup: ${errorOutput}`);
}

/** Restores the backup that useCommands saved as the read-only copy of a migration. */
async function writeToCopy(t: Test, { program }: Unpacked, source: ProcessCluster): Promise<void> {
  const copy = await createCluster(t, { size: 1 });
  const how = { cwd: copy.directory };
  const restore = ['snapshot', 'restore', join(source.directory, 'new.backup'), '--copy'];
  t.match(await runCommand([...restore, '--id=0', '--data-dir=node-0'], how), { code: 0 });
  await copy.start(0);
  const put = ['--endpoints', copy.endpoints[0]!, '--command-timeout=20s', 'put', 'a', '1'];
  t.match(await runCommand(put, { ...how, program }), { errorOutput: /read-only copy/ });
}

/** Returns arguments for each generic type of a release's library, such as `<string, string>`. */
function typeArgumentsIn(directory: string): Map<string, string> {
  const files = globSync('{include,src/client}/**/*.ts', { cwd: directory });
  const text = files.map((file) => readFileSync(join(directory, file), 'utf8')).join('\n');
  const found = [...text.matchAll(/^export type (\w+)<([\w, ']+?)(?:, \w+ = \w+)?>/gm)];
  // A parameter that extends a literal gets that literal.
  const fill = (list: string): string =>
    list.replace(/\w+(?: extends ('\w+'))?/g, (_, literal) => literal ?? 'string');
  return new Map(found.map(([, name, list]) => [name!, `<${fill(list!)}>`]));
}

/** Returns TypeScript that passes old values to today's API and uses its results as old ones. */
async function compatibilityChecks(directory: string, entry: string): Promise<string> {
  const path = join(directory, entry);
  const values = await import(path);
  const handles = HANDLES.filter((name) => exportedNames(path).includes(name));
  const typeArguments = entry.endsWith('raft.ts') ? undefined : typeArgumentsIn(directory);
  const swapped = handles.map((name) => `T[K] extends Old.${name} ? New.${name} : `).join('');
  const lines = [
    `import type * as Old from '${path}';`,
    `import * as New from '${relative(directory, join(ROOT, entry))}';`,
    `type Arguments<T> = { [K in keyof T]: ${swapped}T[K] };`,
  ];
  for (const name of exportedNames(path).filter((each) => !isRemoved(each))) {
    if (RESHAPED.includes(name)) continue;
    const [value, isResult] = [values[name], !NO_RESULTS.includes(name)];
    if (value === undefined) {
      const type = name + (typeArguments?.get(name) ?? '');
      if (!HANDLES.includes(name)) lines.push(`(old: Old.${type}): New.${type} => old;`);
      if (isResult) lines.push(`(today: New.${type}): Old.${type} => today;`);
    } else if (typeof value === 'function' && /^[a-z]/.test(name)) {
      const result = isResult ? `ReturnType<typeof Old.${name}>` : 'unknown';
      const args = `Arguments<Parameters<typeof Old.${name}>>`;
      lines.push(`(...args: ${args}): ${result} => New.${name}(...args);`);
    }
  }
  return lines.join('\n');
}

/** Every way to connect gives a ConnectedClient, which is also what a program's `Client` takes. */
const CONNECTING = `
  declare const options: Old.ClientOptions;
  for (const client of [
    Api.connect(),
    Api.connect('a:1'),
    Api.connect(['a:1'], { user: 'ann' }),
    Api.connect({ user: 'ann' }),
    Api.connect(options),
    (await Api.createNode({ dataDir: 'data' })).client(),
  ]) {
    client satisfies Api.Client;
    await using lock = await client.namespace('a/').lock('b');
    await client.setQuota('a/', { hardKeys: 1 });
    // @ts-expect-error: the client is typed, not any
    client.missing(lock);
  }
`;

/** Writes the code that must compile into a release's directory, and returns its files. */
async function writeTypeChecks({ directory }: Unpacked): Promise<string[]> {
  for (const [name, from, to] of UPGRADE) {
    const header = join(directory, `include/${name}.ts`);
    writeFileSync(header, readFileSync(header, 'utf8').replace(from, to));
  }
  const files: string[] = [];
  for (const entry of ['kvorum', 'raft']) {
    files.push(join(directory, `check-${entry}.ts`));
    writeFileSync(files.at(-1)!, await compatibilityChecks(directory, `src/${entry}.ts`));
  }
  const today = relative(directory, join(ROOT, 'src/kvorum.ts'));
  const imports = `import type * as Old from './src/kvorum.ts'; import * as Api from '${today}';`;
  files.push(join(directory, 'connecting.ts'));
  writeFileSync(files.at(-1)!, `${imports}${CONNECTING}`);
  return files;
}

async function checkTypes(t: Test, unpacked: Unpacked): Promise<void> {
  const files = [join(ROOT, 'src/gateway/ui/files.d.ts'), ...(await writeTypeChecks(unpacked))];
  const project = join(unpacked.directory, 'tsconfig.json');
  writeFileSync(
    project,
    JSON.stringify({ extends: join(ROOT, 'tsconfig.json'), include: [], files }),
  );
  const tsc = join(ROOT, 'node_modules/.bin/tsc');
  // Each further checker would resolve the shared types again, in memory of its own.
  const args = ['-p', project, '--checkers', '1'];
  const { stdout, stderr, signal } = spawnSync(tsc, args, { encoding: 'utf8' });
  // The release's own source no longer matches its edited headers.
  const errors = stdout.split(/^(?=\S)/m).filter((error) => !/^\S*\/release\/src\/|^$/.test(error));
  t.strictSame({ errors, stderr, signal }, { errors: [], stderr: '', signal: null });
}

t.test(`programs of ${PREVIOUS} still work`, needsHistory(), async (t) => {
  const unpacked = await unpackRelease(PREVIOUS);
  const cluster = await startCluster(t);
  await cluster.untilVersion([0, 1, 2], PROTOCOL_VERSION);
  const follower = cluster.endpoints[((await cluster.leader()).nodeId + 1) % 3]!;
  await t.test('its library works through a follower', (t) => useLibrary(t, unpacked, follower));
  await t.test('its command line works', (t) => useCommands(t, unpacked, cluster));
  await t.test('a copy says why it rejects a write', (t) => writeToCopy(t, unpacked, cluster));
  await t.test('code written for its types compiles', (t) => checkTypes(t, unpacked));
});
