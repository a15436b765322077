/**
 * One simulator run. It generates a cluster and its clients from a seed, runs a fault phase and
 * then a recovery phase, and checks every property. The same seed gives the same run, byte for
 * byte.
 */

import { createRandom, type Random } from '../base/random.ts';
import { checkHistory } from './checks/check-history.ts';
import { GroundTruth } from './checks/ground-truth.ts';
import { History } from './checks/history.ts';
import { checkMajorityProgress } from './checks/majority-progress.ts';
import { SimCluster } from './cluster/cluster.ts';
import type { MutationHooks } from './cluster/sim-node.ts';
import type { FaultTargets } from './faults/fault-targets.ts';
import { FaultInjector } from './faults/faults.ts';
import { generatePlan, type Plan, READS_BY_LEASE, type Scenario } from './plan.ts';
import { AuthWorkload } from './workloads/auth-workload.ts';
import { LeaseWorkload } from './workloads/lease-workload.ts';
import { Operator } from './workloads/operator.ts';
import { SimClient } from './workloads/sim-client.ts';
import { V2Workload } from './workloads/v2-workload.ts';
import { WatchWorkload } from './workloads/watch-workload.ts';
import type { Counts } from './world/counters.ts';
import { EventKind } from './world/host.ts';
import { HostClock } from './world/host-clock.ts';
import { SimNetwork } from './world/network.ts';
import { LINES_MAX } from './world/trace.ts';
import { must } from './world/violation.ts';
import { World } from './world/world.ts';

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

/** The duration of the fault phase, in simulated milliseconds. */
const FAULT_PHASE_MS = 20_000;

/** The cluster must converge within this many milliseconds after the fault phase. */
const RECOVERY_MS_MAX = 30_000;

/** Milliseconds between two convergence checks. */
const RECOVERY_POLL_MS = 250;

/** How late a lease may expire after recovery. A new leader resets every lease to its full TTL. */
const LEASE_LATE_MS = 8_000;

/** One in seven seeds enables authentication: those with the remainder below. */
const ONE_IN = 7;
const AUTH_SEED = 5;

/** Seeds with this remainder run the v2 workload. */
const V2_SEED = 3;

/** The clients of seeds with this remainder also send bursts of writes. */
const BURST_SEED = 4;
const BURST_WRITES_MAX = 20;

/** Seeds with this remainder use lease-based reads. */
const LEASE_SEED = 6;

/** The tails in memory that the seeds take in turn. Without one, the WAL is never read. */
const TAIL_ENTRIES = [undefined, 0, 5];

/** Options for running a seed. */
export type RunOptions = {
  readonly scenario?: Scenario;
  /** A deliberate bug to put into all members. */
  readonly mutationHooks?: MutationHooks;
  /** Trace lines per host to show on failure. */
  readonly linesMax?: number;
};

/** A run that the caller drives: call `start`, then `world.run`. */
export class Run {
  readonly world: World;
  readonly network: SimNetwork;
  readonly cluster: SimCluster;
  readonly #seed: number;
  readonly #random: Random;
  readonly #plan: Plan;
  readonly #history = new History();
  readonly #truth: GroundTruth;
  readonly #watches: WatchWorkload;
  readonly #leases: LeaseWorkload;
  readonly #clients: SimClient[] = [];
  readonly #authWorkload: AuthWorkload | undefined;
  readonly #v2Workload: V2Workload | undefined;
  readonly #operator: Operator | undefined;
  readonly #faults: FaultInjector;
  readonly #targets: FaultTargets;
  readonly #isEndless: boolean;

