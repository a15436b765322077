/**
 * The members of a simulated cluster, both initial and added later, and the slots (host and port)
 * where they run. Once a member is gone, another may reuse its slot.
 */

import { MemberGoal, type MemberRecord, type NodeId, Role } from '../../../include/node.ts';
import type { Random } from '../../base/random.ts';
import type { MemberAddress } from '../../node/node.ts';
import { parseNodesConf } from '../../node/peers/nodes-conf.ts';
import { firstConfiguration } from '../../node/peers/roster.ts';
import { incarnationRecord, type Raft } from '../../node/raft/raft.ts';
import { hasReadLease } from '../../node/raft/read-lease.ts';
import { checkSnapshotNeeded } from '../checks/needless-snapshot.ts';
import { SafetyChecker } from '../checks/safety.ts';
import type { Host } from '../world/host.ts';
import type { HostClock } from '../world/host-clock.ts';
import type { SimNetwork } from '../world/network.ts';
import { must } from '../world/violation.ts';
import type { World } from '../world/world.ts';
import { type MutationHooks, SimNode, type SimNodeOptions } from './sim-node.ts';

/** Options shared by all members of a cluster. */
export type MemberOptions = Pick<
  SimNodeOptions,
  | 'truth'
  | 'heartbeatMs'
  | 'electionMs'
  | 'reads'
  | 'logKept'
  | 'segmentBytes'
  | 'watchProgressMs'
  | 'storeLimits'
>;

/** Options of a simulated cluster. */
export type ClusterOptions = {
  readonly world: World;
  readonly network: SimNetwork;
  /** The number of initial members, and of spare slots for members that join later. */
  readonly nodeCount: number;
  readonly spareCount: number;
  /** Minimum latency of a disk write, in milliseconds. */
  readonly diskMs: number;
  /** A deliberate bug in all members. The checks must catch it without Raft's internal asserts. */
  readonly mutationHooks: MutationHooks | undefined;
  readonly createTime: () => HostClock;
  readonly fork: () => Random;
};

/** A slot where a member can run. */
type Slot = { readonly host: Host; readonly time: HostClock; readonly port: number };

/** The port of the first slot. Each slot has its own port. */
const PORT_MIN = 7_001;

/** A simulated cluster. */
export class SimCluster {
  readonly safety: SafetyChecker;
  readonly #options: ClusterOptions;
  readonly #slots: readonly Slot[];
  readonly #initialCluster: ReturnType<typeof parseNodesConf>;
  readonly #all: Map<NodeId, SimNode> = new Map();
  #memberOptions: MemberOptions | undefined;

