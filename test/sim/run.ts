/**
 * One simulator run. It generates a cluster and its clients from a seed, runs a fault phase and
 * then a recovery phase, and checks every property. The same seed gives the same run, byte for
 * byte.
 */

import { createRandom, type Random } from '../../src/random.ts';
import { checkHistory } from './check-history.ts';
import { SimCluster } from './cluster.ts';
import { Faults } from './faults.ts';
import { History } from './history.ts';
import { EventKind } from './host.ts';
import { HostTime } from './host-clock.ts';
import { Leases } from './leases.ts';
import { checkMajorityProgress } from './majority-progress.ts';
import { SimNetwork } from './network.ts';
import { Operator } from './operator.ts';
import { drawPlan, type Plan, READS_BY_LEASE, type Scenario } from './plan.ts';
import { SimClient } from './sim-client.ts';
import type { NodeSabotage } from './sim-node.ts';
import type { Counts } from './tally.ts';
import { LINES_MAX } from './trace.ts';
import { TreeUsers } from './tree-users.ts';
import { Truth } from './truth.ts';
import type { Victims } from './victims.ts';
import { must, Violation } from './violation.ts';
import { Warden } from './warden.ts';
import { Watches } from './watches.ts';
import { World } from './world.ts';

/** The statistics of a successful run. */
export type Outcome = {
  readonly seed: number;
  readonly hash: string;
  readonly virtualMs: number;
  readonly events: number;
  readonly nodes: number;
  /** How often each fault and notable event occurred. */
  readonly counts: Counts;
  readonly operations: number;
  readonly answered: number;
  readonly revisions: number;
  readonly terms: number;
  readonly watched: number;
  readonly leases: number;
  /** The number of keys whose linearizability check ran out of steps. */
  readonly undecided: number;
};

/** The failure of a run, with the trace that led to it. */
export class SimFailure extends Error {
  override readonly name = 'SimFailure';
  readonly seed: number;
  /** The number of events executed up to the failure. */
  readonly eventCount: number;
  /** The violated property. The text is the same for all runs that violate it. */
  readonly property: string;
  readonly #trace: string;

  constructor(seed: number, { trace, eventCount }: World, cause: unknown) {
    super(`seed ${seed}: ${cause instanceof Error ? cause.message : String(cause)}`, { cause });
    this.seed = seed;
    this.eventCount = eventCount;
    this.property = cause instanceof Violation ? cause.property : 'nothing breaks';
    this.#trace = trace.tell();
  }

  /** The full report: trace, stack and message. */
  get told(): string {
    const where = this.cause instanceof Error ? this.cause.stack : '';
    return `${this.#trace}\n${where}\n${this.message}`;
  }
}

/** The duration of the fault phase, in simulated milliseconds. */
const HARD_MS = 20_000;

/** The cluster must converge within this many milliseconds after the fault phase. */
const CALM_MS_MAX = 30_000;

/** Milliseconds between two convergence checks. */
const CALM_STEP_MS = 250;

/** How late a lease may expire after recovery. A new leader resets every lease to its full TTL. */
const LEASE_LATE_MS = 8_000;

/** One in seven seeds enables authentication: those with the remainder below. */
const ONE_IN = 7;
const GUARDED_SEED = 5;

/** Seeds with this remainder run the v2 workload. */
const TREE_SEED = 3;

/** Seeds with this remainder use lease-based reads. */
const LEASE_SEED = 6;

/** Options for running a seed. */
export type RunOptions = {
  readonly scenario?: Scenario;
  /** A deliberate bug to put into all members. */
  readonly sabotage?: NodeSabotage;
  /** Trace lines per host to show on failure. */
  readonly linesMax?: number;
};

/**
 * Runs a seed.
 *
 * @throws SimFailure
 */
export async function runSeed(seed: number, options: RunOptions = {}): Promise<Outcome> {
  const run = new Run(seed, options);
  try {
    return await run.run();
  } catch (cause) {
    throw new SimFailure(seed, run.world, cause);
  } finally {
    run.cleanUp();
  }
}

