/**
 * Handles a handshake with a node of another history, a foreign node. The member records the node,
 * gathers the facts for verdict.ts, and then continues, stops, or sets its data aside and rejoins.
 *
 * A history is one cluster's sequence of committed entries. docs/concepts/glossary.md defines
 * force, successor and born id. Each side sends an Introduction (include/incarnation.ts).
 */

import {
  type Conflict,
  type Introduction,
  NO_INCARNATION,
  type NodeId,
} from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import type { Findings } from '../../rpc/connections/handshake.ts';
import type { Transport } from '../peers/transport.ts';
import { isMajorityIn } from '../raft/quorum.ts';
import * as core from '../raft/raft.ts';
import { describeConflict, describeSuccession } from './conflicts.ts';
import { reachesMajority } from './evidence.ts';
import type { ForeignNodes } from './foreign-nodes.ts';
import { areOfDifferentClusters } from './introductions.ts';
import type { Standing } from './standing.ts';
import { descendsFrom, judgeRival, Verdict } from './verdict.ts';

/** What a meeting needs from its member. */
export type MeetingHost = {
  readonly raft: core.Raft;
  readonly standing: Standing;
  readonly foreignNodes: ForeignNodes;
  readonly transport: Pick<Transport, 'peers'>;
  /** Moves the log and the store aside, and restarts the node, under `clusterId` if given. */
  readonly onDiscard: (reason: string, clusterId?: bigint) => void;
  /** Ends the node: it was removed, or its history was superseded for the given reason. */
  readonly onRemoved: (reason?: string) => void;
  /** Takes the member out of service until an operator acts. The process keeps running. */
  readonly stop: (conflict: Conflict) => void;
};

/** The connection on which a node introduced itself. */
type Contact = Findings & {
  readonly peer: NodeId;
  /** This member dialled the node, at the address that its configuration has for `peer`. */
  readonly isDialled: boolean;
  readonly address: string;
};

/** Acts on a peer of another history. The caller refuses the connection. */
export function meetForeignNode(
  host: MeetingHost,
  own: Introduction,
  theirs: Introduction,
  { peer, isDialled, address, isInPlace = false, isListedUnderOtherId = false }: Contact,
): void {
  const { raft, foreignNodes } = host;
  const { configuration } = raft;
  // Any copy can dial in under a member's id. Only the address shows that it replaced that member.
  // A blank node does not count, so that a history without writes cannot stop one that has them.
  const occupiesMember = isDialled && !theirs.evidence.isBlank;
  // The reverse: the node has dialled this member, so its cluster expects one of its own members
  // here. That counts only if several nodes of a working majority do so (foreign-nodes.ts).
  const claimsPlace = !isDialled && theirs.evidence.hasMajority;
  foreignNodes.add({ id: peer, history: theirs.cluster, address, occupiesMember, claimsPlace });
  // The peer's cluster has recorded a directory for the member that it expects at this address.
  const hadMemberHere = claimsPlace && theirs.recorded !== NO_INCARNATION;
  const isAcrossRestore = areOfDifferentClusters(own, theirs);
  const isProvisional = isRestoreUnused(host);
  // The type Meeting in verdict.ts explains each field.
  const meeting = {
    isAcrossRestore,
    isProvisional,
    isListedUnderOtherId,
    isRestored: host.standing.bornId !== 0n,
    isAutoRestored: host.standing.isAutoRestored,
    // A member without a recorded directory has never run, so a descendant at its address is a
    // copy of some other member, and no successor.
    isInMembersPlace: isDialled && isInPlace && own.recorded !== NO_INCARNATION,
    isInPeersCluster: hadMemberHere && foreignNodes.isPlaceClaimed(theirs.cluster),
    hasSeveralVoters: configuration.voters.length > 1 || configuration.outgoing.length > 1,
    reachesMajority: reachesMajority(raft, host.transport.peers()),
    isOutnumbered: !isMajorityIn(configuration, (id) => !foreignNodes.isOccupied(id)),
  };
  const verdict = judgeRival(own, theirs, meeting);
  if (verdict === Verdict.Rejoin) {
    assert(own.evidence.isBlank || isProvisional, 'no write is given up', peer);
    // Nothing may be acknowledged between now and the restart.
    core.withdraw(raft);
    const reason = `node ${peer} belongs to an older cluster of which this node is a member`;
    // Across a restore it takes the peer's cluster id. With its own, it would be refused again.
    host.onDiscard(reason, isAcrossRestore ? theirs.ids.clusterId : undefined);
  } else if (verdict !== Verdict.Continue) {
    const isReplaced = meeting.isInMembersPlace && descendsFrom(theirs, own);
    assert(verdict !== Verdict.Superseded || isReplaced, 'only a successor supersedes', peer);
    const isNewRestore = own.evidence.isManual && own.cluster === NO_INCARNATION;
    const isMajority = !isNewRestore && meeting.hasSeveralVoters && !meeting.isOutnumbered;
    assert(
      !isMajority || isReplaced || meeting.isInPeersCluster || isListedUnderOtherId,
      'a majority of several voters stops only for its successor, or for a cluster that lists it',
      peer,
    );
    const conflict = { kind: verdict, peer, history: theirs.cluster };
    host.stop(conflict);
    if (verdict === Verdict.Superseded) {
      host.onRemoved(`${describeConflict(conflict)}${describeSuccession(own, theirs)}`);
    }
  }
}

/**
 * Returns whether this member restored a backup by itself although the peer's cluster still exists.
 * areForeign can miss that: a restored member has no history number before its first leader.
 */
export function isMistakenRestore(
  host: MeetingHost,
  own: Introduction,
  theirs: Introduction,
): boolean {
  const isElsewhere = theirs.cluster !== NO_INCARNATION && areOfDifferentClusters(own, theirs);
  return isElsewhere && isRestoreUnused(host);
}

/**
 * Returns whether this member restored a backup by itself, and no client has written since. The log
 * shows that only while it starts at the restored index, because compacted entries may be writes.
 */
function isRestoreUnused({ raft, standing }: MeetingHost): boolean {
  const index = core.startIndex(raft);
  if (!standing.isAutoRestored || standing.ancestors.at(-1)?.index !== index) return false;
  return standing.isUnusedAfter(index);
}