  constructor(options: ClusterOptions) {
    const { world, nodeCount, spareCount, mutationHooks, createTime } = options;
    this.#options = options;
    this.#slots = Array.from({ length: nodeCount + spareCount }, (_, slot) => ({
      host: world.createHost(`n${slot}`),
      time: createTime(),
      port: PORT_MIN + slot,
    }));
    const lines = this.#slots.slice(0, nodeCount).map(({ host, port }, id) => {
      return `${id} ${host.name} ${port}`;
    });
    this.#initialCluster = parseNodesConf('nodes.conf', lines.join('\n'));
    for (const place of this.#slots) this.#listenAt(place);
    const initialConfiguration = firstConfiguration(this.#initialCluster.nodes);
    this.safety = new SafetyChecker(
      initialConfiguration,
      world.counters,
      mutationHooks === undefined,
    );
    this.safety.onElected = (elected) => this.#checkReadLeases(elected);
    this.safety.onSnapshotWanted = (leader, to) => this.#checkSnapshotNeeded(leader, to);
  }

  /** Starts the initial members. */
  start(options: MemberOptions): void {
    this.#memberOptions = options;
    for (const { id, port } of this.#initialCluster.nodes) this.#create(id, port, true).start();
  }

  /** True if the membership never changes in this run. */
  get isFixed(): boolean {
    return this.#options.spareCount === 0;
  }

  /** The members that are running or may restart, ascending by id. */
  get nodes(): readonly SimNode[] {
    return [...this.#all.values()].filter(({ isGone }) => !isGone);
  }

  /** The clocks of all slots. */
  get times(): readonly HostClock[] {
    return this.#slots.map(({ time }) => time);
  }

  /** The client endpoints of all slots. */
  get endpoints(): readonly string[] {
    return this.#slots.map(({ host, port }) => `${host.name}:${port}`);
  }

  /** Returns a member, or undefined if it was never started. */
  find(id: NodeId): SimNode | undefined {
    return this.#all.get(id);
  }

  /**
   * Returns a slot in which no process will restart, or undefined if all are taken.
   *
   * @param members their slots count as taken, whatever runs there
   */
  findFreeSlot(members: readonly MemberAddress[]): MemberAddress | undefined {
    const taken = new Set(members.map(({ port }) => port));
    for (const { options } of this.nodes) taken.add(options.port);
    const free = this.#slots.find(({ port }) => !taken.has(port));
    return free === undefined ? undefined : { address: free.host.name, port: free.port };
  }

  /** Starts each added member that has never run, with an empty data directory. */
  startAddedMembers(members: readonly Pick<MemberRecord, 'id' | 'port'>[]): void {
    for (const { id, port } of members) {
      if (!this.#all.has(id)) this.#create(id, port, false).start();
    }
  }

  /** Creates a second instance of a member on a separate host, which no peer dials. */
  createDuplicate({ options }: SimNode): SimNode {
    const { world, createTime, fork } = this.#options;
    const host = world.createHost(`twin${world.hosts.length}`);
    const diskCondition = { ...options.diskCondition, isFull: false };
    return new SimNode({ ...options, host, time: createTime(), random: fork(), diskCondition });
  }

  /** Returns whether the cluster has committed the admission of a member's current directory. */
  isAdmitted({ id, directory: { incarnation: own } }: SimNode): boolean {
    const record = incarnationRecord(this.safety.configuration, id);
    return (
      record?.isAdmitted === true && record.incarnation === own?.incarnation && !own.isRejoining
    );
  }

  /**
   * Returns why the cluster has not converged after the faults ended, or undefined if it has. Also
   * starts added members that have never run.
   */
  findUnconverged(): string | undefined {
    const { roster, learners, outgoing } = this.safety.configuration;
    const members = roster?.members ?? [];
    this.startAddedMembers(members);
    if (outgoing.length > 0) return 'a membership change is in progress';
    const applied = new Set<number>();
    for (const { id, goal } of members) {
      const member = this.#all.get(id);
      const isCatchingUp = goal === MemberGoal.Voter && learners.includes(id);
      if (isCatchingUp || goal === MemberGoal.Removed)
        return `member ${id} is still waiting for its promotion or removal`;
      if (member?.isGone) continue; // Permanently lost and will not be replaced.
      if (member?.node === undefined) return `member ${id} is not running`;
      if (!this.isAdmitted(member)) return `member ${id} is not admitted`;
      if (member.isDiverged) return `member ${id} is odd`;
      const { store } = member.node.member;
      // A permanently lost member keeps its alarm until it is removed.
      const hasAlarm = store
        .alarms()
        .some(
          ({ nodeId }) =>
            this.#all.get(nodeId)?.isGone !== true ||
            !members.some((record) => record.id === nodeId),
        );
      if (hasAlarm) return `member ${id} has an active alarm`;
      applied.add(store.applied().index);
    }
    if (applied.size > 1) return `members have applied up to ${[...applied].join(', ')}`;
    return undefined;
  }

  /** Runs the full log and state checks on every member. */
  inspect(): void {
    for (const node of this.nodes) node.inspect();
  }

  /** Checks that no leader of an earlier term still holds a read lease after an election. */
  #checkReadLeases({ id, term }: Raft): void {
    for (const { node, options } of this.nodes) {
      const raft = node?.member.raft;
      if (raft?.role !== Role.Leader || raft.term >= term) continue;
      const lease = { ...raft.lease, nowMs: options.time.nowMs };
      const isOver = !hasReadLease({ ...raft, lease });
      must(isOver, 'only the latest leader has a lease', () => `${raft.id} has one, ${id} leads`);
    }
  }

  #checkSnapshotNeeded(raft: Raft, to: NodeId): void {
    const member = this.#all.get(to);
    if (member?.node === undefined) return;
    checkSnapshotNeeded(
      { raft, rejections: this.#all.get(raft.id)!.options.rejections },
      { raft: member.node.member.raft, rejections: member.options.rejections },
    );
  }

  /** Routes connections to a slot to the member that most recently occupied it. */
  #listenAt({ host, port }: Slot): void {
    const occupant = (): SimNode | undefined =>
      [...this.#all.values()].findLast(({ options }) => options.port === port);
    this.#options.network.listen(port, {
      host,
      process: () => occupant()?.listening,
      accept: (stream, remote) => occupant()?.node?.adopt(stream, remote),
    });
  }

  #create(id: NodeId, port: number, isInitialMember: boolean): SimNode {
    const { world, network, diskMs, mutationHooks = {}, fork } = this.#options;
    const place = this.#slots.find((one) => one.port === port);
    if (place === undefined || this.#memberOptions === undefined) {
      throw new Error(`no slot for member ${id} at port ${port}`);
    }
    const node = new SimNode({
      ...this.#memberOptions,
      ...place,
      world,
      network,
      safety: this.safety,
      mutationHooks,
      rejections: { logs: new Map(), replies: new Map() },
      id,
      cluster: isInitialMember ? this.#initialCluster : { ...this.#initialCluster, nodes: [] },
      random: fork(),
      diskCondition: { latencyMs: diskMs, jitterMs: diskMs, isFull: false },
    });
    this.#all.set(id, node);
    return node;
  }
}
