/** Faults of one member's disk that can last long enough for the progress check to apply. */

import type { Random } from '../../src/random.ts';
import { EventKind } from './host.ts';
import type { SimNode } from './sim-node.ts';
import type { Victims } from './victims.ts';

/** The disk condition flags that these faults set. */
export type DiskTrouble = 'isHung' | 'isFull' | 'isLow';

type Strike = [victims: Victims, random: Random];

/** The longest duration of a fault, in milliseconds. */
const LONGEST_MS = 14_000;

/** The disk faults that any seed may select. */
export const DISK_FAULTS = [
  { name: 'hung disk', weight: 1, strike: (...to: Strike) => strikeAny('isHung', ...to) },
  { name: 'low disk space', weight: 1, strike: (...to: Strike) => strikeAny('isLow', ...to) },
  {
    name: "leader's disk hung",
    weight: 1,
    strike: (...to: Strike) => strikeLeader('isHung', ...to),
  },
  {
    name: "leader's disk full",
    weight: 1,
    strike: (...to: Strike) => strikeLeader('isFull', ...to),
  },
];

/** Gives a member's disk a fault for some time. Returns the name of its host. */
export function trouble(
  { world }: Victims,
  { options: { mood, host } }: SimNode,
  what: DiskTrouble,
  durationMs: number,
): string {
  mood[what] = true;
  world.after(undefined, durationMs, EventKind.Fault, () => {
    mood[what] = false;
  });
  return host.name;
}

function strikeAny(what: DiskTrouble, victims: Victims, random: Random): string | undefined {
  const { nodes } = victims.cluster;
  const node = nodes[random.below(nodes.length)];
  return node && trouble(victims, node, what, drawDuration(random));
}

function strikeLeader(what: DiskTrouble, victims: Victims, random: Random): string | undefined {
  const leader = victims.cluster.nodes.find(({ id, node }) => node?.member.raft.leader === id);
  return leader && trouble(victims, leader, what, drawDuration(random));
}

function drawDuration(random: Random): number {
  return random.below(random.below(3) === 0 ? LONGEST_MS : LONGEST_MS / 4);
}
