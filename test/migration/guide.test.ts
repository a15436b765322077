/** Follows the migration guide to kvorum and back, under clients that are never restarted. */

import { randomBytes } from 'node:crypto';
import { readdirSync } from 'node:fs';
import t, { type Test } from 'tap';
import { MaintenanceService } from '../../src/etcd/schema/maintenance.ts';
import { createEtcdSide } from '../../src/migration/etcd-side.ts';
import { type ApiServer, startApiServer } from '../support/conformance/api-server.ts';
import { put } from '../support/conformance/etcd-writes.ts';
import { lostOf, startWriter, storedBelow } from '../support/migration/ledger.ts';
import { startLockHolder } from '../support/migration/lock-holder.ts';
import { guideBlock, HOSTS, Site, type Unit } from '../support/migration/site.ts';
import { needs, needsAll, skipFile, skipFileWithout } from '../support/requirements.ts';
import { nextPoll, until } from '../support/wait.ts';

skipFileWithout('etcd', 'etcdctl', 'curl');
skipFile(needsAll({ root: process.getuid?.() === 0 }));
t.setTimeout(1_500_000);

const NAMESPACE = '/api/v1/namespaces/default';

const QUOTA_BYTES = 16 * 1024 * 1024;

type Item = { metadata: { name: string; resourceVersion: string }; data: object };

const entryOf = ({ metadata }: Item): string => `${metadata.name}@${metadata.resourceVersion}`;

/** Runs the guide. `settle` returns once the clients have made progress on a unit's ports. */
async function moveAndReturn(t: Test, site: Site, settle: (unit: Unit) => Promise<unknown>) {
  const clusterId = async (): Promise<string> =>
    /"cluster_id":\d+/.exec(
      await site.run('etcdctl --endpoints $ETCD $TLS member list -w json'),
    )![0];
  const oldId = await clusterId();
  t.match(await site.startCopy(), 'read-only copy');
  await settle('etcd');
  t.notMatch(await site.follow(() => settle('kvorum-copy')), 'Warning');
  const cutover = site.spawn(guideBlock('--cutover'));
  await cutover.printed('fencing etcd');
  const survivors = HOSTS.filter((host) => site.process('etcd', host).isRunning);
  t.strictSame(survivors, HOSTS, 'etcd has come to no harm');
  t.match(await cutover.outcome(), { code: 0, output: 'cutover complete' }, 'the cutover succeeds');
  t.notMatch(await site.run(guideBlock('enable kvorum')), 'read-only copy');
  await settle('kvorum');
  const abort = site.run('kvorum migrate $(echo $BOTH | sed "s|$COPY|$ETCD|") --abort');
  await t.rejects(abort, /kvorum itself serves/);
  const members = await site.run('etcdctl --endpoints $ETCD $TLS member list');
  for (const url of site.urls('etcd')) t.match(members, url, "kvorum advertises etcd's address");
  site.prepareRollback();
  await site.run(guideBlock('back.db'));
  await site.run(guideBlock('enable etcd'));
  await settle('etcd');
  await site.run(guideBlock('rm back.db'));
  const files = readdirSync(site.directory, { recursive: true, encoding: 'utf8' });
  t.strictSame(
    files.filter((name) => name.endsWith('.db')),
    [],
    'no snapshot is left behind',
  );
  t.not(await clusterId(), oldId, 'a member with its old data could not rejoin');
}

async function create({ ask }: ApiServer, kind: string, name: string, rest: object) {
  const reply = await ask<Item>('POST', `${NAMESPACE}/${kind}`, { metadata: { name }, ...rest });
  if (reply.status !== 201) throw new Error(JSON.stringify(reply.body));
  return entryOf(reply.body);
}

/** Stores many small Secrets, followed by 90 MB of large ones. Returns their data by name. */
async function storeSecrets(api: ApiServer): Promise<Map<string, object>> {
  const secrets = new Map<string, object>();
  for (let start = 1_000; start < 2_500; start += 10) {
    const writes = Array.from({ length: 10 }, (_, slot) => {
      const data = { value: randomBytes(start < 2_200 ? 600 : 300_000).toString('base64') };
      secrets.set(`s${start + slot}`, data);
      return create(api, 'secrets', `s${start + slot}`, { data });
    });
    await Promise.all(writes);
  }
  return secrets;
}

/** Fills a share of etcd's quota with small keys, for which kvorum needs the most space. */
async function fillQuota(site: Site, share: number): Promise<void> {
  const channel = site.channel('etcd');
  const sizeOf = async () => (await channel.member().call(MaintenanceService.Status)).dbSize;
  for (let batch = 1_000; (await sizeOf()) < share * QUOTA_BYTES; batch += 1) {
    const prefix = `services/production/eu-west-1/payments/instances/${batch}-`;
    const writes = Array.from({ length: 100 }, (_, slot) => put(prefix + slot, 'x'.repeat(30)));
    await createEtcdSide(channel).write(writes);
  }
}

function poll<T>(probe: () => Promise<T>, what: string) {
  return until(() => probe().catch(() => undefined), { pause: nextPoll, what });
}

/** Waits until a unit has compacted its current revision. */
async function untilCompacted(site: Site, unit: Unit): Promise<void> {
  const side = createEtcdSide(site.channel(unit));
  const revision = await poll(side.revision, `a read in ${unit}`);
  await poll(() => side.isCompacted(revision), `a compaction in ${unit}`);
}

