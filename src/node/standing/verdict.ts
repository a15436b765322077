/**
 * Decides which of two histories with one cluster id gives way (docs/internals/recovery.md). Each
 * side judges only itself, from the same two introductions. Pure.
 */

import { ConflictKind, type Evidence, type Incarnation, Relation } from '../../../include/node.ts';

/** One side of a meeting: its history, and the evidence that it shows to the other. */
export type Side = { readonly cluster: Incarnation; readonly evidence: Evidence };

/** What a member does about a peer of another history. It refuses the connection in every case. */
export const Verdict = {
  Continue: 'continue',
  /** It has nothing to lose, so it sets its data aside and rejoins. */
  Rejoin: 'rejoin',
  Rival: ConflictKind.Rival,
  Superseded: ConflictKind.Superseded,
} as const;
/** One of the values of Verdict. */
export type Verdict = (typeof Verdict)[keyof typeof Verdict];

/** Returns whether one side's history was forced from the other's. */
export function descendsFrom({ cluster: own, evidence }: Side, { cluster }: Side): boolean {
  return own !== cluster && evidence.ancestors.some(({ history }) => history === cluster);
}

/** Returns what the side `own` must do about a peer of another history. */
export function judgeRival(own: Side, peer: Side): Verdict {
  const { hasMajority, isBlank, isStopped, relation } = peer.evidence;
  if (descendsFrom(peer, own)) return hasMajority ? Verdict.Superseded : Verdict.Continue;
  if (relation === Relation.Unknown || own.evidence.isStopped) return Verdict.Continue;
  // The operator forced this history because the other one had lost its majority.
  if (descendsFrom(own, peer)) return hasMajority ? Verdict.Rival : Verdict.Continue;

  // The cluster had more members than this history has ever known, so it was founded too late.
  const isRefounded = own.evidence.relation === Relation.Unknown && !isStopped;
  if (own.evidence.isBlank) {
    const isOutvoted = hasMajority && !own.evidence.hasMajority;
    return isRefounded || isOutvoted || !isBlank ? Verdict.Rejoin : Verdict.Continue;
  }
  return isRefounded || (hasMajority && !isBlank) ? Verdict.Rival : Verdict.Continue;
}
