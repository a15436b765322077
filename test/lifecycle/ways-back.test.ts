/**
 * Every way back to older data, after every earlier event, with and without an explicit amount.
 *
 * In each cell, two of three members have taken writes that the older data lacks. All stop, and the
 * third goes back alone, at its own address. No revision or token may fall, an old watch must end
 * or get every event, and the other two must accept no write when they return. In the last rows,
 * the third has gone back once already, and the older data is that of its own cluster.
 */

import { readFileSync, writeFileSync } from 'node:fs';
import t, { type Test } from 'tap';
import type { Client } from '../../include/client.ts';
import { ErrorCode } from '../../include/rpc.ts';
import { ServerExitCode } from '../../include/server.ts';
import { hasCode } from '../../src/base/errors.ts';
import { BoltReader } from '../../src/etcd/bbolt/reader.ts';
import { Bucket } from '../../src/etcd/database/database.ts';
import { encodeRevisionKey } from '../../src/etcd/database/encode.ts';
import type { NodeProcess } from '../support/cluster/processes.ts';
import { etcdctl, PATIENT } from '../support/conformance/etcdctl.ts';
import { startEtcdProcess } from '../support/conformance/servers.ts';
import { databaseOf, sourceOf } from '../support/etcd/memory-source.ts';
import {
  LostSite,
  OTHERS,
  type Seen,
  SURVIVOR,
  writeAndLock,
} from '../support/lifecycle/lost-site.ts';
import { skipFileWithout } from '../support/requirements.ts';
import { nextPoll } from '../support/wait.ts';

skipFileWithout('etcd', 'etcdctl');
t.setTimeout(1_200_000);

const FORCE = '--force-new-cluster';
const AMOUNT = ['--bump-revision=1000', '--mark-compacted'];
const OWN = `m${SURVIVOR}`;

/** Each leaves a stopped member 0, and a snapshot from before the event in `earlier.db`. */
const EVENTS = {
  nothing: async () => {},
  'a force': async (t, site) => {
    await runOnce(t, site, () => site.ask('snapshot', 'save', 'earlier.db'));
    await runOnce(t, site, async () => {}, [FORCE]);
  },
  'a restore': async (t, site) => {
    await runOnce(t, site, () => site.ask('snapshot', 'save', 'earlier.db'));
    site.replace('m0');
    await site.run('snapshot', 'restore', 'earlier.db', ...site.memberFlags(0));
  },
  'a migration': async (t, site) => {
    const { endpoint, child } = await startEtcdProcess(t, [`--data-dir=${site.path('etcd')}`]);
    await etcdctl(endpoint, [...PATIENT, 'put', 'k', 'old']);
    await etcdctl(endpoint, [...PATIENT, 'snapshot', 'save', site.path('earlier.db')]);
    site.replace('older-etcd', 'etcd');
    await site.run('snapshot', 'restore', 'earlier.db', '--copy', ...site.memberFlags(0));
    await runOnce(t, site, () => site.ask('migrate', `--from=${endpoint}`, '--cutover'), [], false);
    await child.stop('SIGTERM');
  },
} satisfies Record<string, (t: Test, site: LostSite) => Promise<void>>;

type Way = {
  /** Prepares the survivor's directory. Returns the flags of its start. */
  readonly prepare: (
    site: LostSite,
    amount: readonly string[],
    t: Test,
  ) => Promise<readonly string[]>;
  /** False if none of its commands takes an amount. */
  readonly takesAmount?: false;
  /** The events after which its data exists, if not all. */
  readonly after?: readonly (keyof typeof EVENTS)[];
  /** Why no default can stop the old machines, and whether the survivor stops for them instead. */
  readonly unprotected?: { readonly why: string; readonly givesWay?: true };
};

const UNORDERED = {
  why: 'the data does not name their history, so the survivor could be a forgotten machine',
};

function restoreBy(line: string): Way {
  return {
    prepare: async (site, amount) => {
      await site.run(...line.split(' '), ...site.memberFlags(SURVIVOR), ...amount);
      return [];
    },
  };
}

