/** Faults of one member's disk that can last long enough for the progress check to apply. */

import type { Random } from '../../base/random.ts';
import type { SimNode } from '../cluster/sim-node.ts';
import { EventKind } from '../world/host.ts';
import type { FaultTargets } from './fault-targets.ts';

/** The disk condition flags that these faults set. */
export type DiskFaultFlag = 'isHung' | 'isFull' | 'isLow';

type InjectArgs = [victims: FaultTargets, random: Random];

/** The longest duration of a fault, in milliseconds. */
const LONGEST_MS = 14_000;

/** The disk faults that any seed may select. */
export const DISK_FAULTS = [
  { name: 'hung disk', weight: 1, inject: (...to: InjectArgs) => injectIntoAny('isHung', ...to) },
  {
    name: 'low disk space',
    weight: 1,
    inject: (...to: InjectArgs) => injectIntoAny('isLow', ...to),
  },
  {
    name: "leader's disk hung",
    weight: 1,
    inject: (...to: InjectArgs) => injectIntoLeader('isHung', ...to),
  },
  {
    name: "leader's disk full",
    weight: 1,
    inject: (...to: InjectArgs) => injectIntoLeader('isFull', ...to),
  },
];

/** Gives a member's disk a fault for some time. Returns the name of its host. */
export function injectDiskFault(
  { world }: FaultTargets,
  { options: { diskCondition, host } }: SimNode,
  flag: DiskFaultFlag,
  durationMs: number,
): string {
  diskCondition[flag] = true;
  world.after(undefined, durationMs, EventKind.Fault, () => {
    diskCondition[flag] = false;
  });
  return host.name;
}

function injectIntoAny(
  flag: DiskFaultFlag,
  targets: FaultTargets,
  random: Random,
): string | undefined {
  const { nodes } = targets.cluster;
  const node = nodes[random.below(nodes.length)];
  return node && injectDiskFault(targets, node, flag, randomDuration(random));
}

function injectIntoLeader(
  flag: DiskFaultFlag,
  targets: FaultTargets,
  random: Random,
): string | undefined {
  const leader = targets.cluster.nodes.find(({ id, node }) => node?.member.raft.leader === id);
  return leader && injectDiskFault(targets, leader, flag, randomDuration(random));
}

function randomDuration(random: Random): number {
  return random.below(random.below(3) === 0 ? LONGEST_MS : LONGEST_MS / 4);
}
