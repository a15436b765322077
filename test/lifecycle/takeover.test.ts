/**
 * In each security mode, `kvorum etcd` takes over the data directory of a real etcd with the same
 * flags, and the cluster then grows as an etcd cluster does.
 */

import t, { type Test } from 'tap';
import { Child } from '../support/child.ts';
import { etcdctl } from '../support/conformance/etcdctl.ts';
import { Deployment, type Server } from '../support/lifecycle/deployment.ts';
import { callGateway, PREFIX } from '../support/lifecycle/requests.ts';
import { clientFlags, GUEST_USER, MODES, ROOT_USER } from '../support/lifecycle/security.ts';
import { needs } from '../support/requirements.ts';

t.setTimeout(900_000);

function clientUrl({ security }: Deployment, { clientPort }: Server): string {
  return `${security.tls === 'none' ? 'http' : 'https'}://127.0.0.1:${clientPort}`;
}

function peerUrl({ security }: Deployment, { peerPort }: Server): string {
  return `${security.tls === 'mutual' ? 'https' : 'http'}://127.0.0.1:${peerPort}`;
}

/** Returns etcd's flags for a server that starts beside the current members. */
function etcdFlags(cluster: Deployment, server: Server): string[] {
  const { certFile, keyFile, trustedCaFile } = cluster.security.server;
  const mutual = (prefix: string): string[] => [
    ...[`${prefix}cert-file=${certFile}`, `${prefix}key-file=${keyFile}`],
    ...[`${prefix}trusted-ca-file=${trustedCaFile}`, `${prefix}client-cert-auth`],
  ];
  const tls = {
    none: [],
    server: [`--cert-file=${certFile}`, `--key-file=${keyFile}`],
    mutual: [...mutual('--'), ...mutual('--peer-')],
  };
  const [client, peer] = [clientUrl(cluster, server), peerUrl(cluster, server)];
  const all = [...cluster.members, server].map((each) => `${each.name}=${peerUrl(cluster, each)}`);
  return [
    ...[`--name=${server.name}`, `--data-dir=${server.name}`, `--initial-cluster=${all}`],
    `--initial-cluster-state=${cluster.members.length === 0 ? 'new' : 'existing'}`,
    ...[`--listen-client-urls=${client}`, `--advertise-client-urls=${client}`],
    ...[`--listen-peer-urls=${peer}`, `--initial-advertise-peer-urls=${peer}`],
    ...['--logger=zap', '--log-outputs=stdout', '--bcrypt-cost=4', ...tls[cluster.security.tls]],
  ];
}

/** Runs a real etcd on a server until it has data, and users if the mode has them. */
async function runEtcd(t: Test, cluster: Deployment, server: Server): Promise<void> {
  const etcd = new Child(['etcd', ...etcdFlags(cluster, server)], { cwd: cluster.directory });
  await etcd.endWith(t).printed('serving client traffic');
  const { hasAuth, operator } = cluster.security;
  const users = [ROOT_USER, GUEST_USER].map(({ user, password }) => `user add ${user}:${password}`);
  const auth = [...users, 'role add root', 'user grant-role root root', 'auth enable'];
  const patient = ['--dial-timeout=120s', '--command-timeout=120s'];
  const flags = [...clientFlags({ tls: operator.tls }), ...patient];
  for (const line of [`put ${PREFIX}0 by-etcd`, ...(hasAuth ? auth : [])]) {
    const outcome = await etcdctl(clientUrl(cluster, server), [...flags, ...line.split(' ')]);
    t.match(outcome, { code: 0 }, `etcd: ${line}`);
  }
  cluster.acknowledged[`${PREFIX}0`] = 'by-etcd';
  await etcd.stop('SIGTERM');
}

async function startMember(cluster: Deployment, server: Server): Promise<void> {
  server.args = ['etcd', ...etcdFlags(cluster, server)];
  await cluster.start(server);
  cluster.members.push(server);
}

async function joinMember(cluster: Deployment): Promise<void> {
  const server = await cluster.addServer();
  const { clientPort } = cluster.members[0]!;
  const body = { peerURLs: [peerUrl(cluster, server)] };
  await callGateway(clientPort, cluster.security.operator, 'cluster/member/add', body);
  await startMember(cluster, server);
}

for (const mode of MODES) {
  const title = `an etcd with ${mode.name} keeps its data and protection`;
  t.test(title, needs('etcd', 'etcdctl'), async (t) => {
    const cluster = await Deployment.create(t, mode);
    const first = await cluster.addServer();
    await runEtcd(t, cluster, first);
    await cluster.step(t, 'a takeover', () => startMember(cluster, first));
    await cluster.step(t, 'a join', () => joinMember(cluster));
  });
}
