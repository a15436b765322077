/**
 * Follows the migration guide under a Go client that writes every 20 ms. Measures the longest gap
 * between its writes during the cutover, and how far the memory of an etcd member rises.
 */

import { randomBytes } from 'node:crypto';
import { resolve } from 'node:path';
import { KVService, PutRequest, RequestOp } from '../../../src/etcd/schema/kv.ts';
import { startLockHolder } from '../../support/migration/lock-holder.ts';
import { guideBlock, HOSTS, Site } from '../../support/migration/site.ts';
import { type Bench, progress } from './bench.ts';
import { align } from './columns.ts';
import { memoryOf } from './proc.ts';

const SIZES_MB = [50, 500];

/** The values of one transaction, which add up to 1 MB. */
const VALUE_BYTES = [...Array(100).fill(1_000), ...Array(10).fill(30_000), 300_000, 300_000];

const SAMPLE_MS = 20;

/** Entries between etcd's Raft snapshots. A restart reads only the later ones into memory. */
const SNAPSHOT_COUNT = 1_000;

/** Measures the part `migration`, and returns its table. */
export async function measureMigration({ options }: Bench): Promise<string> {
  const rows = [['migration from', 'MB', 'pause, ms', 'of that, the command', "etcd's extra MiB"]];
  const kvorum = options.binary === undefined ? {} : { kvorum: [resolve(options.binary)] };
  for (const { name, file } of options.etcds) {
    for (const sizeMb of SIZES_MB.flatMap((size) => Array(options.restartRounds).fill(size))) {
      const teardowns: (() => unknown)[] = [];
      const owner = { teardown: (run: () => unknown): void => void teardowns.unshift(run) };
      try {
        const site = await Site.start(owner, {
          etcd: file,
          etcdFlags: [`--snapshot-count=${SNAPSHOT_COUNT}`],
          ...kvorum,
        });
        rows.push(
          [name, sizeMb, ...(await migrate(owner, site, sizeMb)).map(Math.round)].map(String),
        );
        progress(rows.at(-1)!.join(' '));
      } finally {
        for (const run of teardowns) await run();
      }
    }
  }
  return align(rows);
}

async function migrate(owner: Parameters<typeof Site.start>[0], site: Site, sizeMb: number) {
  // The copy starts half a store behind.
  await fill(site, 0, sizeMb / 2);
  await site.startCopy();
  await fill(site, sizeMb / 2, sizeMb);
  await emptyHeaps(site);
  const holder = await startLockHolder(owner, site);
  const members = HOSTS.map((host) => site.process('etcd', host));
  const lowest = members.map(({ pid }) => memoryOf(pid).anonBytes);
  let extraBytes = 0;
  const sampler = setInterval(() => {
    for (const [slot, member] of members.entries()) {
      if (member.process.killed) continue;
      const { anonBytes } = memoryOf(member.pid);
      lowest[slot] = Math.min(lowest[slot]!, anonBytes);
      extraBytes = Math.max(extraBytes, anonBytes - lowest[slot]);
    }
  }, SAMPLE_MS);
  owner.teardown(() => clearInterval(sampler));
  await site.follow();
  const first = holder.writes().length - 1;
  const cutover = site.spawn(guideBlock('--cutover'));
  await cutover.printed('fencing etcd');
  const fencedMs = performance.now();
  await cutover.printed('cutover complete');
  const commandMs = performance.now() - fencedMs;
  if ((await cutover.ended).code !== 0) throw new Error(cutover.allOutput);
  await holder.progress();
  const timesMs = holder.writeTimesMs().slice(first);
  const pauseMs = Math.max(...timesMs.slice(1).map((timeMs, slot) => timeMs - timesMs[slot]!));
  return [pauseMs, commandMs, extraBytes / 2 ** 20];
}

async function fill(site: Site, fromMb: number, toMb: number): Promise<void> {
  const member = site.channel('etcd').member();
  for (let mb = fromMb; mb < toMb; mb += 1) {
    const success = VALUE_BYTES.map((sizeBytes, slot) => {
      const pair = {
        key: Buffer.from(`${sizeBytes}/${mb}/${slot}`),
        value: randomBytes(sizeBytes),
      };
      return { ...RequestOp.create(), request_put: { ...PutRequest.create(), ...pair } };
    });
    await member.call(KVService.Txn, { success });
  }
}

/**
 * After the fill, etcd's Raft log holds the whole store in memory. Go lets garbage grow as large as
 * that, whatever the requests are, which would hide what the migration needs.
 */
async function emptyHeaps(site: Site): Promise<void> {
  const member = site.channel('etcd').member();
  for (let count = 0; count <= SNAPSHOT_COUNT; count += 1)
    await member.call(KVService.Put, { key: Buffer.from('small') });
  await Promise.all(HOSTS.map((host) => site.process('etcd', host).stop('SIGTERM')));
  await Promise.all(HOSTS.map((host) => site.startUnit('etcd', host)));
}
