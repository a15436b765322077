/**
 * The client library's API for listing and changing cluster members. Re-exported by
 * include/client.ts.
 */

import type { CallOptions } from './client-data.ts';
import type { MemberGoal, MemberUrls, NodeId } from './configuration.ts';
import type { Placement } from './placement.ts';
import type { ReplyHeader } from './rpc.ts';

/** A cluster member. */
export type Member = {
  readonly id: NodeId;
  /** Empty until the member first starts, as in etcd. */
  readonly name: string;
  /** The address on which the member listens for peers and native clients. */
  readonly address: string;
  readonly port: number;
  /** Port of the etcd-compatible gateway, if it has one. */
  readonly clientPort: number | undefined;
  /** True if the member does not vote. `goal` shows whether it will be promoted. */
  readonly isLearner: boolean;
  /** The member's target state: voter, learner or removed. */
  readonly goal: MemberGoal;
} & MemberUrls &
  Placement;

/** The members, ascending by id. */
export type MembersReply = ReplyHeader & { readonly members: readonly Member[] };

/** The members after a change. `added` lists the ids assigned to new members, in step order. */
export type ChangedMembersReply = MembersReply & { readonly added: readonly NodeId[] };

/** Options for listing members. */
export type MembersOptions = CallOptions & {
  /** Return the node's local view, which may be stale. Default: false. */
  readonly serializable?: boolean;
};

/** A member to add. */
export type NewMember = {
  /** Host name or IP address at which the member will be reached. */
  readonly address: string;
  readonly port: number;
  /** Default: empty; the member sets its own name when it starts. */
  readonly name?: string;
  readonly clientPort?: number;
  /** Keep the member a learner. Default: false; it becomes a voter once it has caught up. */
  readonly isLearner?: boolean;
} & MemberUrls &
  Placement;

/** The member fields to change. Omitted fields keep their values. */
export type MemberUpdate = {
  readonly address?: string;
  readonly port?: number;
  readonly name?: string;
  readonly clientPort?: number;
} & MemberUrls &
  Placement;

/** One step of a membership change. All steps of a change take effect together. */
export type MemberChange =
  | { readonly add: NewMember }
  | { readonly promote: NodeId }
  | { readonly remove: NodeId }
  | ({ readonly update: NodeId } & MemberUpdate);

/** Options for a membership change. */
export type ChangeMembersOptions = CallOptions & {
  /**
   * Proceed even if the change reduces fault tolerance (UnhealthyCluster) or a learner lags
   * (LearnerNotReady). New voters then count toward quorum immediately. Does not override
   * NotEnoughStarted. Default: false.
   */
  readonly force?: boolean;
};

/**
 * Client methods for cluster membership. The client does not retry a change whose outcome is
 * unknown; list the members to see whether it took effect.
 */
export type MemberRequests = {
  /** Lists the members. */
  readonly members: (options?: MembersOptions) => Promise<MembersReply>;
  /** Adds a member to the configuration. Start the new member afterwards. */
  readonly addMember: (
    member: NewMember,
    options?: ChangeMembersOptions,
  ) => Promise<ChangedMembersReply>;
  /** Promotes a learner that has caught up to a voter. */
  readonly promoteMember: (
    id: NodeId,
    options?: ChangeMembersOptions,
  ) => Promise<ChangedMembersReply>;
  /** Removes a member permanently. The removed member shuts itself down. */
  readonly removeMember: (
    id: NodeId,
    options?: ChangeMembersOptions,
  ) => Promise<ChangedMembersReply>;
  /** Updates a member's name, address, ports, zone or leader priority. */
  readonly updateMember: (
    id: NodeId,
    update: MemberUpdate,
    options?: ChangeMembersOptions,
  ) => Promise<ChangedMembersReply>;
  /**
   * Makes several changes together, for example to replace a node. If the change also adds members,
   * the voters it removes leave only after the new members have caught up.
   */
  readonly changeMembers: (
    changes: readonly MemberChange[],
    options?: ChangeMembersOptions,
  ) => Promise<ChangedMembersReply>;
};
