/**
 * A trial tests one rule. It injects one fault into a healthy cluster, so its time limits are
 * exact, and it comes with a mutation that breaks the rule.
 */

import { CLUSTER } from '../../../../include/kvstore.ts';
import { type ErrorCode, FrameType, type LoggedCommand } from '../../../../include/rpc.ts';
import { rangeRequest } from '../../../../src/client/requests/key-requests.ts';
import { handleRead } from '../../../../src/node/admit/handlers.ts';
import type { Member } from '../../../../src/node/member/member.ts';
import { setCampaignDisabled, transferLeader } from '../../../../src/node/raft/raft.ts';
import { NO_FLOW_CONTROL } from '../../../../src/node/respond/responder.ts';
import type { MutationHooks, SimNode } from '../../../../src/sim/cluster/sim-node.ts';
import { later } from '../../../../src/sim/faults/fault-kinds.ts';
import type { FaultTargets } from '../../../../src/sim/faults/fault-targets.ts';
import type { Scenario } from '../../../../src/sim/plan.ts';
import { EventKind } from '../../../../src/sim/world/host.ts';

/** A rule, the fault that tests it, and a mutation that breaks it. */
export type Trial = {
  readonly rule: string;
  readonly nodeCount?: number;
  /** Parameters that replace those of the healthy cluster. */
  readonly plan?: Scenario['plan'];
  readonly load?: Scenario['load'];
  /** @param followers ascending by id, which is the order in which they campaign */
  readonly inject: (targets: FaultTargets, leader: SimNode, followers: readonly SimNode[]) => void;
  readonly mutation: string;
  readonly mutationHooks: MutationHooks;
};

/** The duration of a trial's fault, in milliseconds. */
export const FAULT_DURATION_MS = 12_000;

/** Returns a mutation that keeps a member from campaigning for as long as a condition holds. */
export function abstainWhile(holds: (member: Member) => boolean): MutationHooks {
  return {
    started: ({ member }) => {
      const { raft } = member;
      const { fitness } = member.background;
      const tick = fitness.tick.bind(fitness);
      fitness.tick = () => {
        tick();
        if (holds(member)) setCampaignDisabled(raft, true);
      };
    },
  };
}

/** Blocks the traffic between two members in both directions. */
export function cutBetween({ network }: FaultTargets, one: SimNode, other: SimNode): void {
  network.cut(one.options.host, other.options.host);
  network.cut(other.options.host, one.options.host);
}

/** Heals the network, and restarts a member so that it receives none of the blocked entries. */
export function healWithoutDelivery({ network }: FaultTargets, lagging: SimNode): void {
  lagging.crash('kill');
  lagging.start();
  network.heal();
}

/** Calls `run` as soon as a condition holds. */
export function once(targets: FaultTargets, holds: () => boolean, run: () => void): void {
  if (holds()) run();
  else later(targets, 1, () => once(targets, holds, run));
}

/** Has the leader transfer leadership. */
export function transfer({ world }: FaultTargets, leader: SimNode, target: SimNode): void {
  world.after(leader.process, 0, EventKind.Work, () => {
    transferLeader(memberOf(leader).raft, target.id);
    memberOf(leader).schedulePump();
  });
}

/** Has the leader propose a command. */
export function propose({ world }: FaultTargets, leader: SimNode, command: LoggedCommand): void {
  world.after(leader.process, 0, EventKind.Work, () =>
    memberOf(leader).writes.proposer.propose(command),
  );
}

/** Has a member read a key. `onEnd` gets the error, or undefined if the read was served. */
export function readAt(
  node: SimNode,
  serializable: boolean,
  onEnd: (code: ErrorCode | undefined) => void,
): void {
  const responder = {
    ...NO_FLOW_CONTROL,
    principal: CLUSTER,
    respond: (): void => onEnd(undefined),
    reject: (_id: number, code: ErrorCode): void => onEnd(code),
    redirect: (): void => {},
  } as const;
  const body = rangeRequest('key', { serializable });
  handleRead(memberOf(node), responder, 0, { type: FrameType.Range, body });
}

/** Returns the running member of a node. */
export function memberOf({ id, node }: SimNode): Member {
  if (node === undefined) throw new Error(`member ${id} does not run`);
  return node.member;
}
