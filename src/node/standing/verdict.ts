/**
 * Keeps two clusters from serving the same clients, after a force, a restore or the loss of disks.
 * Each side judges only itself. Pure. It keeps the two promises of docs/internals/recovery.md:
 *
 * 1. Only a force stops a majority that has kept working since before the other history began.
 * 2. A restored or empty member does not begin to serve beside such a majority that dials it.
 *
 *   history            one cluster's sequence of committed entries
 *   meeting            a handshake between members of two histories
 *   force              `--force-new-cluster`: one member's data becomes a new history
 *   blank              no client has stored anything, so there is nothing to protect
 *
 * An Introduction (include/incarnation.ts) describes its sender, except for `relation` and
 * `recorded`, which are what the sender's configuration has for the receiver. meeting.ts gathers
 * the other facts, and acts on the verdict.
 */

import {
  ConflictKind,
  type Introduction,
  NO_INCARNATION,
  Relation,
} from '../../../include/node.ts';
import { type Copy, compareDescent, isLater } from './descent.ts';
import { isRestored, tenureOf } from './origin.ts';

/** What a member knows about a meeting, besides the two introductions. */
export type Meeting = {
  /**
   * Which side opened the connection, and what that shows:
   *
   *   answered       this member has dialled the peer
   *   in-place       the same, and the peer has a member's id or advertises a member's address
   *   calls          the peer has dialled this member, so its cluster lists this address
   *   calls-other    the same, but under an id that this member does not have
   */
  readonly contact: 'answered' | 'in-place' | 'calls' | 'calls-other';
  /** The voters of this member's cluster. The member itself may be a learner. */
  readonly voters: 'one' | 'several';
  /** Other histories hold so many voters' addresses that no majority is left. */
  readonly isOutnumbered: boolean;
  /**
   * How far this member has come since its start:
   *
   *   starting       it has yet to hear from its own peers, which may know that the cluster works
   *   beginning      it is empty, forced or lately restored, and has had no leader
   */
  readonly stage: 'starting' | 'beginning' | 'running';
  /** Several nodes of the peer's working majority dial this member as one of their own. */
  readonly isClaimed: boolean;
  /** It restored a backup by itself, and no client has written since. */
  readonly isProvisional: boolean;
};

/** What a member does about a peer of another history. It refuses the connection in every case. */
export const Verdict = {
  Continue: 'continue',
  /** It has nothing to lose, so it sets its data aside and rejoins. */
  Rejoin: 'rejoin',
  /** It stops serving, and keeps its data for the operator. */
  Rival: ConflictKind.Rival,
  /** As Rival, but the peer is its successor, so it also exits like a removed member. */
  Superseded: ConflictKind.Superseded,
} as const;
/** One of the values of Verdict. */
export type Verdict = (typeof Verdict)[keyof typeof Verdict];

type Condition = (own: Introduction, peer: Introduction, meeting: Meeting) => boolean;

/** A row of docs/internals/recovery.md#which-history-gives-way. */
export type Rule = {
  readonly name: string;
  readonly applies: Condition;
  readonly verdict: Verdict;
};

/** Below this share of a history's age, another has been down. The rest allows for clock drift. */
const WORKED_SHARE_MIN = 0.9;

/** The rules, in the order in which they are tried. */
export const RULES: readonly Rule[] = [
  { name: 'Unused restore', applies: isRestoreRefuted, verdict: Verdict.Rejoin },
  { name: 'Successor', applies: isSuperseded, verdict: Verdict.Superseded },
  { name: 'Copy', applies: (own, peer) => descendsFrom(peer, own), verdict: Verdict.Continue },
  { name: 'No claim', applies: isUncontested, verdict: Verdict.Continue },
  { name: 'Waiting restore', applies: isUnstartedRestore, verdict: Verdict.Continue },
  { name: 'Needless force', applies: isForceRefuted, verdict: Verdict.Rival },
  { name: 'Needless restore', applies: isRestoreNeedless, verdict: Verdict.Rival },
  { name: 'Wiped minority', applies: hasTakenMinority, verdict: Verdict.Rival },
  { name: 'Ancestor', applies: descendsFrom, verdict: Verdict.Continue },
  { name: 'Blank under another id', applies: isBlankUnderOtherId, verdict: Verdict.Rival },
  { name: 'Blank', applies: isBlankOutranked, verdict: Verdict.Rejoin },
  { name: 'Outnumbered', applies: isOutnumbered, verdict: Verdict.Rival },
  { name: 'Sole voter', applies: isSoleNewcomer, verdict: Verdict.Rival },
];