/** Waits until a unit has compacted its current revision, and ended one of its current leases. */
async function untilMaintained(site: Site, unit: Unit): Promise<void> {
  const side = createEtcdSide(site.channel(unit));
  const leases = new Set(await poll(side.leases, `the leases in ${unit}`));
  await untilCompacted(site, unit);
  await poll(async () => !leases.isSubsetOf(new Set(await side.leases())), `an expiry in ${unit}`);
}

t.test(
  'a Kubernetes API server loses no write and no event',
  needs('kube-apiserver'),
  async (t) => {
    const site = await Site.start(t, { etcdMemoryMib: 768 });
    const { caFile, certFile, keyFile } = site.files();
    const api = await startApiServer(t, [], {
      ...{ 'etcd-servers': site.urls('etcd').join(), 'etcd-cafile': caFile },
      ...{ 'etcd-certfile': certFile, 'etcd-keyfile': keyFile },
      ...{ 'etcd-compaction-interval': '15s', 'event-ttl': '15s' },
    });
    const secrets = await storeSecrets(api);
    const watched: string[] = [];
    await api.watch<{ object: Item }>(
      `${NAMESPACE}/configmaps?watch=1&resourceVersion=0`,
      ({ object }) => watched.push(entryOf(object)),
    );
    const writers = ['a', 'b'].map((name) =>
      startWriter(t, async (number) => {
        const event = { involvedObject: { namespace: 'default' } };
        if (number % 5 === 0) await create(api, 'events', name + number, event);
        return create(api, 'configmaps', name + number, {});
      }),
    );
    await moveAndReturn(t, site, async (unit) => {
      await Promise.all(writers.map(({ progress }) => progress()));
      const last = writers[0]!.acknowledged.at(-1)!;
      await until(() => watched.includes(last), { what: `an event while ${unit} runs` });
      await untilMaintained(site, unit);
    });
    await Promise.all(writers.map(({ stop }) => stop()));

    const prefix = '/registry/configmaps/default/';
    const stored = (await storedBelow(site.channel('etcd'), prefix)).map((key) =>
      key.slice(prefix.length),
    );
    const acknowledged = writers.flatMap((writer) => writer.acknowledged);
    t.strictSame(lostOf(acknowledged, stored), [], `${acknowledged.length} writes are kept`);
    await until(() => watched.includes(stored.at(-1)!));
    t.equal(watched.join(), stored.join(), 'one watch has seen every event once, in order');
    for (const [name, data] of secrets) {
      const { body } = await api.ask<Item>('GET', `${NAMESPACE}/secrets/${name}`);
      if (JSON.stringify(body.data) === JSON.stringify(data)) secrets.delete(name);
    }
    t.strictSame([...secrets.keys()], [], 'no Secret has changed');
  },
);

t.test('a Go client keeps its lock and its permissions on a tuned etcd', needs('go'), async (t) => {
  const compaction = '--auto-compaction-retention=20s';
  const site = await Site.start(t, {
    etcdMemoryMib: 768,
    walDirectory: 'etcd-wal',
    etcdFlags: [compaction, `--quota-backend-bytes=${QUOTA_BYTES}`],
    kvorumFlags: [compaction, `--quota-backend-bytes=${2 * QUOTA_BYTES}`, '--public-member-list'],
  });
  await fillQuota(site, 0.75);
  const etcdctl = 'etcdctl --endpoints $ETCD $TLS --command-timeout 60s';
  for (const line of [
    ...['user add root:secret', 'user grant-role root root', 'user add app:secret', 'role add app'],
    ...[
      'role grant-permission app readwrite app/ --prefix',
      'user grant-role app app',
      'auth enable',
    ],
  ])
    await site.run(`${etcdctl} ${line}`);
  const holder = await startLockHolder(t, site, ['app', 'secret']);
  await moveAndReturn(t, site, async (unit) => {
    await holder.progress();
    await untilCompacted(site, unit);
    await t.rejects(
      site.run(`${etcdctl} --user app:secret put other 1`),
      /permission denied/,
      unit,
    );
  });
  const [writes, events] = [holder.writes(), holder.events()];
  const stored = await storedBelow(site.channel('etcd'), 'app/data/');
  t.strictSame(lostOf(writes, stored), [], `${writes.length} writes are kept`);
  t.equal(events.join(), stored.slice(0, events.length).join(), 'every event came once, in order');
  t.ok(holder.child.isRunning, 'its session and its watch are open');
});

t.test('a rollback lets no client reach an etcd whose data differs from kvorum', async (t) => {
  const site = await Site.start(t, { walDirectory: 'etcd-wal' });
  const etcdctl = 'etcdctl --endpoints $ETCD $TLS --command-timeout 60s';
  for (let count = 0; count < 5; count += 1) await site.run(`${etcdctl} put owner old`);
  await site.startCopy();
  await site.run(`${guideBlock('--cutover')} && ${etcdctl} put owner new`);
  const old = site.etcdDirectories;
  site.prepareRollback();
  for (const directories of [[site.etcdDirectories[0]!, old[1]!], old]) {
    site.etcdDirectories = directories;
    const { code, output } = await site.spawn(guideBlock('back.db')).outcome();
    t.not(code, 0, `${directories}`);
    t.match(output, 'Snapshot saved');
    t.notOk(HOSTS.some((host) => site.process('etcd', host).isRunning));
    await site.run('kvorum fence disable --endpoints $ETCD $TLS; on_all systemctl stop etcd-check');
    await site.run('on_all rm -r /var/lib/etcd-back /var/lib/etcd-back-wal');
    t.match(await site.run(`${etcdctl} get owner`), 'new');
    t.match(await site.run(`${etcdctl} put owner new`), 'OK');
  }
});
