/**
 * A member's standing is whether its data can be trusted. It is one input of the named state that
 * decides what the member serves (docs/reference/member-states.md). This file has the evidence that
 * members exchange to judge their standing, and the conflicts. The rules are in
 * docs/internals/recovery.md. Exported by include/node.ts.
 *
 * A history is identified by Incarnations.cluster, together with the cluster id.
 */

/**
 * Milliseconds for which an empty, forced or restored member waits for peers to dial it before it
 * takes part in an election. It exceeds RECONNECT_MAX_MS by the time for a handshake.
 */
export const FOUNDING_WAIT_MS = 1_250;

/** Election timeouts without a working majority after which a cluster counts as down. */
export const DOWN_AFTER_ELECTIONS = 10;

/** The age in milliseconds up to which a restored member lets peers dial it at every start. */
export const RESTORED_WAIT_AGE_MS = 3_600_000;

/** Milliseconds between checks that the data directory is still at its path. */
export const DIRECTORY_CHECK_MS = 500;

/** Maximum ancestors that a directory remembers. The oldest are forgotten. */
export const ANCESTORS_MAX = 16;

/** Why a member has stopped. The values are stored in the `conflict` file. */
export const ConflictKind = {
  /** Another history has taken the place of this one. */
  Rival: 'rival',
  /** A history forced or restored from this one has a working majority at a member's address. */
  Superseded: 'superseded',
  /** A peer has committed entries that this member's log cannot lead to. */
  RolledBack: 'rolled-back',
  /** The leader lacks entries that this member has committed. */
  Diverged: 'diverged',
} as const;
/** One of the values of ConflictKind. */
export type ConflictKind = (typeof ConflictKind)[keyof typeof ConflictKind];

/** A contradiction that only an operator can resolve. */
export type Conflict = {
  readonly kind: ConflictKind;
  /** The id of the member that showed the evidence. */
  readonly peer: number;
  /** The other history, or this member's own if the conflict is within it. 0 if unknown. */
  readonly history: number;
};

/** What a member stores while its log is known to differ from another member's. */
export type Mismatch = {
  /** The range of entries that differed starts after this index. */
  readonly afterIndex: number;
  /** The member's commit index, which does not advance while the logs differ. */
  readonly commitIndex: number;
};

/** A problem of a member, and what to do about it. Each is a sentence without its full stop. */
export type Explanation = { readonly reason: string; readonly remedy: string };

/** Why an empty member must assume that its cluster has existed before. */
export type FoundingObstacle = Explanation & {
  /** The backup target could not be read, so a later attempt may remove the obstacle. */
  readonly isUnchecked?: boolean;
};

/** The metric whose labels explain why a member does not serve yet. */
export const WAIT_METRIC = 'kvorum_member_waiting_info';

/** The metric whose labels explain the risk of a bootstrap list that the cluster has outgrown. */
export const OUTDATED_LIST_METRIC = 'kvorum_bootstrap_list_outdated_info';

/** A history from which a directory was forced or restored. */
export type Ancestor = {
  readonly history: number;
  /** The last entry that the forced history took over. */
  readonly index: number;
};

/** What a member's configuration says about a peer. The values are used on the wire. */
export const Relation = { Unknown: 0, Listed: 1, Removed: 2 } as const;
/** One of the values of Relation. */
export type Relation = (typeof Relation)[keyof typeof Relation];

/** The part of an introduction from which a peer judges its own standing. */
export type Evidence = {
  /** The position of the sender's last committed entry. */
  readonly commitIndex: number;
  readonly commitTerm: number;
  /** Grows whenever the sender's committed configuration adds, promotes or removes a member. */
  readonly generation: number;
  /** What the sender knows of the receiver. */
  readonly relation: Relation;
  /** The sender has a leader, and reaches a majority of the voters. */
  readonly hasMajority: boolean;
  /** No client has stored anything in the sender's log or store. */
  readonly isBlank: boolean;
  /** The sender has a conflict. */
  readonly isStopped: boolean;
  /** An operator has forced or restored the sender's own directory. */
  readonly isManual: boolean;
  /** Oldest first. */
  readonly ancestors: readonly Ancestor[];
};

/** How a history can begin. The positions are used on the wire, and the names in a file. */
export const ORIGINS = ['bootstrapped', 'forced', 'restored', 'auto-restored'] as const;
/** One of ORIGINS. */
export type Origin = (typeof ORIGINS)[number];

/** How the sender's history began, and for how long it has worked. */
export type Tenure = {
  readonly origin: Origin;
  /** Milliseconds for which the cluster has worked without being down, or 0 if it is down. */
  readonly workedMs: number;
  /** Milliseconds that have certainly passed since the history began. */
  readonly ageMs: number;
};

/** The ids of the sender's cluster. */
export type ClusterIds = {
  /** Differs from the id in the sender's HELLO if it has dialled under `bornId`. */
  readonly clusterId: bigint;
  /**
   * The born id: the cluster id that a member with an empty directory computes from the member
   * list. A cluster that was restored, or forced at a new address, has another id. It keeps this
   * one so that it can still reach its wiped members. 0 in a cluster whose id comes from its list.
   */
  readonly bornId: bigint;
};
