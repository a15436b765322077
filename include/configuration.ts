/**
 * Cluster membership: the voters, the learners, and each member's metadata. Re-exported by
 * include/raft.ts.
 */

import type { Incarnations } from './incarnation.ts';
import type { Placement } from './placement.ts';

/**
 * A member's id in Raft and on the wire, 0 to NODE_ID_MAX. Ids are never reused: the cluster
 * assigns new ones from Roster.nextId.
 */
export type NodeId = number;

/** The largest node id. Ids are encoded as u32, and the top value means "no node". */
export const NODE_ID_MAX = 0xffff_fffe;

/** The id for "no node", such as no known leader or no vote cast. Encoded as 0xffffffff. */
export const NO_NODE = -1;

/**
 * A Raft configuration. Each list is ascending and has no duplicates. While `outgoing` is not
 * empty, the configuration is joint: elections and commits need a majority of both `voters` and
 * `outgoing` (thesis 4.3).
 */
export type Configuration = {
  /** The voting members. */
  readonly voters: readonly NodeId[];
  /** The voters of the old configuration; empty unless a change is in progress. */
  readonly outgoing: readonly NodeId[];
  /**
   * Members that receive the log but do not vote or count toward quorum. A voter that is being
   * demoted is also in `outgoing` while the change is in progress.
   */
  readonly learners: readonly NodeId[];
  /** Member metadata; undefined where only the ids matter. */
  readonly roster?: Roster;
  /** The data directories that may vote. Requires a roster and protocol version 6 or later. */
  readonly incarnations?: Incarnations;
};

/** The replicated metadata of all members. */
export type Roster = {
  /**
   * The id for the next member added. A lower id that is not a member was removed or never used.
   */
  readonly nextId: NodeId;
  /** Ascending by id; all members of the configuration's lists. */
  readonly members: readonly MemberRecord[];
};

/** A member's target state. The values are used in the log and on the wire. */
export const MemberGoal = {
  /** Vote. The leader promotes a learner with this goal once it has caught up. */
  Voter: 0,
  /** Stay a learner. */
  Learner: 1,
  /** Be removed, once no learner is waiting for promotion. */
  Removed: 2,
} as const;
/** One of the values of MemberGoal. */
export type MemberGoal = (typeof MemberGoal)[keyof typeof MemberGoal];

/** The metadata of one member. */
export type MemberRecord = {
  readonly id: NodeId;
  /** Display name. Empty until the member first starts, as in etcd. */
  readonly name: string;
  /** Host name or IP address that the member listens on and that peers and clients connect to. */
  readonly address: string;
  /** TCP port for peers and native clients, 1 to 65535. */
  readonly port: number;
  /** Port of the etcd-compatible gateway, if it has one. */
  readonly clientPort: number | undefined;
  readonly goal: MemberGoal;
} & MemberUrls &
  Placement;

/**
 * The URLs that a member advertises, as they were given. A list is omitted if the member has only
 * an address and a port. The log holds URLs only together with incarnations.
 */
export type MemberUrls = {
  /** The first one has the member's address and port. */
  readonly peerUrls?: readonly string[];
  readonly clientUrls?: readonly string[];
};

/** Maximum URLs in each of a member's lists. */
export const MEMBER_URLS_MAX = 16;

/** Maximum bytes of a member's URL in UTF-8: a scheme, the longest host name and a port. */
export const MEMBER_URL_BYTES_MAX = 300;

/** Maximum bytes of a member's name in UTF-8. */
export const MEMBER_NAME_BYTES_MAX = 255;
