/** How release 0.11 judged a meeting, as the reference for the differences of today's rules. */

import { NO_INCARNATION, Relation } from '../../../include/node.ts';
import { descendsFrom, Verdict } from '../../../src/node/standing/verdict.ts';

const { Continue, Rejoin, Rival, Superseded } = Verdict;

/** Takes the arguments of today's judgeRival. A member that begins is taken to reach its voters. */
export function judgeAsPreviousRelease(own, peer, { contact, voters, stage, ...meeting }) {
  const [ours, theirs] = [own.evidence, peer.evidence];
  const isAcrossRestore = own.ids.clusterId !== peer.ids.clusterId;
  if (meeting.isProvisional && isAcrossRestore && !theirs.isBlank && !theirs.isStopped) {
    const isReplaced = ours.ancestors.slice(0, -1).some(({ history }) => history === peer.cluster);
    if (theirs.hasMajority || (own.cluster === NO_INCARNATION && !isReplaced)) return Rejoin;
  }
  if (descendsFrom(peer, own)) {
    const isInPlace = contact === 'in-place' && own.recorded !== NO_INCARNATION;
    return theirs.hasMajority && isInPlace ? Superseded : Continue;
  }
  if (theirs.relation === Relation.Unknown || ours.isStopped) return Continue;
  const isClaimed = meeting.isClaimed && peer.recorded !== NO_INCARNATION;
  const isMinority = isClaimed && theirs.generation > ours.generation;
  if (isMinority && !ours.isBlank && !theirs.isBlank && !isChosen(own, peer)) return Rival;
  if (descendsFrom(own, peer)) {
    const isNew = ours.isManual && own.cluster === NO_INCARNATION && stage === 'beginning';
    const isAboutToLead = !ours.hasMajority && (isAcrossRestore ? isNew : voters === 'one');
    return theirs.hasMajority && isAboutToLead ? Rival : Continue;
  }
  const isRefounded = ours.relation === Relation.Unknown && !theirs.isStopped;
  const isPeerWorking = theirs.hasMajority && !theirs.isBlank;
  if (ours.isBlank) {
    if (isPeerWorking && contact === 'calls-other') return Rival;
    const isOutvoted = theirs.hasMajority && !ours.hasMajority;
    return !theirs.isBlank || isRefounded || isOutvoted ? Rejoin : Continue;
  }
  if (voters === 'one') return isPeerWorking || isRefounded ? Rival : Continue;
  return isPeerWorking && meeting.isOutnumbered ? Rival : Continue;
}

function isChosen(own, peer) {
  const last = own.evidence.ancestors.at(-1);
  if (own.ids.bornId === 0n) return last !== undefined;
  if (own.ids.clusterId !== peer.ids.clusterId) return own.tenure.origin !== 'auto-restored';
  return (
    last !== undefined && !peer.evidence.ancestors.some((each) => each.history === last.history)
  );
}
