/**
 * Measures one member whose store is larger than its memory: how long each operation takes, and
 * what a light client, the probe, sees meanwhile. Needs root, for cgroups, and etcdctl.
 *
 * Each store is written through the API by a member without limits. The member then restarts in a
 * cgroup with a cold cache, and takes the STEPS in order. Durations are also given in file reads,
 * which compare across disks: one is the time to read the store's file in order, without the cache
 * and without limits.
 */

import { randomInt } from 'node:crypto';
import { mkdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '../../../src/base/errors.ts';
import { type Bench, progress, sleep } from './bench.ts';
import { align, NONE, type Results, short, whole } from './columns.ts';
import { countOf, pagesOf, rangeOf } from './grpc-client.ts';
import { LargeMember } from './large-member.ts';
import { type Bystander, notice, type PairTimes } from './notice.ts';
import type { LargeStoreOptions, StoreKind } from './options.ts';
import * as pods from './pods.ts';
import { anonMibOfLargest } from './proc.ts';
import { median } from './rounds.ts';
import { checkFreeSpace, evictFromCache, findStoreFile, timeFileRead } from './store-files.ts';
import { isKvorum, type SystemName } from './wires.ts';

/** The baseline rate of a common cloud disk. */
const READ_IOPS = 3_000;

const STORES: Record<StoreKind, { title: string; isUpdated: boolean; readIops?: number }> = {
  new: { title: 'a new store', isUpdated: false },
  updated: { title: 'a store whose keys were all updated and compacted', isUpdated: true },
  throttled: {
    title: `an updated and compacted store, with reads limited to ${whole(READ_IOPS)} IOPS`,
    isUpdated: true,
    readIops: READ_IOPS,
  },
};

/** Each round of updates is compacted, so the next one reuses pages from all over the file. */
const UPDATE_ROUNDS = 10;

/** The share of the keys that is updated before the measured compaction, for it to remove. */
const STALE_SHARE = 1 / 15;

const PAGE_KEYS = 500;
const PAGE_COUNT = 20;
const LISTED_NAMESPACES = 10;

/** Disk space per key for a store and one copy: a snapshot, a learner or a defragmentation. */
const DISK_BYTES_PER_KEY = { new: 10_500, updated: 16_000, etcd: 25_000 };

/** Disk space for the WALs and kvorum's reserve. */
const DISK_BYTES_FIXED = 4e9;

type Step = {
  readonly label: string;
  /** kvorum's target on a new store. */
  readonly target?: string;
  readonly before?: (member: LargeMember, keyCount: number) => Promise<unknown>;
  /** A step that repeats a request returns the median time, which replaces its own duration. */
  readonly run: (member: LargeMember, keyCount: number) => Promise<unknown>;
  /** Also runs after a failure. */
  readonly after?: (member: LargeMember) => unknown;
};

/** The count is first because a page also counts, and the pages would cache some namespaces. */
const STEPS: readonly Step[] = [
  { label: 'first count of all keys', target: '2 s', run: countAll },
  { label: 'uncached namespace, median', target: "etcd's", run: listNamespaces },
  { label: `page of ${PAGE_KEYS} keys, median`, run: listPages },
  { label: 'hash', target: '3 reads', run: (member) => member.etcdctl('endpoint', 'hashkv') },
  {
    label: 'etcdctl snapshot save',
    target: '4 reads',
    before: async (member) => mkdirSync(snapshotsOf(member)),
    run: (member) => member.etcdctl('snapshot', 'save', join(snapshotsOf(member), 'snapshot')),
    after: (member) => rmSync(snapshotsOf(member), { recursive: true }),
  },
  {
    label: 'new member',
    target: '4 reads',
    run: (member) => member.addLearner(),
    after: (member) => member.removeLearner(),
  },
  {
    label: 'first compaction',
    target: '3 reads',
    before: ({ client }, keyCount) =>
      pods.writePods(client, pods.podsShuffled(keyCount, 2).subarray(0, keyCount * STALE_SHARE)),
    run: (member) => member.compact(),
  },
  { label: 'defragmentation', target: '4 reads', run: (member) => member.etcdctl('defrag') },
];

const START = 'start with a cold cache';
const QUIET = 'quiet';

/** What one row of the table has for one system. */
type Outcome = { readonly ms?: number; readonly times?: PairTimes; readonly failure?: string };

/** The measurements of one system on one store. A failure that ends them leaves the rest out. */
type Measured = {
  fileBytes: number;
  fileReadMs: number;
  anonMib: number;
  readonly outcomes: Map<string, Outcome>;
  readonly failures: string[];
};

/**
 * Measures the part `large-store`, and prints a table for each store.
 *
 * @throws Error at the end if a step of kvorum failed; a failure of another system is a result
 */
export async function measureLargeStore(bench: Bench): Promise<void> {
  const { largeStore, systems } = bench.options;
  checkFreeSpace(bench.directory, neededBytes(largeStore, systems));
  let failureCount = 0;
  for (const kind of largeStore.stores) {
    const results = new Map<SystemName, Measured>();
    for (const name of systems) results.set(name, await measureSystem(bench, name, kind));
    console.log(storeTable(kind, largeStore, results));
    failureCount += results.get('kvorum')?.failures.length ?? 0;
  }
  if (failureCount > 0) throw new Error(`large-store: ${failureCount} of kvorum's steps failed`);
}

/** Only one store exists at a time, so the largest counts. */
function neededBytes({ keyCount, stores }: LargeStoreOptions, systems: readonly SystemName[]) {
  const ours = stores.some((kind) => STORES[kind].isUpdated) ? 'updated' : 'new';
  return DISK_BYTES_FIXED + keyCount * DISK_BYTES_PER_KEY[systems.every(isKvorum) ? ours : 'etcd'];
}

async function measureSystem(bench: Bench, name: SystemName, kind: StoreKind): Promise<Measured> {
  const { keyCount, memoryMib, quietMs } = bench.options.largeStore;
  const unknown = { fileBytes: Number.NaN, fileReadMs: Number.NaN, anonMib: Number.NaN };
  const measured: Measured = { ...unknown, outcomes: new Map(), failures: [] };
  const record = (label: string, outcome: Outcome): void => {
    measured.outcomes.set(label, outcome);
    if (outcome.failure !== undefined) measured.failures.push(`${label}: ${outcome.failure}`);
    const cells = cellsOf(outcome, measured).map((cell, column) => `${HEADS[column]} ${cell}`);
    progress(`${name}, ${kind}: ${label}: ${outcome.failure ?? cells.join(', ')}`);
  };
  const member = await LargeMember.create(bench, name);
  try {
    await member.start();
    // A machine without cgroups should fail before the long fill.
    member.limit({ memoryMib, readIops: STORES[kind].readIops });
    await writeStore(member, keyCount, STORES[kind].isUpdated);
    await member.stop('SIGTERM');
    await evictFromCache(member.dataDir);
    const file = findStoreFile(member.dataDir);
    measured.fileBytes = statSync(file).size;
    measured.fileReadMs = await timeFileRead(file);

    record(START, { ms: await timed(() => member.start()) });
    measured.anonMib = anonMibOfLargest(member.cluster.pids);
    const quiet = () => notice(member.port, probeOf(keyCount), () => sleep(quietMs));
    // The first requests of a process are slow, which would flatter the later steps.
    await quiet();
    record(QUIET, { times: (await quiet()).times });
    for (const step of STEPS) {
      const outcome = await measureStep(member, step, keyCount);
      record(step.label, outcome);
      if (outcome.failure !== undefined) {
        // The member may be dead, or still busy with that step.
        await member.stop('SIGKILL');
        await member.start();
      }
      await step.after?.(member);
    }
  } catch (error) {
    record('the run', { failure: messageOf(error) });
  }
  await member.stop('SIGKILL');
  bench.destroyCluster(member.cluster);
  return measured;
}

async function writeStore(member: LargeMember, keyCount: number, isUpdated: boolean) {
  const { name } = member.cluster.system;
  await pods.writePods(member.client, pods.podsInOrder(keyCount));
  progress(`${name}: ${keyCount} keys written`);
  if (!isUpdated) return;
  const order = pods.podsShuffled(keyCount, 1);
  const roundKeys = Math.ceil(keyCount / UPDATE_ROUNDS);
  for (let first = 0; first < keyCount; first += roundKeys) {
    await pods.writePods(member.client, order.subarray(first, first + roundKeys));
    await member.compact();
  }
  progress(`${name}: ${keyCount} keys updated and compacted`);
}

/** About 30 requests per second, for random keys. */
function probeOf(keyCount: number): Bystander {
  const nextKey = () => pods.podKey(randomInt(keyCount));
  return { nextKey, nextValue: pods.podValue, pauseMs: 50, timeoutMs: 10_000 };
}

async function measureStep(member: LargeMember, step: Step, keyCount: number): Promise<Outcome> {
  await step.before?.(member, keyCount);
  let result: unknown;
  let failure: string | undefined;
  const { eventMs, times } = await notice(member.port, probeOf(keyCount), async () => {
    result = await step.run(member, keyCount).catch((error) => {
      failure = messageOf(error).trim();
    });
  });
  if (failure !== undefined)
    return { times, failure: `after ${short(eventMs / 1e3)} s: ${failure}` };
  return { times, ms: typeof result === 'number' ? result : eventMs };
}

async function countAll({ client }: LargeMember, keyCount: number): Promise<void> {
  checkCount(await countOf(client, pods.PODS_PREFIX), keyCount);
}

async function listNamespaces({ client }: LargeMember, keyCount: number): Promise<number> {
  const times: number[] = [];
  // Neighbouring namespaces share pages, because their pods were written together.
  const step = pods.NAMESPACE_COUNT / LISTED_NAMESPACES;
  for (let namespace = 0; namespace < pods.NAMESPACE_COUNT; namespace += step) {
    const list = async (): Promise<void> => {
      const { kvs } = await client.kv.range(rangeOf(pods.namespacePrefix(namespace)));
      checkCount(kvs.length, Math.ceil((keyCount - namespace) / pods.NAMESPACE_COUNT));
    };
    times.push(await timed(list));
  }
  return median(times);
}

async function listPages({ client }: LargeMember, keyCount: number): Promise<number> {
  const pages = pagesOf(client, pods.PODS_PREFIX, PAGE_KEYS);
  const times: number[] = [];
  for (let left = keyCount; left > 0 && times.length < PAGE_COUNT; left -= PAGE_KEYS) {
    const expected = Math.min(left, PAGE_KEYS);
    times.push(await timed(async () => checkCount((await pages.next()).value?.length, expected)));
  }
  return median(times);
}

function checkCount(found: number | undefined, expected: number): void {
  if (found !== expected) throw new Error(`found ${found} keys instead of ${expected}`);
}

function snapshotsOf({ cluster }: LargeMember): string {
  return join(cluster.layout.directory, 'snapshots');
}

async function timed(action: () => Promise<unknown>): Promise<number> {
  const beganMs = performance.now();
  await action();
  return performance.now() - beganMs;
}

const HEADS = ['s', 'file reads', 'p99 ms', 'longest ms', 'errors'];

/** Returns the cells under HEADS. */
function cellsOf({ ms = Number.NaN, times, failure }: Outcome, { fileReadMs }: Measured): string[] {
  const probe = times && [
    short(times.p99Ms),
    short(times.longestRequestMs),
    `${times.failedCount}`,
  ];
  const seconds = failure === undefined ? short(ms / 1_000) : 'failed';
  return [seconds, short(ms / fileReadMs), ...(probe ?? [NONE, NONE, NONE])];
}

function storeTable(kind: StoreKind, options: LargeStoreOptions, results: Results<Measured>) {
  const { keyCount, memoryMib } = options;
  const all = [...results.values()];
  const titles = [...results.keys()].flatMap((name) => [name, ...HEADS.slice(1).map(() => '')]);
  const rows = [{ label: START }, { label: QUIET }, ...STEPS].map(({ label, target }: Step) => [
    label,
    ...all.flatMap((measured) => cellsOf(measured.outcomes.get(label) ?? {}, measured)),
    (kind === 'new' && target) || '',
  ]);
  const heads = ['', ...all.flatMap(() => HEADS), kind === 'new' ? 'target' : ''];
  const notes = [...results].flatMap(([name, { fileBytes, fileReadMs, anonMib, failures }]) => [
    `${name}: a file of ${whole(fileBytes / 1e6)} MB, read in ${short(fileReadMs / 1_000)} s; ` +
      `${whole(anonMib)} MiB of anonymous memory after the start`,
    ...failures.map((failure) => `${name} failed: ${failure}`),
  ]);
  return `${STORES[kind].title}: one member, ${whole(keyCount)} keys, ${whole(memoryMib)} MiB
${align([['', ...titles, ''], heads, ...rows])}${notes.join('\n')}
The probe puts a key and gets another. p99 is of that pair, and should stay within three times its
quiet value; longest is of one request; errors are failed pairs.
`;
}