  constructor(seed: number, { mutationHooks, scenario, linesMax = LINES_MAX }: RunOptions) {
    this.world = new World(linesMax);
    this.#seed = seed;
    this.#random = createRandom(seed);
    this.#isEndless = scenario?.isEndless === true;
    const generated = generatePlan(this.#random);
    const hasBursts = scenario === undefined && seed % ONE_IN === BURST_SEED;
    const burstWritesMax = hasBursts ? BURST_WRITES_MAX : undefined;
    const hasForwarding = scenario === undefined && seed % 2 === 0;
    const load = { ...generated.load, burstWritesMax, hasForwarding, ...scenario?.load };
    const reads = seed % ONE_IN === LEASE_SEED ? READS_BY_LEASE : {};
    const tailEntriesMax = scenario ? undefined : TAIL_ENTRIES[seed % TAIL_ENTRIES.length];
    this.#plan = { ...generated, ...reads, tailEntriesMax, ...scenario?.plan, load };
    const { world } = this;
    const { nodeCount, spareCount, diskMs } = this.#plan;
    this.network = new SimNetwork(world, this.#plan.networkProfile, this.#fork());
    const { hasSteadyClocks } = this.#plan;
    const createTime = (): HostClock => this.#createTime(hasSteadyClocks);
    const fork = (): Random => this.#fork();
    this.cluster = new SimCluster({
      world,
      network: this.network,
      nodeCount,
      spareCount,
      diskMs,
      mutationHooks,
      createTime,
      fork,
    });
    const clocksMs = (): readonly number[] => this.cluster.times.map((time) => time.nowMs);
    this.#truth = new GroundTruth(clocksMs);
    this.#watches = new WatchWorkload(this.#truth, this.#history, this.#fork());
    this.#leases = new LeaseWorkload(this.#truth, this.#fork(), clocksMs, () => world.nowMs);
    for (let count = 0; count < this.#plan.clientCount; count += 1) this.#addClient();
    this.#operator = this.#createOperator();
    this.#authWorkload = this.#createAuthWorkload(scenario);
    this.#v2Workload = this.#createV2Workload(scenario);
    const targets: FaultTargets = {
      world,
      network: this.network,
      cluster: this.cluster,
      clients: () => this.#clients.filter(({ process }) => !process.isDead),
      replace: () => this.#addClient().start(),
    };
    const { faultPauseMs } = this.#plan;
    this.#faults = new FaultInjector(targets, this.#fork(), faultPauseMs, scenario?.faults);
    this.#targets = targets;
  }

  /** Runs to completion. */
  async run(): Promise<Outcome> {
    this.start();
    await this.world.run();
    return this.checkOutcome();
  }

  /** Starts the members, the workloads and the fault injector. */
  start(): void {
    const { heartbeatMs, electionMs, reads, logEntriesKept, segmentBytes } = this.#plan;
    const { watchProgressMs, tailEntriesMax } = this.#plan;
    const walBytesMax = tailEntriesMax === undefined ? undefined : 2 * segmentBytes;
    this.cluster.start({
      truth: this.#truth,
      heartbeatMs,
      electionMs,
      reads,
      logKept: { entriesMax: logEntriesKept, bytesMax: 1024 * 1024, tailEntriesMax, walBytesMax },
      segmentBytes,
      watchProgressMs,
    });
    for (const client of this.#clients) client.start();
    this.#operator?.start();
    this.#authWorkload?.start();
    this.#v2Workload?.start();
    this.#faults.start();
    if (!this.#isEndless) {
      checkMajorityProgress(this.#targets, FAULT_PHASE_MS);
      this.world.after(undefined, FAULT_PHASE_MS, EventKind.Fault, () => this.#startRecovery());
    }
  }

  /** Releases the real resources that the client libraries hold. */
  cleanUp(): void {
    for (const { client } of this.#clients) void client.close();
    this.#operator?.close();
    this.#authWorkload?.close();
    this.#v2Workload?.close();
  }

  #fork(): Random {
    return createRandom(this.#random.below(2 ** 32));
  }

  #createTime(isSteady = false): HostClock {
    const startMs = this.#random.below(1_000_000);
    return new HostClock(this.world, startMs, 0.98 + this.#random.below(40) / 1_000, isSteady);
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
      isForwarded: this.#plan.load.hasForwarding === true && this.#clients.length % 2 === 0,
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
  #createAuthWorkload({
    enablesAuth,
    isEndless,
  }: Partial<Scenario> = {}): AuthWorkload | undefined {
    if (isEndless || (!enablesAuth && this.#seed % ONE_IN !== AUTH_SEED)) return undefined;
    const random = createRandom(this.#seed);
    return new AuthWorkload({
      world: this.world,
      network: this.network,
      endpoints: this.cluster.endpoints,
      host: this.world.createHost('warden'),
      time: new HostClock(this.world, random.below(1_000_000), 1),
      random,
    });
  }

  #createV2Workload({ isEndless }: Partial<Scenario> = {}): V2Workload | undefined {
    if (isEndless || this.#seed % ONE_IN !== V2_SEED) return undefined;
    const random = createRandom(this.#seed);
    return new V2Workload({
      world: this.world,
      network: this.network,
      endpoints: this.cluster.endpoints,
      host: this.world.createHost('v2'),
      time: new HostClock(this.world, random.below(1_000_000), 1),
      random,
      truth: this.#truth.tree,
    });
  }

  /** Starts the recovery phase: ends all faults, stops the load 3 s later, awaits convergence. */
  #startRecovery(): void {
    const { world } = this;
    this.#faults.end();
    if (this.#operator !== undefined) this.#operator.isStopping = true;
    if (this.#authWorkload !== undefined) this.#authWorkload.isStopping = true;
    if (this.#v2Workload !== undefined) this.#v2Workload.isStopping = true;
    const untilMs = world.nowMs + RECOVERY_MS_MAX;
    const poll = (): void => {
      for (const client of this.#clients) client.isStopping = true;
      const unconverged = this.#findUnconverged();
      if (unconverged === undefined) {
        this.#leases.check();
        this.#v2Workload?.check();
        world.end();
        return;
      }
      must(world.nowMs < untilMs, 'a fault-free cluster makes progress', () => unconverged);
      world.after(undefined, RECOVERY_POLL_MS, EventKind.Fault, poll);
    };
    world.after(undefined, 3_000, EventKind.Fault, poll);
  }

  /** Returns why the run has not converged yet, or undefined if it has. */
  #findUnconverged(): string | undefined {
    for (const { options, isIdle } of this.#clients) {
      if (!isIdle) return `${options.host.name} waits for answers`;
    }
    const unconverged =
      this.cluster.findUnconverged() ??
      this.#watches.findLagging() ??
      this.#leases.findOverdue(LEASE_LATE_MS) ??
      this.#v2Workload?.findUnconverged();
    if (unconverged === undefined) this.cluster.inspect();
    return unconverged;
  }

  /** Checks the history of a finished run and returns its statistics. Throws on a violation. */
  checkOutcome(): Outcome {
    const undecided = checkHistory(this.#history, this.#truth);
    const { operations } = this.#history;
    const { world } = this;
    return {
      seed: this.#seed,
      hash: world.trace.hash,
      virtualMs: Math.round(world.nowMs),
      events: world.eventCount,
      nodes: this.#plan.nodeCount,
      counts: world.counters.counts,
      operations: operations.length,
      answered: operations.filter(({ answer }) => answer !== undefined).length,
      revisions: this.#truth.last,
      terms: this.cluster.safety.leaderCount,
      watched: this.#watches.deliveredCount,
      leases: this.#leases.count,
      undecided,
    };
  }
}
