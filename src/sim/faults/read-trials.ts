/** Trials of the rules that confirm a linearizable read (src/node/raft/read-index.ts). */

import { MessageType } from '../../../include/node.ts';
import { EventKind } from '../world/host.ts';
import { must } from '../world/violation.ts';
import { cutBetween, readAt, type Trial } from './trial.ts';

const MINORITY = 'a leader and one follower of five members serve no linearizable read';

/** The trials of linearizable reads. */
export const READ_TRIALS: readonly Trial[] = [
  {
    rule: MINORITY,
    nodeCount: 5,
    inject: (targets, leader, [follower, ...majority]) => {
      for (const node of majority) {
        cutBetween(targets, leader, node);
        cutBetween(targets, follower!, node);
      }
      const { network, world } = targets;
      world.after(follower!.process, 10, EventKind.Work, () => {
        readAt(follower!, false, (code) => {
          const isPartitioned = network.isCut(leader.options.host, majority[0]!.options.host);
          must(code !== undefined || !isPartitioned, MINORITY, () => `member ${follower!.id}`);
        });
      });
    },
    mutation: "a leader treats any member's read request as a quorum",
    mutationHooks: {
      started: ({ member }) => {
        const { raft } = member;
        const receive = member.receive.bind(member);
        member.receive = (message) => {
          const { voters } = raft;
          if (message.type === MessageType.ReadIndex) raft.voters = [];
          receive(message);
          if (raft.voters.length === 0) raft.voters = voters;
        };
      },
    },
  },
];