/** Returns what the side `own` must do about a peer of another history. */
export function judgeRival(own: Introduction, peer: Introduction, meeting: Meeting): Verdict {
  return RULES.find(({ applies }) => applies(own, peer, meeting))?.verdict ?? Verdict.Continue;
}

/** Returns whether a member that is beginning must wait, because this peer has dialled it. */
export function mustWaitFor(own: Introduction, peer: Introduction): boolean {
  return tenureOf(own).origin !== 'forced' && hasKeptWorking(peer, own);
}

/** Whose votes a member can get now: enough with its own, enough with its peers', or too few. */
export type Votes = 'own' | 'peers' | 'too-few';

/**
 * Returns whether a member that is beginning must stop instead of waiting for this caller. If it
 * has the votes, only a timeout keeps it from serving older data, so one reboot among the caller's
 * members would start it. Members that are restored one by one get the votes only as the old
 * majority ends.
 */
export function mustStopFor(own: Introduction, peer: Introduction, votes: Votes): boolean {
  const { hasMajority, relation } = peer.evidence;
  // A cluster reports its work for some seconds after its majority was stopped for the restore.
  const isContested = hasMajority && relation === Relation.Listed && mustWaitFor(own, peer);
  const isChosen = tenureOf(own).origin === 'restored' && own.evidence.isManual && !own.isRejoining;
  if (!isContested || !isChosen) return false;
  if (descendsFrom(own, peer)) return votes !== 'too-few';
  // Its peers may elect a leader for it, and an unrelated cluster must not cost that one a member.
  return votes === 'own' && !own.evidence.isBlank && !descendsFrom(peer, own);
}

/** Returns whether the history of `one` was forced or restored from that of `other`. */
export function descendsFrom(one: Introduction, other: Introduction): boolean {
  return one.cluster !== other.cluster && isLater(compareDescent(copyOf(one), copyOf(other)));
}

/**
 * Returns whether two members have different cluster ids, as after a restore of one of them. A
 * force keeps the cluster id.
 */
export function areOfDifferentClusters(a: Introduction, b: Introduction): boolean {
  return a.ids.clusterId !== b.ids.clusterId;
}

function copyOf({ cluster: history, evidence: { ancestors, commitIndex } }: Introduction): Copy {
  return { history, ancestors, lastIndex: commitIndex, commitIndex };
}

/** Returns whether the cluster of `one` has been down since the history of `other` began. */
function hasBeenDown(one: Introduction, other: Introduction): boolean {
  return tenureOf(one).workedMs < WORKED_SHARE_MIN * tenureOf(other).ageMs;
}

/** Returns whether `one` holds writes, and may have worked ever since `other` began. */
function hasKeptWorking(one: Introduction, other: Introduction): boolean {
  const { isBlank, hasMajority } = one.evidence;
  // A cluster that is holding an election has no majority for the moment, but a duration.
  return !isBlank && (hasMajority || tenureOf(one).workedMs > 0) && !hasBeenDown(one, other);
}

function servesWrites({ evidence }: Introduction): boolean {
  return evidence.hasMajority && !evidence.isBlank;
}

/** Returns whether `later`, which descends from `older`, has left it by a restore and no force. */
function isRestoreOf(later: Introduction, older: Introduction): boolean {
  return isRestored(tenureOf(later).origin) && areOfDifferentClusters(later, older);
}

/**
 * An automatic restore assumed that the old cluster was gone. Until it has a history number, any
 * old member with data refutes that, except one of a history that the old cluster had replaced.
 * Afterwards it is a cluster, and only a majority of its ancestors does.
 */
function isRestoreRefuted(own: Introduction, peer: Introduction, meeting: Meeting): boolean {
  const { isBlank, isStopped, hasMajority } = peer.evidence;
  if (!meeting.isProvisional || !areOfDifferentClusters(own, peer)) return false;
  if (own.cluster !== NO_INCARNATION) return servesWrites(peer) && descendsFrom(own, peer);
  const replaced = own.evidence.ancestors.slice(0, -1);
  const isReplaced = replaced.some(({ history }) => history === peer.cluster);
  return !isBlank && !isStopped && (hasMajority || !isReplaced);
}

