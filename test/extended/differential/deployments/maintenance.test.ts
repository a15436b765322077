/**
 * Runs the routine procedures on three members of etcd and of kvorum, each with a store of 500 MB
 * (STORE_MB) and a light load. kvorum must cost no more failed requests, elections, snapshots or
 * bytes between members. kvorum is upgraded from its previous release; etcd keeps its binary.
 */

import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { pipeline } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import t from 'tap';
import { KVService } from '../../../../src/etcd/schema/kv.ts';
import { Child } from '../../../support/child.ts';
import { GrpcClient } from '../../../support/conformance/grpc-client.ts';
import { LightLoad, LOAD_PREFIX } from '../../../support/differential/deployments/light-load.ts';
import { Site } from '../../../support/differential/deployments/site.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { RELEASE_NAMES } from '../../../support/released/releases.ts';
import { skipFile, skipFileWithout } from '../../../support/requirements.ts';
import { createPeerAuthority } from '../../../support/tls/issued-peers.ts';
import { needsHistory, unpackRelease } from '../../../support/upgrade/releases.ts';
import { nextPoll, until } from '../../../support/wait.ts';

skipFileWithout('etcd', 'etcdctl');
skipFile(needsHistory());
t.setTimeout(3_600_000);

const STORE_BYTES = Number(process.env.STORE_MB ?? 500) * 1e6;
/** Enough writes for both to trim their logs, as in any cluster that has run for a while. */
const KEY_COUNT = 12_500;
/** Heartbeats and the load send bytes too, the more the longer a procedure takes. */
const BACKGROUND_BYTES = 3e6;
/** The load goes on for this many puts after a procedure, to show its late effects. */
const LATER_PUTS = 30;

/** A stall of the machine must not cause an election. */
const FLAGS = `--election-timeout=5000 --snapshot-count=5000 --peer-client-cert-auth=true
  --peer-cert-file=peer.pem --peer-key-file=peer.key --peer-trusted-ca-file=ca.pem`;
const SNAPSHOT_SENT = /sending a snapshot|(start to send|sending) database snapshot(?! to client)/g;

/** Three members whose peer traffic passes through proxies that count it. */
class Cluster {
  members = [];
  peerBytes = 0;
  #processes = [];

  static async start(t, product, program) {
    const cluster = new Cluster();
    const site = new Site(product, []);
    t.teardown(() => site.close());
    Object.assign(cluster, { site, issue: await createPeerAuthority(site.directory) });
    await cluster.issue('peer');
    for (const name of ['a', 'b', 'c']) {
      const [client, peer, proxy] = await freePorts(3);
      await cluster.#openProxy(t, proxy, peer);
      cluster.members.push({
        name,
        peer,
        client: `127.0.0.1:${client}`,
        url: `https://127.0.0.1:${proxy}`,
      });
    }
    site.clientFlags = '';
    await Promise.all(cluster.members.map((member) => cluster.start(member, 'new', program)));
    return cluster;
  }

  get endpoints() {
    return this.members.map(({ client }) => client);
  }

  etcdctl(line, endpoints = this.endpoints) {
    return this.site.etcdctl(`--endpoints=${endpoints} ${line}`);
  }

  /** Repeats a command that a cluster rejects until it has settled. */
  insist(line, endpoints) {
    const attempt = () =>
      this.etcdctl(line, endpoints).then(
        () => true,
        () => false,
      );
    return until(attempt, { what: line, timeoutMs: 600_000, pause: () => sleep(500) });
  }

  async start({ name, client, peer, url }, state = 'existing', program = undefined) {
    const flags = `${FLAGS} --name=${name} --data-dir=${name} --initial-cluster-state=${state}
      --initial-cluster=${this.members.map((each) => `${each.name}=${each.url}`)}
      --listen-client-urls=http://${client} --advertise-client-urls=http://${client}
      --listen-peer-urls=https://127.0.0.1:${peer} --initial-advertise-peer-urls=${url}`;
    await this.site.start({ flags, program }, client);
    this.#processes.push(this.site.servers.get(client));
    await this.insist('endpoint health', client);
  }

  async restart(members) {
    for (const member of members) {
      await this.site.stop('SIGTERM', [member.client]);
      await this.start(member);
    }
  }

  /** Returns the members with their status, the leader last. */
  async survey() {
    const read = async (member) => {
      const fields = await this.etcdctl('endpoint status -w fields', member.client);
      const field = (name) => BigInt(new RegExp(`"${name}" : (\\d+)`).exec(fields)[1]);
      const [id, leader, term, revision] = ['MemberID', 'Leader', 'RaftTerm', 'Revision'].map(
        field,
      );
      return { ...member, id: id.toString(16), isLeader: id === leader, term, revision };
    };
    return (await Promise.all(this.members.map(read))).sort((a, b) => a.isLeader - b.isLeader);
  }

  get snapshotCount() {
    return this.#processes.flatMap(({ allOutput }) => allOutput.match(SNAPSHOT_SENT) ?? []).length;
  }

