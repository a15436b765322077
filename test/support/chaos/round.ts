/**
 * One round: a new cluster and its clients run with faults and then without. All results are
 * checked against the history that the nodes report.
 */

import { createRandom, type Random } from '../../../src/base/random.ts';
import { checkHistory } from '../../../src/sim/checks/check-history.ts';
import { GroundTruth, isSamePair } from '../../../src/sim/checks/ground-truth.ts';
import { History } from '../../../src/sim/checks/history.ts';
import { LeaseWorkload } from '../../../src/sim/workloads/lease-workload.ts';
import { pairOf } from '../../../src/sim/workloads/requests.ts';
import { WatchWorkload } from '../../../src/sim/workloads/watch-workload.ts';
import { must } from '../../../src/sim/world/violation.ts';
import type { Cleanup } from './cleanup.ts';
import { Cluster } from './cluster.ts';
import { afflict, chooseVictims, type Episode } from './combined-faults.ts';
import { ACCIDENTS, findNotVoting } from './directory-faults.ts';
import { drawFault } from './faults.ts';
import { Load } from './load.ts';
import type { Machine } from './machine.ts';
import type { NodeProcess } from './node-process.ts';
import { Recorder } from './recorder.ts';

/** Options of a round. */
export type RoundOptions = {
  readonly seed: number;
  readonly nodeCount: number;
  /** Whether directory faults overlap with each other and with all other faults. */
  readonly isCombined: boolean;
  /** The time added to a round trip between members; 0 for none. */
  readonly roundTripMs: number;
  /** Duration of the fault phase. */
  readonly hardMs: number;
  readonly binary: string;
  /** The round's own directory. */
  readonly directory: string;
  readonly machine: Machine;
  /** Whether a file system can be frozen. */
  readonly hasFreezing: boolean;
  readonly cleanup: Cleanup;
  /** Logs each action as it happens. */
  readonly say: (line: string) => void;
};

/** The statistics of a round. */
export type Figures = {
  readonly operations: number;
  readonly answered: number;
  /** Writes whose outcome the client never learned. */
  readonly unknown: number;
  readonly revisions: number;
  readonly watched: number;
  readonly leases: number;
  readonly leaders: number;
  readonly faults: Readonly<Record<string, number>>;
  readonly longestSilenceMs: number;
  /** Keys whose history took too long to check. */
  readonly undecided: number;
};

/** Longest pause between two faults, in milliseconds. */
const FAULT_PAUSE_MS = 3_000;

/** One in this many faults is an accident to a data directory. */
const ACCIDENT_ONE_IN = 10;

/** Milliseconds of an episode after which it gets no new faults, so that its waits can end. */
const EPISODE_FAULTS_MS = 20_000;

/** Milliseconds after which a member that has exited for a full disk is started again. */
const RESTART_MS = 500;

/** The cluster must converge within this time after the faults end. */
const CALM_MS_MAX = 60_000;

/** How long clients keep running after the faults end. */
const CALM_MS = 3_000;

/** Polling interval of the convergence checks. */
const LOOK_MS = 100;

/** How late a lease may expire without faults, since a new leader restarts every TTL. */
const LEASE_LATE_MS = 10_000;

/** Timeout of a graceful shutdown. */
const STOP_MS_MAX = 10_000;

/** A round. */
export class Round {
  readonly history = new History();
  readonly truth: GroundTruth;
  readonly #options: RoundOptions;
  readonly #random: Random;
  readonly #recorder: Recorder;
  readonly #watches: WatchWorkload;
  readonly #leases: LeaseWorkload;
  readonly #faults: Record<string, number> = {};
  readonly #timers: Set<NodeJS.Timeout> = new Set();
  #isHard = true;
  #isOver = false;
  /** Counts the times that all faults were healed; steps of earlier faults are then dropped. */
  #healCount = 0;
  #fail: (cause: unknown) => void = () => {};

