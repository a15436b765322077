/** The kinds of fault that the simulator injects, and how each picks its target. */

import { Role } from '../../../include/node.ts';
import type { Random } from '../../base/random.ts';
import type { CrashKind, SimNode } from '../cluster/sim-node.ts';
import { EventKind, type Host, type Process } from '../world/host.ts';
import { DISK_FAULTS } from './disk-faults.ts';
import type { FaultTargets } from './fault-targets.ts';
import { injectNonMember } from './non-member.ts';

/** A kind of fault. */
export type Fault = {
  readonly name: string;
  /** The relative frequency of this kind. */
  readonly weight: number;
  /** Injects the fault. Returns a description of the target, or undefined if there was none. */
  readonly inject: (targets: FaultTargets, random: Random) => string | undefined;
};

/** The longest duration of a fault, in milliseconds. Most faults are much shorter. */
const LONGEST_MS = 6_000;

/** Log events that mark the moments when a crash is most likely to expose a bug. */
const CRASH_TRIGGERS = [
  /^vote/,
  /^pre-vote started/,
  /^election started/,
  /^became leader/,
  /^leader elected/,
  /^sending a snapshot/,
  /^receiving a snapshot/,
  /^snapshot received/,
  /^installing a snapshot/,
  /^snapshot installed/,
  /^node started/,
  /^configuration/,
] as const;

/** Log events that mark the moments when a partition is most likely to expose a bug. */
const PARTITION_TRIGGERS = [
  /^became leader/,
  /^leader elected/,
  /^configuration/,
  // A joint configuration.
  /^configuration .*outgoing=\d/,
] as const;

