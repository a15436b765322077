/**
 * One seeded run of writes and accidents. Every restore must equal the cluster's own record or be
 * refused, and a run without accidents must refuse nothing.
 */

import assert from 'node:assert/strict';
import { BACKUP_TIME_PRECISION_MS, BackupError } from '../../../include/backup.ts';
import { chooseTimeline } from '../../../src/backup/restore/choose-timeline.ts';
import type { RestoreGoal } from '../../../src/backup/restore/point.ts';
import { verifyTimeline } from '../../../src/backup/restore/verify.ts';
import { createRandom, type Random } from '../../../src/base/random.ts';
import type { ModelCluster, Moment } from './model-cluster.ts';
import { ModelSite } from './model-site.ts';

const STEP_COUNT = 14;
const PROBE_COUNT = 12;
const CLUSTERS_MAX = 3;

/** Covers the longest pause between two attempts to upload, and the watch of a new timeline. */
const SETTLE_MS = 8_000;

/** How many restores equalled the record, and how many were refused. */
export type Tally = { restored: number; refused: number };

type Run = { readonly site: ModelSite; readonly random: Random; readonly firstTimeline: string };
type Accident = (run: Run, cluster: ModelCluster) => unknown;

const ACCIDENTS: Readonly<Record<string, Accident>> = {
  failover: (_, cluster) => cluster.start(),
  kill: (_, cluster) => cluster.kill(),
  killInUpload: ({ random }, cluster) => {
    cluster.requestsLeft = random.below(20);
  },
  stall: ({ site, random }) => site.stall(random.below(8) * 1_000),
  outage: ({ site }) => {
    site.storage.fails = () => true;
  },
  recovery: ({ site }) => {
    site.storage.fails = () => false;
  },
  // A small error that is never corrected cannot be detected, so these jumps leave the run's times.
  clockJump: ({ random }, cluster) => {
    cluster.aheadMs = cluster.aheadMs === 0 ? (random.below(2) - 0.5) * 7_200_000 : 0;
  },
  keyChange: async ({ site }, cluster) => cluster.start(await site.createKey()),
  shortRetention: (_, cluster) => cluster.start({ keepCount: 3 }),
  clone: async ({ site, random }, cluster) => {
    if (site.clusters.length === CLUSTERS_MAX) return;
    (await site.create(cluster.history, cluster.incarnation)).start(cluster.config);
    if (random.below(2) === 0) cluster.start();
  },
  drill: ({ site, firstTimeline }) =>
    site.clusters.length < CLUSTERS_MAX && site.succeed(site.clusters[0]!, firstTimeline),
};

/** Runs a seed. Every fifth has no accidents. @throws AssertionError (as rejection) */
export async function runModel(directory: string, seed: number, tally: Tally): Promise<void> {
  const site = new ModelSite(directory);
  const random = createRandom(seed);
  const run = { site, random, firstTimeline: await site.wait(await site.found()) };
  const pick = <T>(all: readonly T[]): T => all[random.below(all.length)]!;
  const hasAccidents = seed % 5 !== 0;
  const startMs = site.clock.wallMs();
  for (let step = 0; step < STEP_COUNT; step += 1) {
    if (hasAccidents && random.below(3) > 0)
      await pick(Object.values(ACCIDENTS))(run, pick(site.clusters));
    await writeSome(run);
  }
  const durationMs = site.clock.wallMs() - startMs;
  site.storage.fails = () => false;
  for (const cluster of site.clusters) {
    cluster.requestsLeft = Number.POSITIVE_INFINITY;
    if (!cluster.isRunning) cluster.start();
    cluster.put(`last of ${site.clusters.indexOf(cluster)}`);
  }
  await site.pass(SETTLE_MS);
  // A cluster without backups waits for those that have some, so they go first and then stop.
  const isWaiting = ({ progress }: ModelCluster): number => Number(progress === undefined);
  for (const cluster of site.clusters.toSorted((a, b) => isWaiting(a) - isWaiting(b))) {
    const id = await site.wait(cluster);
    cluster.kill();
    assert.equal(await site.restore({}, id), cluster.latest.hash, 'the latest state');
    const timeline = (await chooseTimeline(site.reader.target, id))!;
    assert.deepEqual(await verifyTimeline({ ...site.reader, identities: [] }, timeline), []);
    // A timeline that begins within a revision has no earlier state of it.
    const { head, snapshots } = timeline;
    const history = cluster.history.slice(head.prunedIndex > 0 ? 0 : snapshots[0]!.index - 1);
    for (let probe = 0; probe < PROBE_COUNT; probe += 1) {
      const goal =
        probe % 3 === 0
          ? { revision: pick(history).revision }
          : { timeMs: startMs + random.below(durationMs) };
      const hash = await site.restore(goal, id).catch((cause: unknown) => {
        if (!(hasAccidents && cause instanceof BackupError)) throw cause;
      });
      tally[hash === undefined ? 'refused' : 'restored'] += 1;
      const allowed = allowedStates(goal.revision ? history : cluster.history, goal);
      if (goal.timeMs !== undefined) allowed.push(...statesOfTwins(site, cluster, goal));
      assert(
        hash === undefined || allowed.some((each) => each.hash === hash),
        JSON.stringify(goal),
      );
    }
  }
}

async function writeSome({ site, random }: Run): Promise<void> {
  for (let round = random.below(4); round > 0; round -= 1) {
    for (const cluster of site.clusters.filter(({ isRunning }) => isRunning)) {
      if (random.below(2) === 0) cluster.put(`key ${random.below(1_000_000)}`);
      if (random.below(4) === 0) cluster.addRole(`role-${random.below(1_000_000)}`);
    }
    await site.pass(random.below(8) * BACKUP_TIME_PRECISION_MS);
  }
}

/**
 * Two copies are indistinguishable while everything that one has uploaded is also in the other's
 * log. The timeline may then have the timestamps of either.
 */
function statesOfTwins(site: ModelSite, own: ModelCluster, goal: RestoreGoal): Moment[] {
  const copies = site.clusters.filter(({ incarnation }) => incarnation === own.incarnation);
  return copies
    .flatMap(({ history }) => allowedStates(history, goal))
    .filter(({ entry, hash }) => {
      const shared = own.history[entry.index - 1];
      return shared?.hash === hash && shared.entry.term === entry.term;
    });
}

function allowedStates(history: readonly Moment[], { revision, timeMs }: RestoreGoal): Moment[] {
  if (timeMs === undefined) return history.filter((each) => each.revision === revision).slice(0, 1);
  const first = history.findLastIndex((each) => each.timeMs <= timeMs - BACKUP_TIME_PRECISION_MS);
  return history.slice(first).filter((each) => each.timeMs <= timeMs);
}