  constructor(options: RoundOptions) {
    this.#options = options;
    this.#random = createRandom(options.seed);
    const clocksMs = (): readonly number[] => [performance.now()];
    this.truth = new GroundTruth(clocksMs);
    this.#recorder = new Recorder(this.truth);
    this.#watches = new WatchWorkload(this.truth, this.history, this.#fork());
    this.#leases = new LeaseWorkload(this.truth, this.#fork(), clocksMs, () => performance.now());
  }

  /** Runs the round. @throws Violation, or any other error that occurred */
  async run(): Promise<Figures> {
    const { nodeCount, binary, directory, machine, hasFreezing, cleanup } = this.#options;
    const failed = new Promise<never>((_, reject) => {
      this.#fail = reject;
    });
    failed.catch(() => {});
    const cluster = await Cluster.create({
      nodeCount,
      roundTripMs: this.#options.roundTripMs,
      binary,
      directory,
      machine,
      hasFreezing,
      cleanup,
      random: this.#fork(),
      onUnasked: (node, how) => this.#nodeEnded(node, how),
    });
    const load = this.#createLoad(cluster);
    try {
      return await Promise.race([this.#live(cluster, load), failed]);
    } finally {
      this.#isHard = false;
      this.#isOver = true;
      // A start that waits for the end of the previous process must not outlive the round.
      for (const node of cluster.nodes) node.isHeld = true;
      for (const timer of this.#timers) clearTimeout(timer);
      this.#recorder.stop();
      cluster.freezableDisk?.disk.thaw();
      await load.close();
      await cluster.close();
      await Promise.all([...cluster.nodes, ...cluster.proxies].map((each) => each.kill()));
    }
  }

  #createLoad(cluster: Cluster): Load {
    return new Load({
      deployment: cluster.deployment,
      // Only the native ports are behind the delayed links.
      usesNativePorts: this.#options.roundTripMs === 0,
      random: this.#fork(),
      history: this.history,
      truth: this.truth,
      recorder: this.#recorder,
      watches: this.#watches,
      leases: this.#leases,
      onFailed: (cause) => this.#fail(cause),
      onSilence: (lastedMs) => this.#say(`nobody was answered for ${Math.round(lastedMs)} ms`),
    });
  }

  async #live(cluster: Cluster, load: Load): Promise<Figures> {
    for (const each of [...cluster.proxies, ...cluster.nodes]) each.start();
    await this.#until(CALM_MS_MAX, async () => {
      return (await cluster.findLeader()) === undefined ? 'no node leads' : undefined;
    });
    await cluster.deployment.enableAuth();
    cluster.observers.forEach((observer, node) => {
      const following = this.#recorder.follow(node, observer, cluster.endpoints[node]!);
      following.catch((cause: unknown) => this.#fail(cause));
    });
    load.start();
    await this.#break(cluster);
    this.#say('all is well from now on');
    cluster.mend();
    await pause(CALM_MS);
    await load.stop();
    load.noteSilence();
    await this.#until(CALM_MS_MAX, async () => this.#findLacking(cluster));
    this.#leases.check();
    await this.#checkMembers(cluster);
    const undecided = checkHistory(this.history, this.truth);
    this.#recorder.stop();
    await this.#stopAll(cluster);
    return this.#figures(cluster, load, undecided);
  }

