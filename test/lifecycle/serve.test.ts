/** One `kvorum serve` cluster per security mode goes through the lifecycle operations in turn. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { AuthAction } from '../../include/kvstore.ts';
import { PROTOCOL_VERSION } from '../../include/rpc.ts';
import { BCRYPT_COST_MIN } from '../../src/base/passwords/passwords.ts';
import { runCommand } from '../support/cluster/processes.ts';
import { Deployment, endpointOf, type Server } from '../support/lifecycle/deployment.ts';
import { clientFlags, GUEST_USER, MODES, ROOT_USER } from '../support/lifecycle/security.ts';
import { keepTemporaryFilesInMemory } from '../support/memory-directory.ts';
import { PREVIOUS } from '../support/released/releases.ts';
import { needsHistory, unpackRelease } from '../support/upgrade/releases.ts';
import { nextPoll, until } from '../support/wait.ts';

keepTemporaryFilesInMemory();
t.setTimeout(900_000);

function serveArgs({ security }: Deployment, { name }: Server, place: string[]): string[] {
  const { certFile, keyFile, trustedCaFile } = security.server;
  const tls = [`--cert-file=${certFile}`, `--key-file=${keyFile}`];
  return [
    ...['serve', ...place, `--data-dir=${name}`, '--bcrypt-cost=4'],
    ...(security.tls === 'none' ? [] : [...tls, `--trusted-ca-file=${trustedCaFile}`]),
    ...(security.tls === 'mutual' ? ['--client-cert-auth'] : []),
  ];
}

/** Starts three members from a nodes.conf, and enables authentication if the mode has it. */
async function found(cluster: Deployment, program: string): Promise<void> {
  let conf = '';
  for (const id of [0, 1, 2]) {
    const server = await cluster.addServer();
    server.args = serveArgs(cluster, server, [`--id=${id}`, '--conf=nodes.conf']);
    conf += `${id} 127.0.0.1 ${server.peerPort} client=${server.clientPort}\n`;
    cluster.members.push(server);
  }
  writeFileSync(join(cluster.directory, 'nodes.conf'), conf);
  await Promise.all(cluster.members.map((server) => cluster.start(server, program)));
  const { hasAuth, operator } = cluster.security;
  await cluster.withClient(
    async (client) => {
      // Users need a cluster version above the initial one.
      for (const endpoint of cluster.members.map(endpointOf)) {
        await until(async () => (await client.status({ endpoint })).clusterVersion > 1, {
          pause: nextPoll,
        });
      }
      if (!hasAuth) return;
      await client.addUser(GUEST_USER.user, { password: GUEST_USER.password });
      // Every start of a member verifies both hashes, so the second has the minimum cost.
      const passwordHash = await client.hashPassword(ROOT_USER.password, BCRYPT_COST_MIN);
      await client.changeAuth({ action: AuthAction.UserAdd, user: ROOT_USER.user, passwordHash });
      await client.grantRole(ROOT_USER.user, 'root');
      await client.enableAuth();
    },
    { tls: operator.tls },
  );
  await cluster.write('by the previous release');
}

async function upgrade(cluster: Deployment): Promise<void> {
  for (const server of cluster.members) {
    await cluster.stop(server);
    await cluster.write(`while ${server.name} is upgraded`);
    await cluster.start(server);
  }
  await cluster.withClient(async (client) => {
    await until(async () => (await client.status()).clusterVersion === PROTOCOL_VERSION, {
      pause: nextPoll,
    });
  });
}

/** Kills all members at once, as a power failure does. */
async function restart(cluster: Deployment): Promise<void> {
  await Promise.all(cluster.members.map((server) => cluster.stop(server, 'SIGKILL')));
  await Promise.all(cluster.members.map((server) => cluster.start(server)));
}

/** Restores a backup to the servers of nodes.conf. */
async function restore(t: Test, cluster: Deployment, founders: Server[]): Promise<void> {
  const run = async (args: readonly string[]): Promise<void> => {
    const { code, errorOutput } = await runCommand(args, { cwd: cluster.directory });
    t.equal(code, 0, `${args.slice(0, 2).join(' ')} ${errorOutput}`);
  };
  const source = [`--endpoints=${endpointOf(cluster.members[0]!)}`, '--command-timeout=120s'];
  await run(['snapshot', 'save', 'backup', ...source, ...clientFlags(cluster.security.operator)]);
  const saved = { ...cluster.acknowledged };
  for (const value of ['not', 'in the backup']) await cluster.write(value);
  await Promise.all(cluster.members.map((server) => cluster.stop(server, 'SIGKILL')));
  cluster.members = founders;
  for (const [id, server] of founders.entries()) {
    cluster.erase(server);
    const place = [`--id=${id}`, '--conf=nodes.conf', `--data-dir=${server.name}`];
    await run(['snapshot', 'restore', 'backup', ...place]);
  }
  cluster.acknowledged = saved;
  await Promise.all(cluster.members.map((server) => cluster.start(server)));
}

/** Returns a server that joins the current members when it is started. */
async function addJoiner(cluster: Deployment): Promise<Server> {
  const server = await cluster.addServer();
  server.args = serveArgs(cluster, server, [
    `--join=${cluster.members.map(endpointOf)}`,
    `--listen=${endpointOf(server)}`,
    `--client-port=${server.clientPort}`,
  ]);
  return server;
}

async function joinMember(t: Test, cluster: Deployment): Promise<void> {
  const server = await addJoiner(cluster);
  if (cluster.security.hasAuth) {
    await t.rejects(
      cluster.start(server),
      /authentication is enabled.* member add/,
      'a server cannot add itself',
    );
    const member = { address: '127.0.0.1', port: server.peerPort };
    await cluster.withClient((client) => client.addMember(member));
  }
  await cluster.start(server);
  cluster.members.push(server);
}

/** Replaces a founding member whose machine is lost. */
async function replace(cluster: Deployment): Promise<void> {
  const [lostId = -1] = await cluster.untilVoters();
  const server = await addJoiner(cluster);
  await cluster.stop(cluster.members.shift()!, 'SIGKILL');
  await cluster.write('while a member is lost');
  const add = { address: '127.0.0.1', port: server.peerPort };
  await cluster.withClient((client) => client.changeMembers([{ add }, { remove: lostId }]));
  await cluster.start(server);
  cluster.members.push(server);
}

let previousRelease: Promise<{ readonly program: string }> | undefined;

for (const mode of MODES) {
  t.test(`a cluster with ${mode.name} keeps its data and protection`, needsHistory(), async (t) => {
    previousRelease ??= unpackRelease(PREVIOUS);
    const cluster = await Deployment.create(t, mode);
    await found(cluster, (await previousRelease).program);
    const founders = [...cluster.members];
    await cluster.step(t, `a rolling upgrade from ${PREVIOUS}`, () => upgrade(cluster));
    await cluster.step(t, 'a restart', () => restart(cluster));
    await cluster.step(t, 'a join', (t) => joinMember(t, cluster));
    await cluster.step(t, 'a replacement', () => replace(cluster));
    const [founder, , joiner] = cluster.members;
    await cluster.step(t, 'a wipe of a founding member', () => cluster.wipe(founder!));
    await cluster.step(t, 'a wipe of a member that joined', () => cluster.wipe(joiner!));
    await cluster.step(t, 'a restore', (t) => restore(t, cluster, founders));
    await cluster.step(t, 'a wipe of a restored member', () => cluster.wipe(founder!));
  });
}