/**
 * A descendant elsewhere may be a copy, and so may one at the address of a member that has never
 * run. One without a majority may stop itself at this meeting, and then neither side would serve.
 */
function isSuperseded(own: Introduction, peer: Introduction, meeting: Meeting): boolean {
  const isInPlace = meeting.contact === 'in-place' && own.recorded !== NO_INCARNATION;
  if (!isInPlace || !peer.evidence.hasMajority || !descendsFrom(peer, own)) return false;
  return !isRestoreOf(peer, own) || (meeting.stage !== 'starting' && hasBeenDown(own, peer));
}

/** The peer does not compete for this member's place, or a stopped one must keep its data. */
function isUncontested(own: Introduction, peer: Introduction): boolean {
  return peer.evidence.relation === Relation.Unknown || own.evidence.isStopped;
}

/** It serves nothing without a leader. mustWaitFor and mustStopFor say if it may elect one. */
function isUnstartedRestore(own: Introduction): boolean {
  return own.cluster === NO_INCARNATION && tenureOf(own).origin === 'restored';
}

/** A force assumes that the old cluster has lost its majority. Once it has led, the force holds. */
function isForceRefuted(own: Introduction, peer: Introduction, { stage }: Meeting): boolean {
  const isNewForce = stage === 'beginning' && tenureOf(own).origin === 'forced';
  return isNewForce && peer.evidence.hasMajority && descendsFrom(own, peer);
}

/** The counterpart of isSuperseded. mustStopFor judges a member that is only beginning. */
function isRestoreNeedless(own: Introduction, peer: Introduction, meeting: Meeting): boolean {
  const isContested = meeting.contact.startsWith('calls') && meeting.stage === 'running';
  return (
    isContested && descendsFrom(own, peer) && isRestoreOf(own, peer) && hasKeptWorking(peer, own)
  );
}

/**
 * Wiped members began again from the initial member list. They can be a majority of that list and a
 * minority of the peer's members only if those have changed since, so the history with the higher
 * generation (evidence.ts) is the original. The comparison is strict, so that only one side stops.
 */
function hasTakenMinority(own: Introduction, peer: Introduction, meeting: Meeting): boolean {
  const { origin } = tenureOf(own);
  // What an operator has chosen may have been production for weeks when the old machines return. A
  // restore with the peer's cluster id repeats the peer's own, and only bootstraps it again.
  const isChosen =
    origin === 'forced' || (origin === 'restored' && areOfDifferentClusters(own, peer));
  if (isChosen || own.evidence.isBlank || !servesWrites(peer)) return false;
  return meeting.isClaimed && peer.recorded !== NO_INCARNATION && hasChangedMore(peer, own);
}

function hasChangedMore(one: Introduction, other: Introduction): boolean {
  return one.evidence.generation > other.evidence.generation;
}

/** A member keeps its id when it rejoins. Under the wrong one, it would serve its empty store. */
function isBlankUnderOtherId(own: Introduction, peer: Introduction, meeting: Meeting): boolean {
  return own.evidence.isBlank && servesWrites(peer) && meeting.contact === 'calls-other';
}

/** If both are blank, only one gives way: the one that began again, or has no majority. */
function isBlankOutranked(own: Introduction, peer: Introduction): boolean {
  const isOutvoted = peer.evidence.hasMajority && !own.evidence.hasMajority;
  return own.evidence.isBlank && (!peer.evidence.isBlank || isRefounded(own, peer) || isOutvoted);
}

/** The peer lists this member but is unknown here, so it was added to an earlier cluster. */
function isRefounded(own: Introduction, peer: Introduction): boolean {
  return own.evidence.relation === Relation.Unknown && !peer.evidence.isStopped;
}

function isOutnumbered(_own: Introduction, peer: Introduction, meeting: Meeting): boolean {
  return meeting.isOutnumbered && servesWrites(peer);
}

/**
 * A sole voter cannot be outnumbered. It stops only if the peer's cluster has had a directory at
 * this address, because then this member has not run here ever since that cluster began.
 */
function isSoleNewcomer(own: Introduction, peer: Introduction, { voters }: Meeting): boolean {
  if (voters !== 'one' || peer.recorded === NO_INCARNATION) return false;
  // If each has had a directory in the other's place, only one may stop.
  const isNewcomer = own.recorded === NO_INCARNATION || hasChangedMore(peer, own);
  return isNewcomer && (servesWrites(peer) || isRefounded(own, peer));
}