/** Does what `--bump-revision 1000000000 --mark-compacted` does. etcd 3.4.23 lacks both flags. */
function bumpedAsByEtcd(snapshot: Buffer): Buffer {
  const reader = new BoltReader(sourceOf(snapshot));
  const buckets = Object.fromEntries(reader.names.map((name) => [name, [...reader.pairs(name)]]));
  const revisions = buckets[Bucket.Key]!;
  const bumped = encodeRevisionKey(Number(revisions.at(-1)![0].readBigUInt64BE()) + 1_000_000_000);
  revisions.push([bumped, Buffer.alloc(0)]);
  const compaction = Buffer.from('scheduledCompactRev');
  const meta = buckets[Bucket.Meta]!.filter(([key]) => !key.equals(compaction));
  meta.push([compaction, bumped]);
  return databaseOf({ ...buckets, [Bucket.Meta]: meta.sort(([a], [b]) => a.compare(b)) });
}

const WAYS: Readonly<Record<string, Way>> = {
  'kvorum snapshot restore, native format': restoreBy('snapshot restore native.db'),
  "kvorum snapshot restore, etcd's format": restoreBy('snapshot restore etcd.db'),
  'kvorum etcdutl, native format': restoreBy('etcdutl snapshot restore native.db'),
  "kvorum etcdutl, etcd's format": restoreBy('etcdutl snapshot restore etcd.db'),
  "kvorum etcdctl, etcd's format": restoreBy('etcdctl snapshot restore etcd.db'),
  'kvorum backup restore': restoreBy('backup restore older-backups'),
  'a force': {
    prepare: async (site, amount) => {
      site.replace(OWN, `older-${OWN}`);
      return [FORCE, ...amount];
    },
  },
  "a takeover after etcd's own restore": {
    prepare: async (site, amount) => {
      const saved = readFileSync(site.path('etcd.db'));
      const file = site.path('given.db');
      writeFileSync(file, amount.length === 0 ? saved : bumpedAsByEtcd(saved));
      const flags = ['--skip-hash-check', ...site.memberFlags(SURVIVOR)];
      await etcdctl('', ['snapshot', 'restore', file, ...flags]);
      return [];
    },
  },
  'an automatic restore': {
    takesAmount: false,
    prepare: async (site) => {
      site.replace('backups', 'older-backups');
      return ['--backup-target=backups', '--backup-auto-restore'];
    },
    unprotected: {
      why: 'no operator has chosen this data, so a working majority prevails',
      givesWay: true,
    },
  },
  'a force of an automatic restore that awaits its members': {
    prepare: async (site, amount, t) => {
      site.replace('backups', 'older-backups');
      const flags = ['--backup-target=backups', '--backup-auto-restore'];
      const waiting = site.start(t, SURVIVOR, flags, [...OTHERS, SURVIVOR]);
      await waiting.logged('gateway started');
      await waiting.stop('SIGTERM');
      return [FORCE, ...amount];
    },
  },
  'a restore of a file from before the event': {
    ...restoreBy('snapshot restore earlier.db'),
    after: ['a force', 'a restore', 'a migration'],
    unprotected: UNORDERED,
  },
  "a forced takeover of etcd's old directory": {
    after: ['a migration'],
    prepare: async (site, amount) => {
      site.replace(OWN, 'older-etcd');
      return [FORCE, ...amount];
    },
    unprotected: UNORDERED,
  },
};

/** Runs member 0 for one task. */
async function runOnce(
  t: Test,
  site: LostSite,
  task: () => Promise<void>,
  flags: readonly string[] = [],
  writes = true,
): Promise<void> {
  const member = site.start(t, 0, flags);
  const client = site.client(t, 0);
  await (writes ? client.put('k', 'old') : client.get('k'));
  await client.close();
  await task();
  await member.stop('SIGTERM');
}

/** Resumes a watch of `k` after a revision. Returns its first value, or that it has ended. */
async function resumeWatch(client: Client, revision: number): Promise<string | undefined> {
  try {
    for await (const { events } of client.watch('k', { startRevision: revision + 1 })) {
      if (events.length > 0) return `${events[0]!.kv.value}`;
    }
  } catch (cause) {
    if (hasCode(cause, ErrorCode.Compacted)) return 'ended';
    throw cause;
  }
  return undefined;
}

