/** Trials of the rules that confirm a linearizable read (src/node/raft/read-index.ts). */

import { MessageType, Role } from '../../../../include/node.ts';
import type { SimNode } from '../../../../src/sim/cluster/sim-node.ts';
import { later } from '../../../../src/sim/faults/fault-kinds.ts';
import type { FaultTargets } from '../../../../src/sim/faults/fault-targets.ts';
import { READS_BY_LEASE } from '../../../../src/sim/plan.ts';
import { EventKind } from '../../../../src/sim/world/host.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import { cutBetween, once, readAt, type Trial, transfer } from './trial.ts';

const MINORITY = 'a leader and one follower of five members serve no linearizable read';
const DEPOSED = 'a deposed leader serves no read by its lease';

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
  {
    rule: 'a leadership transfer ends the read lease',
    plan: READS_BY_LEASE,
    inject: (targets, leader, followers) => {
      deposeLeaseHolder(targets, leader, followers, () => transfer(targets, leader, followers[0]!));
    },
    mutation: 'a leader keeps its read lease after a leadership transfer',
    mutationHooks: {
      settled: ({ member: { raft } }) => {
        raft.lease.isGivenUp = false;
      },
    },
  },
  {
    rule: 'a read lease promise outlasts a restart',
    plan: READS_BY_LEASE,
    inject: (targets, leader, followers) => {
      deposeLeaseHolder(targets, leader, followers, () => {
        for (const node of followers) {
          cutBetween(targets, leader, node);
          node.crash('kill');
          node.start();
        }
      });
    },
    mutation: 'a member forgets its lease promise when it restarts',
    mutationHooks: {
      started: ({ member: { raft } }) => {
        raft.lease.boundUntilMs = 0;
      },
    },
  },
];

/**
 * Has the leader take a read lease and then hear nothing more, while `depose` lets the followers
 * elect another leader. From that moment, the old leader must serve no read.
 */
function deposeLeaseHolder(
  targets: FaultTargets,
  leader: SimNode,
  followers: readonly SimNode[],
  depose: () => void,
): void {
  const { network, world } = targets;
  const { host } = leader.options;
  const read = (onServed: () => void): void => {
    world.after(leader.process, 0, EventKind.Work, () => {
      readAt(leader, false, (code) => code === undefined && onServed());
    });
  };
  const isDeposed = (): boolean =>
    followers.some(({ node }) => node?.member.raft.role === Role.Leader);
  const isHeard = (): boolean => !network.isCut(followers[0]!.options.host, host);
  read(() =>
    later(targets, 5, () => {
      for (const { options } of followers) network.cut(options.host, host);
      depose();
      once(targets, isDeposed, () => read(() => must(isHeard(), DEPOSED, () => host.name)));
    }),
  );
}
