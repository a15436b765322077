/** After an accident, a restore gives the requested state or is refused. Time is virtual. */

import t, { type Test } from 'tap';
import { type BackupConfig, BackupError } from '../../../include/backup.ts';
import { chooseTimeline } from '../../../src/backup/restore/choose-timeline.ts';
import { verifyTimeline } from '../../../src/backup/restore/verify.ts';
import { timeoutReason } from '../../../src/commands/backups/backup/wait.ts';
import { diagnose } from '../../../src/diagnose/advice.ts';
import { describeTarget } from '../../../src/diagnose/read-archives.ts';
import type { ModelCluster } from '../../support/backup/model-cluster.ts';
import { ModelSite } from '../../support/backup/model-site.ts';

t.setTimeout(900_000);

const HOUR_MS = 3_600_000;

async function setUp(t: Test, settings: Partial<BackupConfig> = {}) {
  const site = new ModelSite(t.testdir());
  const cluster = await site.found(settings);
  return { site, cluster, storage: site.storage, id: await site.wait(cluster) };
}

t.test('after a change of key, a backup counts only once the new key restores it', async (t) => {
  const { site, cluster } = await setUp(t, { snapshotIntervalMs: HOUR_MS });
  for (const isEncrypted of [true, true, false]) {
    site.identities.length = 0;
    cluster.start(isEncrypted ? await site.createKey() : { recipients: [] });
    const { hash } = cluster.put('key');
    await site.wait(cluster);
    t.equal(await site.restore(), hash);
    cluster.start();
    await site.wait(cluster);
  }
  t.equal(site.storage.names('/snapshots/').length, 4, 'the same key needs no snapshot');
});

t.test('a new leader replaces a snapshot that was truncated before its start', async (t) => {
  const { site, cluster, storage } = await setUp(t, { snapshotIntervalMs: HOUR_MS });
  const { hash } = cluster.put('key');
  await site.wait(cluster);
  cluster.kill();
  const [name = ''] = storage.names('/snapshots/');
  storage.files.set(name, storage.files.get(name)!.subarray(0, 100));
  cluster.start();
  await site.pass(10_000);
  t.equal(await site.restore(), hash);
});

t.test('retention frees a target that has no space even for the head', async (t) => {
  const { site, cluster, storage } = await setUp(t);
  await site.pass(13_000);
  storage.fails = (method) => method === 'put' && storage.names('/snapshots/').length > 3;
  cluster.start({ keepCount: 2 });
  const { hash } = cluster.put('key');
  await site.wait(cluster);
  t.equal(await site.restore(), hash);
});

t.test('a snapshot that cannot be read back does not make its predecessor expire', async (t) => {
  const { site, cluster, storage } = await setUp(t, { keepCount: 1 });
  const [first = ''] = storage.names('/snapshots/');
  const isSnapshotRead = (method: string, name: string): boolean =>
    method === 'get' && name.includes('/snapshots/');
  cluster.put('key');
  // After an outage, the leader lists the files again.
  for (const fails of [isSnapshotRead, () => true, isSnapshotRead]) {
    storage.fails = fails;
    await site.pass(5_000);
  }
  t.match(storage.names('/snapshots/'), { length: 2, 0: first });
});

t.test('failed retention is reported and repeated, while backups continue', async (t) => {
  const { site, cluster, storage } = await setUp(t, { keepCount: 1 });
  storage.fails = (method) => method === 'remove';
  await site.pass(7_000);
  t.match(cluster.errors, { upload: /^$/, retention: /cannot remove/ });
  storage.fails = () => false;
  await site.pass(10_000);
  t.equal(cluster.errors.retention, '');
  t.equal(storage.names('/snapshots/').length, 1);
  t.equal(storage.names('/links/').length, storage.names('/changes/').length + 1);
});

for (const aheadMs of [HOUR_MS, -HOUR_MS]) {
  t.test(
    `a clock that is off by ${aheadMs} ms changes no schedule, retention or age`,
    async (t) => {
      const run = async (offsetMs: number): Promise<number[][]> => {
        const { site, cluster, storage } = await setUp(t, { keepMs: 8_000 });
        const observed: number[][] = [];
        for (let second = 0; second < 20; second += 1) {
          if (second === 7) cluster.aheadMs = offsetMs;
          if (second === 10) cluster.start();
          if (second < 14) cluster.put('key');
          await site.pass(1_000);
          const { currentMs, snapshotMs, checkedMs } = cluster.progress!;
          observed.push([storage.names('/snapshots/').length, currentMs, snapshotMs, checkedMs]);
        }
        t.strictSame(cluster.errors, { upload: '', retention: '' });
        return observed;
      };
      t.strictSame(await run(aheadMs), await run(0));
    },
  );

  t.test(`only the time in which a clock was off by ${aheadMs} ms is refused`, async (t) => {
    const { site, cluster } = await setUp(t);
    const first = cluster.put('first');
    const beforeMs = await site.pass(1_000);
    cluster.aheadMs = aheadMs;
    cluster.put('during');
    const duringMs = await site.pass(1_000);
    cluster.aheadMs = 0;
    await site.pass(200);
    const last = cluster.put('last');
    const afterMs = await site.pass(1_000);
    t.equal(await site.restore({ timeMs: beforeMs }), first.hash);
    await t.rejects(site.restore({ timeMs: duringMs }), /between revisions 2 and 3/);
    await t.rejects(site.restore({ timeMs: duringMs + aheadMs }), /cannot restore the state/);
    t.equal(await site.restore({ timeMs: afterMs }), last.hash);
  });
}

