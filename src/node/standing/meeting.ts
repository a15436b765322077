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
import type { FirstElection } from '../peers/first-election.ts';
import { isMajorityIn } from '../raft/quorum.ts';
import * as core from '../raft/raft.ts';
import { describeConflict, describeSuccession } from './conflicts.ts';
import type { ForeignNodes } from './foreign-nodes.ts';
import { tenureOf } from './origin.ts';
import type { Standing } from './standing.ts';
import { areOfDifferentClusters, judgeRival, type Meeting, Verdict } from './verdict.ts';

/** What a meeting needs from its member. */
export type MeetingHost = {
  readonly raft: core.Raft;
  readonly standing: Standing;
  readonly foreignNodes: ForeignNodes;
  /** Returns whether a peer other than this one may yet report that the cluster works. */
  readonly isStarting: (peer: NodeId) => boolean;
  readonly firstElection: Pick<FirstElection, 'isBeginning' | 'holdBack'>;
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
  contact: Contact,
): void {
  const { raft, foreignNodes } = host;
  const { configuration } = raft;
  const { peer, isDialled, address } = contact;
  // Any copy can dial in under a member's id. Only the address shows that it replaced that member.
  // A blank node does not count, so that a history without writes cannot stop one that has them.
  const occupiesMember = isDialled && !theirs.evidence.isBlank;
  // The reverse: the node has dialled this member, so its cluster expects one of its own members
  // here. That counts only if several nodes of a working majority do so (foreign-nodes.ts).
  const claimsPlace = !isDialled && theirs.evidence.hasMajority;
  foreignNodes.add({ id: peer, history: theirs.cluster, address, occupiesMember, claimsPlace });
  const meeting: Meeting = {
    contact: contactOf(contact),
    voters:
      configuration.voters.length > 1 || configuration.outgoing.length > 1 ? 'several' : 'one',
    isOutnumbered: !isMajorityIn(configuration, (id) => !foreignNodes.isOccupied(id)),
    stage: stageOf(host, peer),
    isClaimed: claimsPlace && foreignNodes.isPlaceClaimed(theirs.cluster),
    isProvisional: isRestoreUnused(host, own),
  };
  const verdict = judgeRival(own, theirs, meeting);
  if (verdict === Verdict.Rejoin) {
    assert(own.evidence.isBlank || meeting.isProvisional, 'no write is given up', peer);
    // Nothing may be acknowledged between now and the restart.
    core.withdraw(raft);
    const reason = `node ${peer} belongs to an older cluster of which this node is a member`;
    // Across a restore it takes the peer's cluster id. With its own, it would be refused again.
    host.onDiscard(reason, areOfDifferentClusters(own, theirs) ? theirs.ids.clusterId : undefined);
  } else if (verdict !== Verdict.Continue) {
    const conflict = { kind: verdict, peer, history: theirs.cluster };
    host.stop(conflict);
    if (verdict === Verdict.Superseded) {
      host.onRemoved(`${describeConflict(conflict)}${describeSuccession(own, theirs)}`);
    }
  }
}

function contactOf({ isDialled, isInPlace, isListedUnderOtherId }: Contact): Meeting['contact'] {
  if (isDialled) return isInPlace ? 'in-place' : 'answered';
  return isListedUnderOtherId ? 'calls-other' : 'calls';
}

function stageOf({ firstElection, isStarting }: MeetingHost, peer: NodeId): Meeting['stage'] {
  if (isStarting(peer)) return 'starting';
  return firstElection.isBeginning ? 'beginning' : 'running';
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
  return isElsewhere && isRestoreUnused(host, own);
}

/**
 * Returns whether this member restored a backup by itself, and no client has written since. The log
 * shows that only while it starts at the restored index, because compacted entries may be writes.
 */
function isRestoreUnused({ raft, standing }: MeetingHost, own: Introduction): boolean {
  const index = core.startIndex(raft);
  const isAsRestored = standing.ancestors.at(-1)?.index === index;
  return tenureOf(own).origin === 'auto-restored' && isAsRestored && standing.isUnusedAfter(index);
}