/** All process, disk, network and clock faults. */
export const FAULTS: readonly Fault[] = [
  { name: 'kill', weight: 6, inject: (...to) => crashOne('kill', ...to) },
  { name: 'power failure', weight: 4, inject: (...to) => crashOne('power', ...to) },
  {
    name: 'ambush',
    weight: 8,
    inject: (targets, random) => {
      const trigger = pick(CRASH_TRIGGERS, random);
      const crashKind = random.below(2) === 0 ? 'kill' : 'power';
      onLogEvent(targets, trigger, random, (node) => {
        targets.world.counters.count(`death at ${trigger}`);
        node.crash(crashKind);
        if (random.below(2) === 0) node.start();
        else restartLater(targets, node, random);
      });
      return `${crashKind} at ${trigger}`;
    },
  },
  {
    name: 'ambushing partition',
    weight: 4,
    inject: (targets, random) => {
      const trigger = pick(PARTITION_TRIGGERS, random);
      onLogEvent(targets, trigger, random, () => {
        targets.world.counters.count(`partition at ${trigger}`);
        partition(targets, random);
      });
      return `at ${trigger}`;
    },
  },
  {
    name: 'snapshot stream cut',
    weight: 3,
    inject: (targets, random) => {
      onLogEvent(targets, /^receiving a snapshot/, random, ({ process }) => {
        if (process !== undefined) targets.network.resetConnections(process);
      });
      return 'the next one';
    },
  },
  {
    name: 'leader cut off and frozen',
    weight: 4,
    inject: (targets, random) => {
      const node = leaderOf(targets);
      if (node?.process === undefined) return undefined;
      const { process, options } = node;
      isolate(targets, options.host, 'both ways');
      targets.world.freeze(process);
      const sleepMs = options.electionMs * (1 + random.below(20) / 10);
      later(targets, sleepMs, () => targets.world.thaw(process));
      later(targets, sleepMs + random.below(2_000), () => targets.network.heal());
      return options.host.name;
    },
  },
  {
    name: 'power failure of all',
    weight: 1,
    inject: (targets, random) => {
      for (const node of targets.cluster.nodes) {
        node.crash('power');
        restartLater(targets, node, random);
      }
      return 'all nodes';
    },
  },
  {
    name: 'torn write',
    weight: 3,
    inject: (targets, random) => {
      const node = pick(targets.cluster.nodes, random);
      if (node.process === undefined) return undefined;
      node.disk.stopAfter(random.below(8));
      later(targets, 20 + random.below(300), () => {
        node.crash('power');
        restartLater(targets, node, random);
      });
      return node.options.host.name;
    },
  },
  {
    name: 'log write error',
    weight: 2,
    inject: (targets, random) => {
      const node = pick(targets.cluster.nodes, random);
      if (node.process === undefined) return undefined;
      node.disk.failAfter(random.below(8));
      return node.options.host.name;
    },
  },
  {
    name: 'store flush error',
    weight: 1,
    inject: (targets, random) => {
      const node = pick(targets.cluster.nodes, random);
      if (node.process === undefined) return undefined;
      node.failsFlush = true;
      return node.options.host.name;
    },
  },
  {
    name: 'full disk',
    weight: 1,
    inject: (targets, random) => {
      const { options } = pick(targets.cluster.nodes, random);
      options.diskCondition.isFull = true;
      later(targets, duration(random), () => {
        options.diskCondition.isFull = false;
      });
      return options.host.name;
    },
  },
  ...DISK_FAULTS,
  {
    name: 'slow disk',
    weight: 3,
    inject: (targets, random) => {
      const node = pick(targets.cluster.nodes, random);
      node.options.diskCondition.jitterMs = 20 + random.below(400);
      later(targets, duration(random), () => clearDiskFaults(node));
      return node.options.host.name;
    },
  },
  {
    name: 'stranger',
    weight: 3,
    inject: (targets, random) =>
      injectNonMember(targets, pick(targets.cluster.nodes, random), random),
  },
  {
    name: 'store gone odd',
    weight: 2,
    inject: ({ cluster }, random) => {
      // If a majority diverges, the cluster cannot tell which state is right and repairs no member.
      const { voters, outgoing } = cluster.safety.configuration;
      const isTolerable = cluster.isFixed && voters.length >= 3 && outgoing.length === 0;
      if (!isTolerable || cluster.nodes.some(({ isCorrupt }) => isCorrupt)) return undefined;
      const node = pick(cluster.nodes, random);
      node.isDiverged = true;
      return node.options.host.name;
    },
  },
  { name: 'node isolated', weight: 2, inject: (...to) => isolateOne('both ways', ...to) },
  { name: 'node hears nothing', weight: 2, inject: (...to) => isolateOne('in', ...to) },
  { name: 'node is not heard', weight: 2, inject: (...to) => isolateOne('out', ...to) },
  {
    name: 'partition',
    weight: 4,
    inject: (targets, random) => partition(targets, random),
  },
  {
    name: 'cut path',
    weight: 3,
    inject: (targets, random) => {
      const [from, to] = pickPath(targets, random);
      targets.network.cut(from, to);
      healLater(targets, random);
      return `${from.name} to ${to.name}`;
    },
  },
  {
    name: 'slow path',
    weight: 3,
    inject: (targets, random) => {
      const [from, to] = pickPath(targets, random);
      targets.network.slow(from, to);
      return `${from.name} to ${to.name}`;
    },
  },
  {
    name: 'reset connections',
    weight: 4,
    inject: (targets, random) => {
      const [process, name] = pickProcess(targets, random);
      if (process === undefined) return undefined;
      targets.network.resetConnections(process);
      return name;
    },
  },
  {
    name: 'freeze',
    weight: 4,
    inject: (targets, random) => {
      const [process, name] = pickProcess(targets, random);
      if (process === undefined) return undefined;
      targets.world.freeze(process);
      later(targets, duration(random), () => targets.world.thaw(process));
      return name;
    },
  },
  {
    name: 'clock drift',
    weight: 2,
    inject: ({ cluster: { times } }, random) => {
      const slot = random.below(times.length);
      times[slot]!.setRate(0.7 + random.below(60) / 100);
      return `of host ${slot + 1}`;
    },
  },
  {
    name: 'clock leap',
    weight: 1,
    inject: ({ cluster: { times } }, random) => {
      const slot = random.below(times.length);
      times[slot]!.jump(random.below(3_000));
      return `of host ${slot + 1}`;
    },
  },
  {
    name: 'client kill',
    weight: 2,
    inject: (targets, random) => {
      const client = pick(targets.clients(), random);
      client.kill();
      targets.replace(client);
      return client.options.host.name;
    },
  },
];