t.test('a time that the clock showed twice is refused', async (t) => {
  const { site, cluster } = await setUp(t);
  const timeMs = await site.pass(1_000);
  cluster.aheadMs = -1_000;
  cluster.put('key');
  await site.pass(2_000);
  await t.rejects(site.restore({ timeMs }), /between revisions 1 and 2/);
});

t.test('a restart with a clock that is ahead is not taken for a time without writes', async (t) => {
  const { site, cluster } = await setUp(t);
  cluster.aheadMs = HOUR_MS;
  cluster.start();
  await site.wait(cluster);
  cluster.put('key');
  const timeMs = await site.pass(1_000);
  await t.rejects(site.restore({ timeMs }), /uncertain/);
  cluster.aheadMs = 0;
  await site.pass(1_000);
  cluster.kill();
  site.stall(2 * HOUR_MS);
  await t.rejects(site.restore({ timeMs }), /uncertain/, 'nor later, if the clock was corrected');
});

t.test('a time in a downtime or a stall has the writes before it, and none after', async (t) => {
  const { site, cluster } = await setUp(t);
  for (const isRestarted of [true, false]) {
    for (const hasWrites of [false, true]) {
      cluster.put('early');
      await site.wait(cluster);
      // These writes are too close to the gap for a span to cover them.
      const { hash } = hasWrites ? cluster.put('last') : cluster.latest;
      if (isRestarted) cluster.kill();
      const timeMs = site.stall(10_000);
      site.stall(10_000);
      if (isRestarted) cluster.start();
      if (hasWrites) cluster.put('first');
      await site.wait(cluster);
      t.equal(await site.restore({ timeMs }), hash, JSON.stringify({ isRestarted, hasWrites }));
    }
  }
});

t.test('a time in an outage is refused only if the times of writes were lost', async (t) => {
  const { site, cluster, storage } = await setUp(t);
  const restoreOutage = async (write: () => void, isRestarted: boolean): Promise<number> => {
    storage.fails = () => true;
    write();
    const timeMs = await site.pass(1_000);
    if (isRestarted) cluster.start();
    storage.fails = () => false;
    await site.wait(cluster);
    return site.restore({ timeMs });
  };
  t.equal(await restoreOutage(() => cluster.put('a'), false), cluster.latest.hash);
  t.equal(await restoreOutage(() => cluster.put('b'), true), cluster.latest.hash);
  const inNewTerm = (write: () => void) => (): void => {
    cluster.start();
    cluster.isStamping = false;
    write();
  };
  const [put, addRole] = [() => cluster.put('c'), () => cluster.addRole('d')];
  await t.rejects(restoreOutage(inNewTerm(put), true), /between revisions 3 and 4/);
  await t.rejects(restoreOutage(inNewTerm(addRole), true), /revisions 4 and 4.*@9 or .*@12/);
});

for (const aheadMs of [0, 5_000, -5_000]) {
  t.test(`stamps date an outage before a restart, with a jump of ${aheadMs} ms`, async (t) => {
    const { site, cluster, storage } = await setUp(t);
    storage.fails = () => true;
    const { hash } = cluster.put('wanted');
    const timeMs = await site.pass(1_000);
    cluster.aheadMs = aheadMs;
    cluster.put('mistake');
    await site.pass(10_000);
    cluster.start();
    storage.fails = () => false;
    await site.wait(cluster);
    if (aheadMs === 0) t.equal(await site.restore({ timeMs }), hash);
    else await t.rejects(site.restore({ timeMs }), /between revisions 1 and 3/);
  });
}

t.test('a restore has the writes that a leader made right before it stalled', async (t) => {
  const { site, cluster } = await setUp(t);
  const { hash } = cluster.put('wanted');
  const timeMs = site.stall(2_000);
  cluster.put('mistake');
  await site.wait(cluster);
  t.equal(await site.restore({ timeMs }), hash);
});