/** A run that the caller drives: call `start`, then `world.run`. */
export class Run {
  readonly world: World;
  readonly network: SimNetwork;
  readonly cluster: SimCluster;
  readonly #seed: number;
  readonly #random: Random;
  readonly #plan: Plan;
  readonly #history = new History();
  readonly #truth: Truth;
  readonly #watches: Watches;
  readonly #leases: Leases;
  readonly #clients: SimClient[] = [];
  readonly #warden: Warden | undefined;
  readonly #treeUsers: TreeUsers | undefined;
  readonly #operator: Operator | undefined;
  readonly #faults: Faults;
  readonly #victims: Victims;
  readonly #isEndless: boolean;

  constructor(seed: number, { sabotage, scenario, linesMax = LINES_MAX }: RunOptions) {
    this.world = new World(linesMax);
    this.#seed = seed;
    this.#random = createRandom(seed);
    this.#isEndless = scenario?.isEndless === true;
    const drawn = drawPlan(this.#random);
    const load = { ...drawn.load, ...scenario?.load };
    const reads = seed % ONE_IN === LEASE_SEED ? READS_BY_LEASE : {};
    this.#plan = { ...drawn, ...reads, ...scenario?.plan, load };
    const { world } = this;
    const { nodeCount, spareCount, diskMs } = this.#plan;
    this.network = new SimNetwork(world, this.#plan.climate, this.#fork());
    const { hasSteadyClocks } = this.#plan;
    const createTime = (): HostTime => this.#createTime(hasSteadyClocks);
    const fork = (): Random => this.#fork();
    this.cluster = new SimCluster({
      world,
      network: this.network,
      nodeCount,
      spareCount,
      diskMs,
      sabotage,
      createTime,
      fork,
    });
    const clocksMs = (): readonly number[] => this.cluster.times.map((time) => time.nowMs);
    this.#truth = new Truth(clocksMs);
    this.#watches = new Watches(this.#truth, this.#history, this.#fork());
    this.#leases = new Leases(this.#truth, this.#fork(), clocksMs, () => world.nowMs);
    for (let count = 0; count < this.#plan.clientCount; count += 1) this.#addClient();
    this.#operator = this.#createOperator();
    this.#warden = this.#createWarden(scenario);
    this.#treeUsers = this.#createTreeUsers(scenario);
    const victims: Victims = {
      world,
      network: this.network,
      cluster: this.cluster,
      clients: () => this.#clients.filter(({ process }) => !process.isDead),
      replace: () => this.#addClient().start(),
    };
    const { faultPauseMs } = this.#plan;
    this.#faults = new Faults(victims, this.#fork(), faultPauseMs, scenario?.faults);
    this.#victims = victims;
  }

  /** Runs to completion. */
  async run(): Promise<Outcome> {
    this.start();
    await this.world.run();
    return this.judge();
  }

  /** Starts the members, the workloads and the fault injector. */
  start(): void {
    const { heartbeatMs, electionMs, reads, logEntriesKept, segmentBytes } = this.#plan;
    const { watchProgressMs } = this.#plan;
    this.cluster.start({
      truth: this.#truth,
      heartbeatMs,
      electionMs,
      reads,
      logKept: { entriesMax: logEntriesKept, bytesMax: 1024 * 1024 },
      segmentBytes,
      watchProgressMs,
    });
    for (const client of this.#clients) client.start();
    this.#operator?.start();
    this.#warden?.start();
    this.#treeUsers?.start();
    this.#faults.start();
    if (!this.#isEndless) {
      checkMajorityProgress(this.#victims, HARD_MS);
      this.world.after(undefined, HARD_MS, EventKind.Fault, () => this.#calmDown());
    }
  }

  /** Releases the real resources that the client libraries hold. */
  cleanUp(): void {
    for (const { client } of this.#clients) void client.close();
    this.#operator?.close();
    this.#warden?.close();
    this.#treeUsers?.close();
  }

  #fork(): Random {
    return createRandom(this.#random.below(2 ** 32));
  }

  #createTime(isSteady = false): HostTime {
    const startMs = this.#random.below(1_000_000);
    return new HostTime(this.world, startMs, 0.98 + this.#random.below(40) / 1_000, isSteady);
  }

  #addClient(): SimClient {
    const client = new SimClient({
      world: this.world,
      network: this.network,
      history: this.#history,
      watches: this.#watches,
      leases: this.#leases,
      host: this.world.createHost(`c${this.#clients.length}`),
      time: this.#createTime(),
      endpoints: this.cluster.endpoints,
      random: this.#fork(),
      load: this.#plan.load,
    });
    this.#clients.push(client);
    return client;
  }

  #createOperator(): Operator | undefined {
    const { changePauseMs: pauseMs } = this.#plan;
    if (pauseMs === undefined) return undefined;
    return new Operator({
      world: this.world,
      network: this.network,
      cluster: this.cluster,
      host: this.world.createHost('operator'),
      time: this.#createTime(),
      random: this.#fork(),
      pauseMs,
    });
  }

  /**
   * Only some seeds have it. It uses its own generator, so it does not shift other random picks.
   */
  #createWarden({ isGuarded, isEndless }: Partial<Scenario> = {}): Warden | undefined {
    if (isEndless || (!isGuarded && this.#seed % ONE_IN !== GUARDED_SEED)) return undefined;
    const random = createRandom(this.#seed);
    return new Warden({
      world: this.world,
      network: this.network,
      endpoints: this.cluster.endpoints,
      host: this.world.createHost('warden'),
      time: new HostTime(this.world, random.below(1_000_000), 1),
      random,
    });
  }

  #createTreeUsers({ isEndless }: Partial<Scenario> = {}): TreeUsers | undefined {
    if (isEndless || this.#seed % ONE_IN !== TREE_SEED) return undefined;
    const random = createRandom(this.#seed);
    return new TreeUsers({
      world: this.world,
      network: this.network,
      endpoints: this.cluster.endpoints,
      host: this.world.createHost('v2'),
      time: new HostTime(this.world, random.below(1_000_000), 1),
      random,
      truth: this.#truth.tree,
    });
  }

  /** Starts the recovery phase: ends all faults, stops the load 3 s later, awaits convergence. */
  #calmDown(): void {
    const { world } = this;
    this.#faults.end();
    if (this.#operator !== undefined) this.#operator.isStopping = true;
    if (this.#warden !== undefined) this.#warden.isStopping = true;
    if (this.#treeUsers !== undefined) this.#treeUsers.isStopping = true;
    const untilMs = world.nowMs + CALM_MS_MAX;
    const look = (): void => {
      for (const client of this.#clients) client.isStopping = true;
      const lacking = this.#findLacking();
      if (lacking === undefined) {
        this.#leases.check();
        this.#treeUsers?.check();
        world.end();
        return;
      }
      must(world.nowMs < untilMs, 'a cluster in peace makes progress', () => lacking);
      world.after(undefined, CALM_STEP_MS, EventKind.Fault, look);
    };
    world.after(undefined, 3_000, EventKind.Fault, look);
  }

  /** Returns why the run has not converged yet, or undefined if it has. */
  #findLacking(): string | undefined {
    for (const { options, isIdle } of this.#clients) {
      if (!isIdle) return `${options.host.name} waits for answers`;
    }
    const lacking =
      this.cluster.findLacking() ??
      this.#watches.findBehind() ??
      this.#leases.findOverdue(LEASE_LATE_MS) ??
      this.#treeUsers?.findLacking();
    if (lacking === undefined) this.cluster.inspect();
    return lacking;
  }

  /** Checks the history of a finished run and returns its statistics. Throws on a violation. */
  judge(): Outcome {
    const undecided = checkHistory(this.#history, this.#truth);
    const { operations } = this.#history;
    const { world } = this;
    return {
      seed: this.#seed,
      hash: world.trace.hash,
      virtualMs: Math.round(world.nowMs),
      events: world.eventCount,
      nodes: this.#plan.nodeCount,
      counts: world.tally.counts,
      operations: operations.length,
      answered: operations.filter(({ answer }) => answer !== undefined).length,
      revisions: this.#truth.last,
      terms: this.cluster.safety.leaderCount,
      watched: this.#watches.toldCount,
      leases: this.#leases.count,
      undecided,
    };
  }
}
