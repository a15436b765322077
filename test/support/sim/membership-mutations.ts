/** Mutations that only show during membership changes, and a scenario that reveals them quickly. */

import { Role } from '../../../include/node.ts';
import type { MutationHooks } from '../../../src/sim/cluster/sim-node.ts';
import type { Scenario } from '../../../src/sim/plan.ts';

/** Constant, slow membership changes, interrupted by partitions that often last a whole term. */
export const MEMBERSHIP_SCENARIO: Scenario = {
  plan: {
    nodeCount: 3,
    spareCount: 3,
    changePauseMs: 1_000,
    faultPauseMs: 1_000,
    networkProfile: {
      latencyMs: 10,
      jitterMs: 5,
      isFrameWise: false,
      lostPermille: 0,
      duplicatedPermille: 0,
      sendBufferBytes: 64_000,
    },
    heartbeatMs: 50,
    electionMs: 400,
    diskMs: 5,
  },
  faults: ['ambushing partition', 'partition'],
};

/** The mutations, keyed by a description of the bug. */
export const MEMBERSHIP_MUTATIONS: ReadonlyMap<string, MutationHooks> = new Map<
  string,
  MutationHooks
>([
  [
    'a joint configuration commits by the majority of its new voters only',
    {
      settled: ({ member: { raft } }) => {
        raft.outgoing = raft.outgoing.map((one) => ({ ...one, match: Number.POSITIVE_INFINITY }));
      },
    },
  ],
  [
    'a candidate assumes the votes of outgoing members',
    {
      settled: ({ member: { raft } }) => {
        if (raft.role !== Role.Candidate) return;
        for (const { id } of raft.outgoing) raft.votes.set(id, true);
      },
    },
  ],
  [
    'a snapshot resets the membership to that of nodes.conf',
    {
      started: ({ member }) => {
        const { members } = member.options.roster;
        if (members.length === 0) return;
        const voters = members.map(({ id }) => id);
        const arrived = member.snapshotArrived.bind(member);
        member.snapshotArrived = (from, meta) =>
          arrived(from, { ...meta, configuration: { voters, outgoing: [], learners: [] } });
      },
    },
  ],
  ['a store does not verify the checksums of its records', { verifiesChecksums: false }],
]);
