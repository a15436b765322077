/**
 * Directory faults in combination. A minority of the members, the victims, each suffer several in a
 * row and at the same time, while kills, partitions and full disks continue on all members.
 *
 * A member that forgets its log unnoticed can lose a write that only a minority of the others have
 * (docs/operate/disaster-recovery.md). So before an older directory starts, the intact members get
 * everything that the victim may have acknowledged.
 */

import { existsSync, globSync, readFileSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Random } from '../../../src/base/random.ts';
import { must } from '../../../src/sim/world/violation.ts';
import { dataDirIn } from '../cluster/deployed.ts';
import type { Cluster } from './cluster.ts';
import { copyDirectory, type Scene } from './directory-faults.ts';
import type { NodeProcess } from './node-process.ts';
import { run } from './system.ts';

/** What the faults of one episode work with. */
export type Episode = Pick<Scene, 'cluster' | 'until'> & {
  readonly victims: readonly NodeProcess[];
  /** Reports a fault as it begins. */
  readonly onFault: (name: string, victim: NodeProcess) => void;
};

/** One victim's part in an episode. */
type Target = Episode & {
  readonly node: NodeProcess;
  readonly home: string;
  readonly random: Random;
};

/** Most faults that one victim suffers in an episode. */
const FAULTS_MAX = 3;

/** Longest that a member runs between two steps, in milliseconds. Some get readmitted, some not. */
const STEP_MS_MAX = 3_000;

/** Each fault begins and ends with a member that has started on the directory at its path. */
const FAULTS: Readonly<Record<string, (target: Target) => Promise<void>>> = {
  'wiped directory': async (target) => {
    await stop(target);
    rmSync(target.home, { recursive: true });
    await restart(target);
  },
  'rolled-back directory': async (target) => {
    const { cluster, node, home } = target;
    const copy = copyDirectory(cluster, node);
    await runAWhile(target);
    await stop(target);
    await untilIntactAgree(target);
    rmSync(home, { recursive: true });
    cluster.smallDisk?.disk.clear();
    run('mv', [copy, home]);
    await restart(target);
  },
  'returning directory': async (target) => {
    const hidden = await startWithoutDirectory(target);
    await stop(target);
    await untilIntactAgree(target);
    rmSync(target.home, { recursive: true });
    renameSync(hidden, target.home);
    await restart(target);
  },
  'late mount': async (target) => {
    const hidden = await startWithoutDirectory(target);
    const covered = `${target.home}.covered`;
    await changeUnderMember(target, () => {
      renameSync(target.home, covered);
      renameSync(hidden, target.home);
    });
    rmSync(covered, { recursive: true });
    await untilIntactAgree(target);
    await restart(target);
  },
  'unmounted directory': async (target) => {
    const hidden = `${target.home}.hidden`;
    await changeUnderMember(target, () => renameSync(target.home, hidden));
    must(!existsSync(target.home), 'a member does not recreate its directory', () => hidden);
    renameSync(hidden, target.home);
    await restart(target);
  },
  'lost WAL': async (target) => {
    const dataDir = dataDirIn(target.home);
    await stop(target);
    // A directory that knows no incarnations yet rightly refuses to start without its WAL.
    const hasIncarnations = readFileSync(join(dataDir, 'identity'), 'utf8').startsWith('format 3');
    if (hasIncarnations) rmSync(join(dataDir, 'wal'));
    const storesAside = (): string[] => globSync('set-aside-*/store', { cwd: dataDir });
    const before = storesAside().length;
    await restart(target);
    must(storesAside().length === before, 'a lost WAL keeps the store', () => dataDir);
  },
};

/**
 * Chooses the largest minority. It spares the member whose disk can hang, because a file operation
 * on that disk would block this process too.
 */
export function chooseVictims(cluster: Cluster, random: Random): NodeProcess[] {
  const others = cluster.nodes.filter(({ id }) => id !== cluster.freezableDisk?.node);
  const length = Math.floor((cluster.nodes.length - 1) / 2);
  return Array.from({ length }, () => others.splice(random.below(others.length), 1)[0]!);
}

/** Inflicts a series of faults on one victim. @throws Violation */
export async function afflict(episode: Episode, node: NodeProcess, random: Random): Promise<void> {
  const target = { ...episode, node, random, home: episode.cluster.homeOf(node.id) };
  const faults = Object.entries(FAULTS);
  for (let left = 1 + random.below(FAULTS_MAX); left > 0; left -= 1) {
    const [name, inflict] = faults[random.below(faults.length)]!;
    await runAWhile(target);
    episode.onFault(name, node);
    await inflict(target);
  }
}

function runAWhile({ random }: Target): Promise<void> {
  return sleep(random.below(STEP_MS_MAX));
}

/** Kills the member, and keeps the other faults from starting it. */
async function stop({ node }: Target): Promise<void> {
  node.isHeld = true;
  await node.kill();
}

async function restart({ node, until }: Target): Promise<void> {
  // The wait throws if the round has failed meanwhile, so that no process outlives it.
  await until(async () => undefined);
  const startCount = node.count('node started');
  node.isHeld = false;
  node.start();
  await until(async () =>
    node.count('node started') > startCount ? undefined : `node ${node.id} does not start`,
  );
}

/** Runs the member on a new directory for a while. Returns where its own directory is. */
async function startWithoutDirectory(target: Target): Promise<string> {
  const hidden = `${target.home}.hidden`;
  await stop(target);
  renameSync(target.home, hidden);
  await restart(target);
  await runAWhile(target);
  return hidden;
}

/** Changes the directory while the member has it open, and waits until the member has exited. */
async function changeUnderMember({ node, until }: Target, change: () => void): Promise<void> {
  await until(async () => (node.hasStarted ? undefined : `node ${node.id} does not start`));
  node.isHeld = true;
  node.expectExit();
  change();
  await until(async () =>
    node.isRunning ? `node ${node.id} runs on although its directory is gone` : undefined,
  );
}

/** Waits until every intact member has applied all entries that any of them has now. */
async function untilIntactAgree({ cluster, victims, until }: Target): Promise<void> {
  const intact = cluster.nodes.filter((node) => !victims.includes(node));
  const lastIndexes = new Map<number, number>();
  const appliedIndexes = new Map<number, number>();
  await until(async () => {
    for (const { id } of intact) {
      const status = await cluster.statusOf(id);
      if (status === undefined) continue;
      if (!lastIndexes.has(id)) lastIndexes.set(id, status.lastIndex);
      appliedIndexes.set(id, status.appliedIndex);
    }
    const index = Math.max(...lastIndexes.values());
    const behind = intact.find(({ id }) => (appliedIndexes.get(id) ?? -1) < Math.max(index, 0));
    return behind && `intact node ${behind.id} has not applied entry ${index}`;
  });
}