/** Writes to a member until it has acknowledged that, or has exited. */
async function acceptsWrite(member: NodeProcess, url: string): Promise<boolean> {
  const request = { method: 'POST', body: JSON.stringify({ key: btoa('returned') }) };
  while (member.isRunning) {
    if ((await fetch(`${url}/v3/kv/put`, request).catch(() => undefined))?.ok) return true;
    await nextPoll();
  }
  return false;
}

async function checkCell(t: Test, site: LostSite, seen: Seen, way: Way, amount: readonly string[]) {
  site.replace(OWN);
  const survivor = site.start(t, SURVIVOR, await way.prepare(site, amount, t));
  await survivor.logged('gateway started');
  const client = site.client(t, SURVIVOR);
  const { kvs, revision } = await client.range('k');
  t.equal(`${kvs[0]?.value}`, 'old', 'it serves the older data');
  t.ok(revision > seen.revision, `the revision rises from ${seen.revision} to ${revision}`);
  const { token } = await writeAndLock(client, 'new');
  t.ok(token > seen.token, `the token rises from ${seen.token} to ${token}`);
  t.match(await resumeWatch(client, seen.revision), /^(ended|new)$/, 'an old watch misses nothing');

  const { why, givesWay } = way.unprotected ?? {};
  if (why !== undefined) t.comment(`The old machines are not stopped: ${why}.`);
  if (why !== undefined && !givesWay) return;
  for (const id of OTHERS) site.replace(`m${id}`, `later-m${id}`);
  const others = site.startOthers(t);
  const accepted = await Promise.all(
    others.map((each, id) => acceptsWrite(each, site.clientUrl(id))),
  );
  if (givesWay) {
    t.strictSame(accepted, [true, true], 'the old majority serves');
    t.match(await survivor.logged('member stopped serving'), { conflict: 'rival' });
    return;
  }
  t.strictSame(accepted, [false, false], 'the old machines accept no write');
  for (const each of others) t.match(await each.ended, { code: ServerExitCode.Removed });
  await t.resolves(client.put('k', 'still served'));
}

t.jobs = 2;
t.test('after a restore beyond the clock, only an amount keeps revisions rising', async (t) => {
  // A fast clock has the same effect. The file is all that the second restore reads, and it is the
  // same whether or not the first has happened, so no default can protect this cell.
  const site = await LostSite.create(t);
  await runOnce(t, site, () => site.ask('snapshot', 'save', 'earlier.db'));
  const restore = async (amount?: number, earlier?: Seen): Promise<Seen> => {
    const flags = amount === undefined ? [] : [`--bump-revision=${amount}`, '--mark-compacted'];
    site.replace('m0');
    await site.run('snapshot', 'restore', 'earlier.db', ...site.memberFlags(0), ...flags);
    const member = site.start(t, 0);
    const client = site.client(t, 0);
    const seen = await writeAndLock(client, 'new');
    if (earlier) t.equal(await resumeWatch(client, earlier.revision), 'ended', 'an old watch ends');
    await client.close();
    await member.stop('SIGTERM');
    return seen;
  };
  const ahead = await restore(4e14);
  t.ok((await restore(undefined, ahead)).token < ahead.token, 'by default, the token falls');
  t.ok((await restore(ahead.revision, ahead)).token > ahead.token, 'with an amount, it rises');
});

for (const [event, happen] of Object.entries(EVENTS)) {
  t.test(`after ${event}`, async (t) => {
    const site = await LostSite.create(t);
    await happen(t, site);
    const seen = await site.lose(t);
    for (const [name, way] of Object.entries(WAYS)) {
      if (way.after?.some((each) => each === event) === false) continue;
      for (const amount of way.takesAmount === false ? [[]] : [[], AMOUNT]) {
        const cell = amount.length === 0 ? name : `${name}, with an amount`;
        await t.test(cell, (t) => checkCell(t, site, seen, way, amount));
      }
    }
  });
}

for (const first of ['a force', 'kvorum snapshot restore, native format']) {
  t.test(`after ${first} that the old machines have missed`, async (t) => {
    const site = await LostSite.create(t);
    const seen = await site.lose(t);
    site.replace(OWN);
    await site.succeed(t, await WAYS[first]!.prepare(site, [], t));
    for (const [name, way] of Object.entries(WAYS)) {
      if (way.after === undefined) await t.test(name, (t) => checkCell(t, site, seen, way, []));
    }
  });
}