function crashOne(crashKind: CrashKind, targets: FaultTargets, random: Random): string {
  const node = pick(targets.cluster.nodes, random);
  node.crash(crashKind);
  restartLater(targets, node, random);
  return node.options.host.name;
}

/** Runs an action on the next member that logs a matching event, within 5 ms of that event. */
function onLogEvent(
  targets: FaultTargets,
  trigger: RegExp,
  random: Random,
  applyFault: (node: SimNode) => void,
): void {
  const { nodes } = targets.cluster;
  for (const node of nodes) {
    node.onEvent = (_, event) => {
      if (!trigger.test(event)) return;
      for (const one of nodes) one.onEvent = () => {};
      later(targets, random.below(100) / 20, () => applyFault(node));
    };
  }
}

/** Partitions all hosts into two random sides for a while. */
function partition(targets: FaultTargets, random: Random): string {
  const { hosts } = targets.world;
  const side = new Set(hosts.filter(() => random.below(2) === 0));
  for (const one of hosts) {
    for (const other of hosts) {
      if (side.has(one) !== side.has(other)) targets.network.cut(one, other);
    }
  }
  healLater(targets, random);
  return [...side].map(({ name }) => name).join(' ');
}

/** The directions in which a host's traffic is blocked. */
type PartitionDirection = 'both ways' | 'in' | 'out';

function isolateOne(direction: PartitionDirection, targets: FaultTargets, random: Random): string {
  const { host } = pick(targets.cluster.nodes, random).options;
  isolate(targets, host, direction);
  healLater(targets, random);
  return host.name;
}

/** Partitions a host from the other members. Clients can still reach it. */
export function isolate(
  { cluster, network }: FaultTargets,
  host: Host,
  direction: PartitionDirection,
): void {
  for (const { options } of cluster.nodes) {
    if (options.host === host) continue;
    if (direction !== 'in') network.cut(host, options.host);
    if (direction !== 'out') network.cut(options.host, host);
  }
}

/** Returns a member that considers itself the leader. It may be a stale leader. */
export function leaderOf({ cluster }: FaultTargets): SimNode | undefined {
  return cluster.nodes.find(({ node }) => node?.member.raft.role === Role.Leader);
}

function pickPath({ world: { hosts } }: FaultTargets, random: Random): readonly [Host, Host] {
  const from = pick(hosts, random);
  const others = hosts.filter((host) => host !== from);
  return [from, pick(others, random)];
}

/** Picks a process, which may be down. A member is twice as likely as a client. */
function pickProcess(
  { cluster, clients }: FaultTargets,
  random: Random,
): readonly [Process | undefined, string] {
  const { process, options } = pick([...cluster.nodes, ...cluster.nodes, ...clients()], random);
  return [process, options.host.name];
}

function healLater(targets: FaultTargets, random: Random): void {
  later(targets, duration(random), () => targets.network.heal());
}

function restartLater(targets: FaultTargets, node: SimNode, random: Random): void {
  later(targets, duration(random), () => node.start());
}

/** Returns a random fault duration: usually short, occasionally long. */
function duration(random: Random): number {
  const longestMs = random.below(4) === 0 ? LONGEST_MS : LONGEST_MS / 6;
  return random.below(longestMs);
}

/** Schedules `run` after `delayMs` of simulated time. */
export function later({ world }: FaultTargets, delayMs: number, run: () => void): void {
  world.after(undefined, delayMs, EventKind.Fault, run);
}

/** Clears all faults of a member's disk. */
export function clearDiskFaults(node: SimNode): void {
  const { diskCondition } = node.options;
  diskCondition.isFull = false;
  diskCondition.isHung = false;
  diskCondition.isLow = false;
  diskCondition.jitterMs = diskCondition.latencyMs;
  node.failsFlush = false;
  node.disk.failAfter(Number.POSITIVE_INFINITY);
}

function pick<T>(list: readonly T[], random: Random): T {
  const picked = list[random.below(list.length)];
  if (picked === undefined) throw new Error('nothing to pick from');
  return picked;
}
