/** Mutations in the handling of incarnations, each with a scenario that reveals it. */

import { Role, WAL_SECTOR_BYTES } from '../../../include/node.ts';
import type { Disk } from '../../../src/node/disk/disk.ts';
import { changeIncarnations } from '../../../src/node/raft/raft.ts';
import type { MutationHooks } from '../../../src/sim/cluster/sim-node.ts';
import { extentOf } from '../../../src/sim/disk/wal-corruption.ts';
import type { Scenario } from '../../../src/sim/plan.ts';

type Mutation = { readonly mutationHooks: MutationHooks; readonly scenario: Scenario };

/** Returns a scenario with three members under load and only the given faults. */
export function scenarioWithFaults(...faults: readonly string[]): Scenario {
  const members = { nodeCount: 3, spareCount: 0, changePauseMs: undefined };
  const plan = { ...members, heartbeatMs: 50, electionMs: 400, faultPauseMs: 500 };
  return { plan, load: { workers: 2, pauseMs: 100 }, faults };
}

/** The mutations, keyed by a description of the bug. */
export const DIRECTORY_MUTATIONS: ReadonlyMap<string, Mutation> = new Map<string, Mutation>([
  [
    'a candidate counts the vote of a new data directory',
    {
      scenario: scenarioWithFaults('wiped directory'),
      mutationHooks: {
        settled: ({ member: { raft } }) => {
          if (raft.role !== Role.Leader) for (const peer of raft.others) peer.isLearner = false;
        },
      },
    },
  ],
  [
    'a leader counts the acknowledgements of a new data directory',
    {
      scenario: scenarioWithFaults('wiped directory returns'),
      mutationHooks: {
        settled: ({ member: { raft } }) => {
          raft.voters = raft.voters.map(({ id }) => raft.progress.get(id)!);
        },
      },
    },
  ],
  [
    'a new data directory takes part in its own admission',
    {
      scenario: scenarioWithFaults('wiped directory returns'),
      mutationHooks: {
        settled: ({ member }) => {
          const { raft } = member;
          const { roster, incarnations } = raft.configuration;
          if (!roster || !incarnations || !raft.others.some((peer) => peer.isLearner)) return;
          const members = incarnations.members.map(({ id, incarnation }) => {
            const claimed = raft.progress.get(id)?.claim?.incarnation;
            return { id, incarnation: claimed ?? incarnation, isAdmitted: true };
          });
          changeIncarnations(raft, roster, { ...incarnations, members });
        },
      },
    },
  ],
  [
    'a member ignores that its directory was rolled back',
    {
      scenario: scenarioWithFaults('rolled-back directory'),
      mutationHooks: {
        started: ({ member }) => {
          const { incarnationGuard } = member.cluster;
          const notice = incarnationGuard.handleRaftEvent.bind(incarnationGuard);
          incarnationGuard.handleRaftEvent = (event) =>
            event.kind === 'rolled-back' ? undefined : notice(event);
        },
      },
    },
  ],
  [
    'recovery mistakes corruption at the WAL tail for a torn write',
    { scenario: scenarioWithFaults('damaged log'), mutationHooks: { disk: treatCorruptionAsTorn } },
  ],
  [
    'a member of an earlier cluster is accepted as a current member',
    {
      scenario: scenarioWithFaults('kill', 'member of an earlier cluster'),
      mutationHooks: {
        started: ({ member }) => {
          const { incarnationGuard } = member.cluster;
          const hear = incarnationGuard.handleIntroduction.bind(incarnationGuard);
          incarnationGuard.handleIntroduction = (peer, introduction, ...contact) => {
            const { cluster } = incarnationGuard.introduce(peer);
            hear(peer, introduction && { ...introduction, cluster }, ...contact);
          };
        },
      },
    },
  ],
]);

/** Wraps a disk so that any corruption after the last valid group looks like a torn write. */
function treatCorruptionAsTorn(disk: Disk): Disk {
  return {
    ...disk,
    readNow: (file, target, offset) => {
      const readBytes = disk.readNow(file, target, offset);
      if (offset > 0) return readBytes; // The groups cannot be found without the segment header.
      const { end } = extentOf(target.subarray(0, readBytes));
      target.fill(0, end, end + WAL_SECTOR_BYTES);
      return readBytes;
    },
  };
}
