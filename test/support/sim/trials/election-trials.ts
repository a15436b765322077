/** Trials of the election rules that kvorum adds to Raft (docs/internals/raft.md). */

import { startElection } from '../../../../src/node/raft/election.ts';
import { later } from '../../../../src/sim/faults/fault-kinds.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import { cutBetween, healWithoutDelivery, memberOf, once, type Trial } from './trial.ts';

const KEEPS_LEADER = 'a follower whose connection breaks does not depose a healthy leader';

/** The trials of elections. */
export const ELECTION_TRIALS: readonly Trial[] = [
  {
    rule: KEEPS_LEADER,
    inject: (targets, leader, [follower]) => {
      const { raft } = memberOf(leader);
      const { term } = raft;
      targets.network.resetConnections(leader.process!, [follower!.process]);
      later(targets, 3_000, () => {
        must(raft.term === term, KEEPS_LEADER, () => `term ${term} became ${raft.term}`);
      });
    },
    mutation: 'a member that loses its leader skips the pre-vote',
    mutationHooks: {
      started: ({ member }) => {
        const { raft } = member;
        const peerLost = member.peerLost.bind(member);
        member.peerLost = (id) => {
          if (id === raft.leader) startElection(raft, 'it lost its leader', 0);
          peerLost(id);
        };
      },
    },
  },
  {
    rule: 'a rolled-back member elects no candidate that knows of later committed entries',
    inject: (targets, leader, [rolledBack, lagging]) => {
      const old = rolledBack!.directory.save();
      cutBetween(targets, leader, lagging!);
      const hasMetLagging = (): boolean =>
        leader.node?.member.raft.progress.get(lagging!.id)?.claim !== undefined;
      // The old leader runs just long enough to introduce itself, and not to win an election.
      const leaveTheOthersAlone = (): void => {
        leader.crash('kill');
        rolledBack!.directory.load(old);
        rolledBack!.start();
        later(targets, 4_000, () => leader.start());
      };
      later(targets, 3_000, () => {
        rolledBack!.crash('kill');
        leader.crash('kill');
        leader.start();
        healWithoutDelivery(targets, lagging!);
        once(targets, hasMetLagging, () => later(targets, 3, leaveTheOthersAlone));
      });
    },
    mutation: 'a member ignores the commit positions of its peers',
    mutationHooks: {
      settled: ({ member: { raft } }) => {
        raft.floor = { index: 0, term: 0 };
      },
    },
  },
];
