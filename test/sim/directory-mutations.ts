/** Mutations in the handling of incarnations, each with a scenario that reveals it. */

import { Role } from '../../include/node.ts';
import { changeIncarnations } from '../../src/node/raft/raft.ts';
import type { Scenario } from './plan.ts';
import type { NodeSabotage } from './sim-node.ts';

type Mutation = { readonly sabotage: NodeSabotage; readonly scenario: Scenario };

/** Returns a scenario with three members under load and only the given faults. */
export function accidents(...faults: readonly string[]): Scenario {
  const members = { nodeCount: 3, spareCount: 0, changePauseMs: undefined };
  const plan = { ...members, heartbeatMs: 50, electionMs: 400, faultPauseMs: 500 };
  return { plan, load: { workers: 2, pauseMs: 100 }, faults };
}

/** The mutations, keyed by a description of the bug. */
export const DIRECTORY_MUTATIONS: ReadonlyMap<string, Mutation> = new Map<string, Mutation>([
  [
    'a candidate counts the vote of a new data directory',
    {
      scenario: accidents('wiped directory'),
      sabotage: {
        settled: ({ member: { raft } }) => {
          if (raft.role !== Role.Leader) for (const peer of raft.others) peer.isLearner = false;
        },
      },
    },
  ],
  [
    'a leader counts the acknowledgements of a new data directory',
    {
      scenario: accidents('wiped directory returns'),
      sabotage: {
        settled: ({ member: { raft } }) => {
          raft.voters = raft.voters.map(({ id }) => raft.progress.get(id)!);
        },
      },
    },
  ],
  [
    'a new data directory takes part in its own admission',
    {
      scenario: accidents('wiped directory returns'),
      sabotage: {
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
      scenario: accidents('rolled-back directory'),
      sabotage: {
        started: ({ member: { standing } }) => {
          const notice = standing.notice.bind(standing);
          standing.notice = (event) => (event.kind === 'rolled-back' ? undefined : notice(event));
        },
      },
    },
  ],
  [
    'a member of an earlier cluster is accepted as a current member',
    {
      scenario: accidents('kill', 'member of an earlier cluster'),
      sabotage: {
        started: ({ member: { standing } }) => {
          const hear = standing.hear.bind(standing);
          standing.hear = (peer, introduction, isDialled) => {
            const { cluster } = standing.introduce(peer);
            hear(peer, introduction && { ...introduction, cluster }, isDialled);
          };
        },
      },
    },
  ],
]);