  async #openProxy(t, port, target) {
    const proxy = createServer({ noDelay: true }, (near) => {
      const far = connect({ port: target, host: '127.0.0.1', noDelay: true });
      for (const [from, to] of [
        [near, far],
        [far, near],
      ]) {
        pipeline(from, to, () => {});
        from.on('data', ({ length }) => {
          this.peerBytes += length;
        });
      }
    });
    t.teardown(() => void proxy.close());
    await once(proxy.listen(port, '127.0.0.1'), 'listening');
  }
}

/** Each gets the cluster and its members, the leader last. */
const PROCEDURES = {
  upgrade: (cluster, members) => cluster.restart(members),
  'rolling restart': (cluster, members) => cluster.restart(members),
  'leader transfer': (cluster, [to, , leader]) =>
    cluster.etcdctl(`move-leader ${to.id}`, leader.client),
  'member replacement': async (cluster, [old, , leader]) => {
    await cluster.site.stop('SIGTERM', [old.client]);
    await cluster.insist(`member remove ${old.id}`, leader.client);
    await cluster.site.shell(`rm -r ${old.name}`);
    await cluster.insist(`member add ${old.name} --peer-urls=${old.url}`, leader.client);
    await cluster.start(old);
  },
  compaction: (cluster, [{ revision }]) => cluster.etcdctl(`compact --physical ${revision}`),
  defragmentation: (cluster) => cluster.etcdctl('defrag'),
  hash: (cluster) => cluster.etcdctl('endpoint hashkv'),
  snapshot: (cluster, [{ client }]) => cluster.etcdctl('snapshot save backup.db', client),
  'certificate renewal': (cluster) => cluster.issue('peer'),
};

/** A fifth of the writes are overwritten, which leaves work for the compaction. */
async function fill(endpoint) {
  const client = new GrpcClient(endpoint);
  const counts = Array(KEY_COUNT).keys();
  const write = async () => {
    for (const count of counts) {
      const key = Buffer.from(`data/${count % (0.8 * KEY_COUNT)}`);
      const value = randomBytes(STORE_BYTES / KEY_COUNT);
      await until(() => client.call(KVService.Put, { key, value }).catch(() => false), {
        pause: nextPoll,
      });
    }
  };
  await Promise.all(Array.from({ length: 16 }, write)).finally(() => client.close());
}

/** Runs a procedure beside the load, a watch and a lease that is kept alive. Returns its cost. */
async function measure(t, cluster, procedure) {
  const [, lease] = (await cluster.etcdctl('lease grant 30')).split(' ');
  const members = await cluster.survey();
  const { revision, term } = members.at(-1);
  const follow = (...words) =>
    new Child([
      'etcdctl',
      `--endpoints=${cluster.endpoints}`,
      '--dial-timeout=120s',
      ...words,
    ]).endWith(t);
  const watch = follow('watch', '--prefix', LOAD_PREFIX, `--rev=${revision + 1n}`);
  const keeper = follow('lease', 'keep-alive', lease);
  const { peerBytes, snapshotCount } = cluster;
  const load = new LightLoad(cluster.endpoints);
  try {
    await Promise.all([watch.printed(LOAD_PREFIX), keeper.printed('keepalived')]);
    await procedure(cluster, members);
    const { length } = load.written;
    await until(() => load.written.length >= length + LATER_PUTS, { pause: nextPoll });
  } finally {
    await load.stop();
  }
  const isSeen = (value) => watch.output.includes(`${value}\n`);
  await until(() => !watch.isRunning || isSeen(load.written.at(-1)));
  const { failures } = load;
  if (!load.written.every(isSeen)) failures.push(`the watch missed events: ${watch.errorOutput}`);
  if (!keeper.isRunning) failures.push(`the lease was lost: ${keeper.errorOutput}`);
  await Promise.all([watch.stop('SIGKILL'), keeper.stop('SIGKILL')]);
  for (const failure of new Set(failures)) t.comment(failure);
  return {
    requests: load.requestCount,
    failed: failures.length,
    elections: Number((await cluster.survey()).at(-1).term - term),
    snapshots: cluster.snapshotCount - snapshotCount,
    bytes: cluster.peerBytes - peerBytes,
  };
}

const costs = { etcd: {}, kvorum: {} };

for (const product of Object.keys(costs)) {
  t.test(`${product} completes the procedures`, { timeout: 1_800_000 }, async (t) => {
    const previous = product === 'kvorum' ? await unpackRelease(RELEASE_NAMES.at(-1)) : {};
    const cluster = await Cluster.start(t, product, previous.program);
    await fill((await cluster.survey()).at(-1).client);
    await cluster.insist('endpoint health');
    for (const [name, procedure] of Object.entries(PROCEDURES)) {
      costs[product][name] = await measure(t, cluster, procedure);
      t.pass(`${name}: ${JSON.stringify(costs[product][name])}`);
    }
  });
}

t.test('no procedure costs more with kvorum', async (t) => {
  for (const name of Object.keys(PROCEDURES)) {
    for (const cost of ['failed', 'elections', 'snapshots', 'bytes']) {
      const [own, etcd] = [costs.kvorum[name][cost], costs.etcd[name][cost]];
      const allowance = cost === 'bytes' ? BACKGROUND_BYTES : 0;
      t.ok(own <= etcd + allowance, `${name}, ${cost}: ${own} against ${etcd}`);
    }
  }
});