t.test('a revision is its first state, until the files that lead to it expire', async (t) => {
  const { site, cluster } = await setUp(t, { keepCount: 2 });
  const { revision, hash } = cluster.put('key');
  const later = cluster.addRole('role');
  for (const durationMs of [1_000, 3_000]) {
    await site.pass(durationMs);
    t.equal(await site.restore({ revision }), hash);
  }
  await site.pass(3_000);
  await t.rejects(site.restore({ revision }), /have expired .* --point \S+@4 restores its keys/);
  t.equal(await site.restore({ index: 4 }), later.hash);
  t.equal(await site.restore({ revision, isKeysOnly: true }), later.hash);
});

/** Starts a cluster and its copy, whose logs are the same until they take writes. */
async function setUpCopies(t: Test) {
  const all = await setUp(t, { snapshotIntervalMs: HOUR_MS });
  const { site, cluster } = all;
  const copy = await site.create(cluster.history, cluster.incarnation);
  for (const each of [cluster, copy]) each.start(cluster.config);
  await site.pass(1_000);
  return { ...all, copy };
}

for (const delayMs of [0, 100, 1_000]) {
  t.test(`a copy that writes ${delayMs} ms after its original gets another timeline`, async (t) => {
    const { site, cluster, copy } = await setUpCopies(t);
    cluster.put('original');
    await site.pass(delayMs);
    copy.put('copy');
    await site.pass(1_000);
    for (const each of [cluster, copy]) {
      const id = await site.wait(each);
      t.equal(await site.restore({}, id), each.latest.hash);
      each.start();
      t.equal(await site.wait(each), id, 'and keeps it after a restart');
    }
    await t.rejects(site.restore(), /several clusters/);
  });
}

t.test('a copy is detected although its last entries are the same', async (t) => {
  const { site, cluster, copy, id } = await setUpCopies(t);
  copy.put('copy');
  copy.kill();
  cluster.put('original');
  await site.wait(cluster);
  cluster.start();
  await site.wait(cluster);
  cluster.kill();
  copy.start();
  t.not(await site.wait(copy), id);
});

for (const keys of [['copy'], ['copy', 'more']]) {
  t.test(
    `a copy's file of ${keys.length} entries that a stale listing let in is refused`,
    async (t) => {
      const { site, cluster, copy, storage, id } = await setUpCopies(t);
      storage.hides = (folder) => folder.endsWith('/links/');
      cluster.put('original');
      for (const key of keys) copy.put(key);
      await site.pass(1_000);
      await t.rejects(site.restore(), /two clusters wrote/);
      const timeline = await chooseTimeline(site.reader.target, id);
      t.match(await verifyTimeline(site.reader, timeline!), [/two clusters wrote/]);
    },
  );
}

t.test(
  'of clusters that ran one at a time, the last is restored, whatever their clocks',
  async (t) => {
    const { site, cluster, id } = await setUp(t);
    const run = async (next: typeof cluster, shape: string): Promise<string> => {
      next.aheadMs = -HOUR_MS * site.clusters.length;
      const { hash } = next.put(shape);
      const timeline = await site.wait(next);
      next.kill();
      t.equal(await site.restore(), hash, shape);
      return timeline;
    };
    cluster.kill();
    await run(await site.succeed(cluster, id), 'a restore');
    const repeated = await site.succeed(cluster, id);
    const nested = await site.succeed(repeated, await run(repeated, 'a repeated restore'));
    await run(nested, 'a restore of a restore');
    await run(await site.succeed(nested), 'a forced cluster');
  },
);

for (const kind of ['restore', 'force', 'repeated restore']) {
  t.test(`nothing chooses between a ${kind} and a cluster that returned after it`, async (t) => {
    const { site, cluster, id } = await setUp(t);
    const run = async (next: typeof cluster): Promise<string> => {
      next.start();
      next.put('key');
      const timeline = await site.wait(next);
      next.kill();
      return timeline;
    };
    cluster.kill();
    const old = kind === 'repeated restore' ? await site.succeed(cluster, id) : cluster;
    await run(old);
    const successor = await site.succeed(cluster, kind === 'force' ? undefined : id);
    const ids = [await run(successor), await run(old)];

    const findings = await describeTarget('target', site.reader.target);
    const { advice } = diagnose({ ...findings, caller: { backupFlags: [] } });
    t.match(advice, { verdict: 'conflict', summary: /cannot tell/, options: { length: 2 } });
    for (const text of [await site.restore().catch(String), advice.summary]) {
      t.match(text, '--timeline');
      for (const each of ids) t.match(text, new RegExp(`${each} was written until \\d{4}-`));
    }
    t.equal(await site.restore({}, ids[0]), successor.latest.hash);
    t.equal(await site.restore({}, ids[1]), old.latest.hash);
    t.equal(await run(old), ids[1], 'the returned cluster keeps its timeline');

    const chosen = await site.succeed(successor, ids[0]);
    await run(chosen);
    t.equal(await site.restore(), chosen.latest.hash, 'a restore of either ends the doubt');
  });
}

