/** Servers with `--replicas` or `--root-password-file`, in this process and in plaintext. */

import { existsSync, mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import t, { type Test } from 'tap';
import type { ClientOptions } from '../../../../include/client.ts';
import { FaultKind } from '../../../../include/node.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import type { ServerConfig } from '../../../../include/server.ts';
import { createClient } from '../../../../src/client/create-client.ts';
import { readServerSettings } from '../../../../src/commands/server/flags.ts';
import { readServeConfig } from '../../../../src/commands/server/serve-config.ts';
import { createTerminal } from '../../../../src/commands/terminal/terminal.ts';
import { openVacantPort } from '../../../../src/server/bootstrap/await-peer.ts';
import { writeReplicaState } from '../../../../src/server/bootstrap/replica-state.ts';
import { probeResponse } from '../../../../src/server/bootstrap/vacancy.ts';
import { type Server, startServer } from '../../../../src/server/server.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { until } from '../../../support/wait.ts';

const HOST = '127.0.0.1';
const ROOT = { user: 'root', password: 'secret' };

function configOf(flags: Readonly<Record<string, string>>): ServerConfig {
  const streams = { input: undefined, output: new PassThrough(), errorOutput: new PassThrough() };
  const settings = readServerSettings({ 'bcrypt-cost': '4', ...flags }, {});
  return readServeConfig(settings, createTerminal(streams, {}));
}

/** Three replicas that differ in their ports, because tests have no host names. */
async function createSet(t: Test, hasAuth: boolean) {
  const directory = temporaryDirectory(t);
  const passwordFile = join(directory, 'password');
  writeFileSync(passwordFile, `${ROOT.password}\n`);
  const replicas = (await freePorts(3)).map((port) => ({ host: HOST, port }));
  const servers: Server[] = [];
  const notices = ['', '', ''];
  const failures: unknown[] = [];
  const dataDir = (ordinal: number): string => join(directory, String(ordinal));
  const start = async (ordinal: number, changes: Partial<ServerConfig> = {}): Promise<Server> => {
    const flags = { replicas: '3', listen: `kv-${ordinal}:1`, 'data-dir': dataDir(ordinal) };
    const config: ServerConfig = {
      ...configOf({ ...flags, 'root-password-file': hasAuth ? passwordFile : '' }),
      advertisePeerUrls: [replicas[ordinal]!],
      bootstrap: { kind: 'replica', replicas, ordinal },
      log: undefined,
      ...changes,
    };
    notices[ordinal] = '';
    servers[ordinal] = await startServer(config, {
      isEmbedded: true,
      onFatal: (cause) => failures.push(cause),
      onNotice: (line) => {
        notices[ordinal] += line;
      },
    });
    return servers[ordinal];
  };
  const endpoints = replicas.map(({ port }) => `${HOST}:${port}`);
  const open = (login: Partial<ClientOptions> = hasAuth ? ROOT : {}) => {
    const client = createClient({ endpoints, requestTimeoutMs: 120_000, ...login });
    t.teardown(() => client.close());
    return client;
  };
  const wipe = async (ordinal: number): Promise<void> => {
    await servers[ordinal]!.stop();
    rmSync(dataDir(ordinal), { recursive: true });
  };
  const voting = (...ordinals: number[]): Promise<unknown> =>
    until(() =>
      ordinals.every((ordinal) => {
        const { raft } = servers[ordinal]!.node().member;
        const { voters, outgoing, incarnations } = raft.configuration;
        const isAdmitted = incarnations?.members.every((member) => member.isAdmitted);
        const isSettled = outgoing.length === 0 && isAdmitted && !raft.claim?.isRejoining;
        return voters.includes(raft.id) && isSettled;
      }),
    );
  t.teardown(() => Promise.all(servers.map((server) => server.stop())));
  return { replicas, servers, notices, failures, dataDir, start, open, wipe, voting };
}

/** Retries a membership change that met another one. */
async function change(attempt: () => Promise<unknown>): Promise<void> {
  await until(() =>
    attempt().catch((cause) => {
      if (cause.code !== ErrorCode.ChangeUnderWay) throw cause;
    }),
  );
}

t.setTimeout(600_000);

for (const hasAuth of [false, true]) {
  t.test(`replica 0 founds a cluster only if no replica has data; auth: ${hasAuth}`, async (t) => {
    const { servers, notices, start, open, wipe, voting } = await createSet(t, hasAuth);
    const early = [start(0), start(1)];
    await until(() => notices[0]!.includes('Waiting to join'));
    t.equal(servers.length, 0, 'it waits for replica 2');
    await Promise.all([...early, start(2)]);
    await voting(0, 1, 2);
    const client = open();
    const { clusterId } = await client.put('a', '1');
    if (hasAuth) await t.rejects(open({}).put('a', '2'), { code: ErrorCode.UserEmpty });

    await Promise.all([wipe(0), servers[1]!.stop(), servers[2]!.stop()]);
    const first = start(0);
    await until(() => notices[0]!.includes('no member is running'));
    await Promise.all([first, start(1), start(2)]);
    await voting(0, 1, 2);
    t.notMatch(notices[0], 'founding');
    t.match(await client.range('a'), { clusterId, count: 1 });
  });
}

t.test('a removed replica keeps its data, and returns only when it is added', async (t) => {
  const set = await createSet(t, false);
  const { servers, notices, failures, start, voting } = set;
  await Promise.all([0, 1, 2].map((ordinal) => start(ordinal)));
  await voting(0, 1, 2);
  const client = set.open();
  await servers[2]!.stop();
  await change(() => client.removeMember(2));
  await start(2);
  await until(() => failures.length > 0);
  t.match(failures, [{ kind: FaultKind.MemberRemoved }], 'it learns of the removal from a peer');

  const restarted = start(2);
  await until(() => notices[2]!.includes('not a member'));
  t.ok(existsSync(join(set.dataDir(2), 'store')));
  mkdirSync(join(set.dataDir(2), 'set-aside-1'));
  await change(() => client.addMember({ address: HOST, port: set.replicas[2]!.port }));
  t.equal((await restarted).id, 3);
  await voting(2);
  t.ok(existsSync(join(set.dataDir(2), 'set-aside-1')), 'other files are not deleted');
  const aside = /data to (.*set-aside-.*)/.exec(notices[2]!)![1]!;
  for (const name of ['identity', 'store', 'wal']) t.ok(readdirSync(aside).includes(name), name);
});

for (const removed of [0, 1]) {
  t.test(`no cluster is founded while replica ${removed} has removed data`, async (t) => {
    const { replicas, notices, dataDir, start } = await createSet(t, false);
    writeReplicaState(dataDir(removed), 'removed');
    const waiting = [0, 1].map((ordinal) => start(ordinal));
    const last = await openVacantPort(
      [{ address: HOST, port: replicas[2]!.port }],
      undefined,
      (observations) => probeResponse(replicas[2]!, undefined, observations),
    );
    const reason = /no member is running; a removed member's data on .* run kvorum diagnose/;
    await until(() => reason.test(notices[0]!) || notices[0]!.includes('founding'));
    t.notMatch(notices[0], 'founding');
    for (const command of ['status', 'diagnose']) {
      const { out, err } = await runCommand([command, `--endpoints=${HOST}:${replicas[0]!.port}`]);
      const said = `${out} ${err}`.replace(/\s+/g, ' ');
      t.match(said, 'Waiting to join the cluster: no member is running', command);
    }
    await last.close();
    // Both starts end once a cluster lists their addresses.
    const [first, second, own] = replicas;
    await start(2, { bootstrap: { kind: 'replica', replicas: [own!], ordinal: 0 } });
    const client = createClient({ endpoints: [`${HOST}:${own!.port}`], requestTimeoutMs: 120_000 });
    t.teardown(() => client.close());
    const changes = [first!, second!].map(({ port }) => ({ add: { address: HOST, port } }));
    await change(() => client.changeMembers(changes));
    await Promise.all(waiting);
  });
}

t.test('no cluster is founded while a member beyond the count dials', async (t) => {
  const { replicas, servers, notices, start, open, wipe, voting } = await createSet(t, false);
  await Promise.all([0, 1, 2].map((ordinal) => start(ordinal)));
  await voting(0, 1, 2);
  const { clusterId } = await open().put('a', '1');
  await Promise.all([wipe(0), servers[1]!.stop()]);
  const bootstrap = { kind: 'replica', replicas: replicas.slice(0, 2), ordinal: 0 } as const;
  // Replica 1 responds as vacant, and only replica 2, which is not probed, dials.
  const seen = { listenedMs: Number.POSITIVE_INFINITY, firstPeer: undefined };
  const second = await openVacantPort([{ address: HOST, port: replicas[1]!.port }], undefined, () =>
    probeResponse(replicas[1]!, undefined, seen),
  );
  const first = start(0, { bootstrap });
  await until(() => /member 2 of an existing cluster|founding/.test(notices[0]!));
  t.notMatch(notices[0], 'founding');
  await second.close();
  await Promise.all([first, start(1)]);
  t.match(await open().range('a'), { clusterId, count: 1 });
});

t.test('a force with a token happens once', async (t) => {
  const { replicas, servers, start, open, wipe, voting } = await createSet(t, false);
  await Promise.all([0, 1, 2].map((ordinal) => start(ordinal)));
  await voting(0, 1, 2);
  await Promise.all([wipe(1), wipe(2)]);
  const restart = async (token: string) => {
    await servers[0]!.stop();
    await start(0, { forceNewCluster: { bumpRevision: 1_000, token } });
    return (await open().members()).members.map(({ id }) => id);
  };
  t.strictSame(await restart('a'), [0]);
  await change(() => open().addMember({ address: HOST, port: replicas[1]!.port }));
  t.strictSame(await restart('a'), [0, 3]);
  t.strictSame(await restart('b'), [0]);
  t.throws(() => configOf({ 'force-token': 'a' }), /requires --force-new-cluster and --replicas/);
});

t.test('authentication is enabled later, and a set password is kept from then on', async (t) => {
  const set = await createSet(t, true);
  const bootstrap = { kind: 'replica', replicas: set.replicas.slice(0, 1), ordinal: 0 } as const;
  const first = await set.start(0, { bootstrap, rootPasswordFile: undefined });
  const anonymous = set.open({});
  await anonymous.addUser('root');
  await first.stop();
  const second = await set.start(0, { bootstrap });
  await until(() => second.node().member.store.auth.status().isEnabled);
  await set.open().setPassword('root', 'changed');
  await second.stop();
  await set.start(0, { bootstrap });
  await t.resolves(set.open({ ...ROOT, password: 'changed' }).put('a', '1'));
});

t.test('an invalid root password file stops the start', async (t) => {
  const directory = t.testdir({ empty: '\n', lines: 'a\nb\n', long: 'x'.repeat(73) });
  const start = (name: string): Promise<Server> => {
    const flags = { replicas: '1', listen: 'kv-0:1', 'root-password-file': join(directory, name) };
    return startServer(configOf(flags), { onFatal: () => {} });
  };
  for (const name of ['empty', 'lines', 'long']) {
    await t.rejects(start(name), /is invalid: expected one line of 1 to 72 bytes/, name);
  }
  await t.rejects(start('missing'), /cannot read the root password file/);
});

t.test('a replica derives its set and its name from its host name', async (t) => {
  const config = configOf({ replicas: '2', listen: 'a-1-4.b-2.c:7001', 'client-port': '2379' });
  const replicas = ['a-1-0.b-2.c', 'a-1-1.b-2.c'].map((host) => ({ host, port: 7001 }));
  t.strictSame(config.bootstrap, { kind: 'replica', replicas, ordinal: 4 });
  t.match(config, { name: 'a-1-4', listenClientUrls: [{ host: '0.0.0.0', isDualStack: true }] });
  t.throws(() => configOf({ replicas: '2', listen: 'kv.a-1:1' }), /host name with its ordinal/);
  t.throws(() => configOf({ replicas: '2' }), /--replicas needs --listen/);
  t.match(configOf({ replicas: '1', listen: 'a-0:1', join: 'b:1' }).warnings, [
    /--join is ignored/,
  ]);
});