  /** Injects faults one after another until the fault phase ends. */
  async #break(cluster: Cluster): Promise<void> {
    const { hardMs, isCombined } = this.#options;
    const random = this.#fork();
    const endMs = performance.now() + hardMs;
    while (this.#isHard && performance.now() < endMs) {
      if (isCombined) {
        await this.#haveEpisode(cluster, createRandom(random.below(2 ** 32)));
        continue;
      }
      await pause(random.below(FAULT_PAUSE_MS));
      if (random.below(ACCIDENT_ONE_IN) === 0) {
        await this.#haveAccident(cluster, createRandom(random.below(2 ** 32)));
      } else {
        await this.#strike(cluster, random);
      }
    }
    this.#isHard = false;
  }

  async #strike(cluster: Cluster, random: Random): Promise<void> {
    const fault = drawFault(cluster, random);
    const someone = cluster.nodes[random.below(cluster.nodes.length)]!;
    const isLeaderMeant = random.below(2) === 0;
    const victim = (isLeaderMeant ? await cluster.findLeader() : undefined) ?? someone;
    const healCount = this.#healCount;
    const later = (delayMs: number, what: string, act: () => void): void => {
      if (healCount === this.#healCount) this.#later(delayMs, what, act);
    };
    // The round may have failed meanwhile, in which case its cluster is gone.
    if (!this.#isHard) return;
    const told = fault.strike({
      cluster,
      random: createRandom(random.below(2 ** 32)),
      later,
      victim,
    });
    this.#record(fault.name, told);
  }

  #record(fault: string, what: string): void {
    this.#faults[fault] = (this.#faults[fault] ?? 0) + 1;
    this.#say(`${fault}: ${what}`);
  }

  #healAll(cluster: Cluster): void {
    this.#healCount += 1;
    for (const timer of this.#timers) clearTimeout(timer);
    this.#timers.clear();
    cluster.mend();
  }

  /** Overlaps directory faults on a minority with other faults, until every member votes again. */
  async #haveEpisode(cluster: Cluster, random: Random): Promise<void> {
    await this.#untilAllVote(cluster);
    const victims = chooseVictims(cluster, random);
    this.#say(`all members vote; next victims: ${victims.map(({ id }) => id).join(', ')}`);
    const episode: Episode = {
      cluster,
      victims,
      until: (lacking) => this.#until(EPISODE_FAULTS_MS + CALM_MS_MAX, lacking),
      onFault: (name, { id }) => this.#record(name, `node ${id}`),
    };
    let isOver = false;
    const series = victims.map((node) =>
      afflict(episode, node, createRandom(random.below(2 ** 32))),
    );
    const afflicted = Promise.all(series)
      .catch((cause: unknown) => this.#fail(cause))
      .then(() => {
        isOver = true;
      });
    const endMs = performance.now() + EPISODE_FAULTS_MS;
    while (!isOver && performance.now() < endMs) {
      await pause(random.below(FAULT_PAUSE_MS));
      await this.#strike(cluster, random);
    }
    await afflicted;
    if (!this.#isHard) return;
    this.#healAll(cluster);
    await this.#untilAllVote(cluster);
  }

  /** Heals all faults, lets one accident happen, and waits until every member votes again. */
  async #haveAccident(cluster: Cluster, random: Random): Promise<void> {
    if (!this.#isHard) return;
    const { name, happen } = ACCIDENTS[random.below(ACCIDENTS.length)]!;
    this.#say(`all faults heal before: ${name}`);
    this.#healAll(cluster);
    const leader = await this.#untilAllVote(cluster);
    const followers = cluster.nodes.filter((node) => node !== leader);
    const follower = followers[random.below(followers.length)]!;
    const victim = random.below(2) === 0 ? leader : follower;
    const until = (lacking: () => Promise<string | undefined>): Promise<void> =>
      this.#until(CALM_MS_MAX, lacking);
    const node = await happen({ cluster, leader, follower, victim, until });
    this.#record(name, `node ${node.id}`);
    await this.#untilAllVote(cluster);
    const readmissions = cluster.nodes.reduce(
      (sum, one) => sum + one.count('readmitting member'),
      0,
    );
    this.#say(`node ${node.id} votes; ${readmissions} readmissions in this round`);
  }

  /** Waits until all members vote and have applied a new entry. Returns their leader. */
  async #untilAllVote(cluster: Cluster): Promise<NodeProcess> {
    let leader: NodeProcess | undefined;
    let index: number | undefined;
    await this.#until(CALM_MS_MAX, async () => {
      leader = await cluster.findLeader();
      index ??= leader && (await cluster.statusOf(leader.id))?.lastIndex;
      if (leader === undefined || index === undefined) return 'there is no leader';
      return findNotVoting(cluster, index + 1);
    });
    return leader!;
  }

  #later(delayMs: number, what: string, act: () => void): void {
    const timer = setTimeout(() => {
      this.#timers.delete(timer);
      if (!this.#isHard) return;
      if (what !== '') this.#say(what);
      act();
    }, delayMs);
    this.#timers.add(timer);
  }

  #nodeEnded(node: NodeProcess, how: string): void {
    const { id, output } = node;
    this.#say(`node ${id} ended by itself: ${how}`);
    // On a full disk, a member can neither create its directory nor record its incarnation.
    const hasStarted = output.includes('"node started"');
    const lacksSpace = (hasStarted ? /ENOSPC.*saveIncarnation/ : /ENOSPC|no space left/i).test(
      output,
    );
    if (this.#options.isCombined && lacksSpace) {
      setTimeout(() => !this.#isOver && node.start(), RESTART_MS);
      return;
    }
    try {
      must(false, 'no node exits unexpectedly', () => `node ${id}: ${how}`);
    } catch (cause) {
      this.#fail(cause);
    }
  }

  /** Returns why the cluster has not converged, or undefined if it has. */
  #findLacking(cluster: Cluster): string | undefined {
    const down = cluster.nodes.find(({ isRunning }) => !isRunning);
    if (down !== undefined) return `node ${down.id} is not running`;
    const untold = this.#recorder.findUntold();
    if (untold !== undefined) return `a watch received revision ${untold}, which no node reports`;
    return (
      this.#recorder.findBehind() ??
      this.#watches.findLagging() ??
      this.#leases.findOverdue(LEASE_LATE_MS)
    );
  }

  /** Checks that every member's local data matches the history. */
  async #checkMembers(cluster: Cluster): Promise<void> {
    const keys = new Set(
      this.truth.revisions.flatMap(({ changes }) => changes.map(({ key }) => key)),
    );
    for (const [node, observer] of cluster.observers.entries()) {
      const { revision, kvs } = await observer.range('', { prefix: true, serializable: true });
      const held = new Map(kvs.map((kv) => [kv.key.toString('latin1'), pairOf(kv)]));
      for (const key of new Set([...keys, ...held.keys()])) {
        const isSame = isSamePair(held.get(key), this.truth.pairAt(key, revision));
        must(isSame, 'every member holds what the history says', () => {
          return `node ${node}, revision ${revision}: ${key}=${held.get(key)?.value ?? 'absent'}`;
        });
      }
    }
  }

  async #stopAll(cluster: Cluster): Promise<void> {
    for (const node of cluster.nodes) {
      const hammer = setTimeout(() => void node.kill(), STOP_MS_MAX);
      const code = await node.stop();
      clearTimeout(hammer);
      must(code === 0, 'a node stops gracefully', () => `node ${node.id}: exit code ${code}`);
    }
  }

  async #until(lastsMs: number, look: () => Promise<string | undefined>): Promise<void> {
    const endMs = performance.now() + lastsMs;
    for (;;) {
      const lacking = await look();
      // A round that has failed meanwhile must not go on to start processes.
      if (this.#isOver) throw new Error('the round is over');
      if (lacking === undefined) return;
      must(performance.now() < endMs, 'a fault-free cluster makes progress', () => lacking);
      await pause(LOOK_MS);
    }
  }

  #figures(cluster: Cluster, load: Load, undecided: number): Figures {
    const { operations } = this.history;
    const isUnknown = (one: (typeof operations)[number]): boolean =>
      one.answer === undefined && !one.isVoid && one.action.kind !== 'read';
    return {
      operations: operations.length,
      answered: operations.filter(({ answer }) => answer !== undefined).length,
      unknown: operations.filter(isUnknown).length,
      revisions: this.truth.last,
      watched: this.#watches.deliveredCount,
      leases: this.#leases.count,
      leaders: cluster.nodes.reduce((sum, node) => sum + node.count('became leader'), 0),
      faults: this.#faults,
      longestSilenceMs: Math.round(load.longestSilenceMs),
      undecided,
    };
  }

  #fork(): Random {
    return createRandom(this.#random.below(2 ** 32));
  }

  #say(what: string): void {
    this.#options.say(what);
  }
}

function pause(delayMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, delayMs));
}