t.test('a drill that ran beside a quiet cluster never replaces it', async (t) => {
  const { site, cluster, id } = await setUp(t);
  const drill = await site.succeed(cluster, id);
  await site.pass(1_000);
  cluster.kill();
  drill.start();
  await site.wait(drill);
  await t.rejects(site.restore(), /several clusters/);
});

const NEWCOMERS: Record<
  string,
  (site: ModelSite, old: ModelCluster, id: string) => Promise<ModelCluster>
> = {
  'a trial restore': (site, old, id) => site.succeed(old, id),
  'a forced copy': (site, old) => site.succeed(old),
  'a clone of an older disk': (site, old) => site.create(old.history.slice(0, -2), old.incarnation),
  'an unrelated cluster': (site) => site.create([]),
};
for (const [name, create] of Object.entries(NEWCOMERS)) {
  t.test(`${name} does not back up beside a running cluster`, async (t) => {
    const { site, cluster, id } = await setUp(t, { snapshotIntervalMs: HOUR_MS });
    cluster.put('key');
    await site.wait(cluster);
    const newcomer = await create(site, cluster, id);
    newcomer.start({ keepCount: 1 });
    newcomer.put('trial');
    await site.pass(10_000);
    t.match(
      newcomer.errors.upload,
      `another cluster is backing up to ${site.reader.target.url}/${id}, so this one does not: ` +
        'give each cluster its own --backup-target, or stop the other and move that timeline away',
    );
    cluster.start();
    const { hash } = cluster.put('later');
    t.equal(await site.wait(cluster), id);
    await site.pass(35_000);
    t.strictSame(cluster.errors, { upload: '', retention: '' });
    cluster.kill();
    t.equal(await site.restore(), hash);

    newcomer.start();
    const own = await site.wait(newcomer);
    t.equal(await site.restore({}, own), newcomer.latest.hash, 'it goes on once that has stopped');
    await t.rejects(site.restore(), /several clusters/, 'but does not replace it');
  });
}

t.test("a clone that takes an idle cluster's timeline removes none of its backups", async (t) => {
  const { site, cluster, storage, id } = await setUp(t);
  const { revision, hash } = cluster.put('early');
  for (const key of ['later', 'last']) {
    await site.pass(3_500);
    cluster.put(key);
  }
  await site.wait(cluster);
  const clone = await site.create(cluster.history, cluster.incarnation);
  clone.start({ keepCount: 1 });
  await site.pass(10_000);
  t.equal(await site.wait(clone), id);
  t.equal(await site.restore({ revision }, id), hash);
  const own = await site.wait(cluster);
  t.equal(await site.restore({}, own), cluster.latest.hash, 'the original keeps backing up');
  t.match(clone.errors.retention, `earlier backups of the cluster that writes ${own}`);

  cluster.kill();
  for (const name of storage.names(own)) await site.reader.target.remove(name);
  await site.pass(20_000);
  t.equal(clone.errors.retention, '');
  await t.rejects(site.restore({ revision }, id), BackupError, 'the remedy resumes retention');
});

t.test('a timeline without a parent gets it from a leader that knows it', async (t) => {
  const { site, cluster } = await setUp(t);
  cluster.kill();
  const forced = await site.create(cluster.history);
  forced.start();
  const { hash } = forced.put('key');
  await site.wait(forced);
  await t.rejects(site.restore(), /several clusters/);
  forced.ancestors = [cluster.incarnation];
  forced.start();
  await site.wait(forced);
  t.equal(await site.restore(), hash);
});

t.test(
  'backups report an error for as long as a restore could not choose a timeline',
  async (t) => {
    const { site, cluster, storage, id } = await setUp(t);
    cluster.kill();
    const trial = await site.succeed(cluster, id);
    const trialId = await site.wait(trial);
    t.notOk(trial.errors.timelines, 'a successor is the latest');
    trial.kill();

    cluster.start();
    const { hash } = cluster.put('key');
    await site.wait(cluster);
    await t.rejects(site.restore(), /several clusters/);
    t.match(
      cluster.errors.timelines,
      new RegExp(`automatic restore would fail.*${id}, ${trialId}`),
    );
    t.equal(await site.restore({}, id), hash, 'uploads continue');
    t.match(timeoutReason(cluster.errors.timelines), /^raise --timeout/, 'so it explains no delay');
    t.equal(timeoutReason('the target is full'), 'the target is full');

    for (const name of storage.names(trialId)) await site.reader.target.remove(name);
    await site.pass(35_000);
    t.equal(cluster.errors.timelines, '');
    t.equal(await site.restore(), hash);

    cluster.kill();
    (await site.found()).kill();
    cluster.start();
    await site.pass(35_000);
    t.match(cluster.errors.timelines, /several clusters/, 'a second cluster that ran meanwhile');
  },
);
