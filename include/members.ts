/**
 * Requests that list and change the members of a running cluster. Re-exported by include/rpc.ts.
 *
 * A change is a list of steps that take effect together. A new voter first joins as a learner. The
 * leader promotes it once it has caught up, and only then drops the members that the same change
 * removes. One change can thus replace a node, and a member that is not ready never counts toward
 * quorum. A leader that is being removed first transfers leadership.
 */

import type { Configuration, MemberUrls, NodeId } from './configuration.ts';
import type { Placement } from './placement.ts';

/** The kind of a membership step. The values are used on the wire. */
export const MemberStepKind = {
  Add: 0,
  /** Promotes a learner that has caught up to a voter. */
  Promote: 1,
  Remove: 2,
  /** Updates a member's name, address, ports, zone or leader priority. */
  Update: 3,
} as const;
/** One of the values of MemberStepKind. */
export type MemberStepKind = (typeof MemberStepKind)[keyof typeof MemberStepKind];

/**
 * One step of a membership change. All kinds share one shape; unused fields are NO_NODE, empty or
 * 0.
 *
 * - Add: all fields except `id`, which the cluster assigns.
 * - Promote, Remove: `id`.
 * - Update: `id` and the fields to change. An empty or 0 field keeps its value.
 *   A new address or port that comes without URLs replaces the URLs that it outdates.
 *   The zone and the leader priority keep their values only if they are omitted.
 */
export type MemberStep = {
  readonly kind: MemberStepKind;
  readonly id: NodeId;
  readonly name: string;
  readonly address: string;
  readonly port: number;
  /** 0 for none. */
  readonly clientPort: number;
  /** For Add: keep the member a learner. */
  readonly isLearner: boolean;
} & MemberUrls &
  Placement;

/** Lists the members (etcd MemberList). */
export type MemberListRequest = {
  /** Return the node's local view, which may be stale. */
  readonly serializable: boolean;
};

/** Changes the cluster's membership. */
export type MemberChangeRequest = {
  /** 1 to MEMBER_STEPS_MAX steps. */
  readonly steps: readonly MemberStep[];
  /**
   * Skip the UnhealthyCluster and LearnerNotReady safety checks. New voters then count toward
   * quorum immediately. Does not override NotEnoughStarted.
   */
  readonly force: boolean;
};

/** The membership, as applied on the responding node. */
export type MembersReport = {
  readonly configuration: Configuration;
};

/** The result of a membership change. `added` lists the ids of new members, in step order. */
export type MemberChangeReport = MembersReport & { readonly added: readonly NodeId[] };

/** Maximum steps per membership change. */
export const MEMBER_STEPS_MAX = 64;

/**
 * Maximum members, including learners. Beyond a few dozen, more members only add cost. Adding more
 * fails with TooManyMembers.
 */
export const MEMBERS_MAX = 64;

/**
 * Maximum learners, including those awaiting promotion. Each costs the leader a replication stream.
 * Adding more fails with TooManyLearners. --max-learners can raise it.
 */
export const LEARNERS_MAX = 8;

/**
 * Maximum log entries by which a learner may lag and still be promoted; a leader sends this many in
 * a fraction of a second. A learner that is still receiving a snapshot, or has not responded, is
 * not ready.
 */
export const LEARNER_LAG_ENTRIES_MAX = 5_000;
