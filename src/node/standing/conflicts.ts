/**
 * The texts that explain a conflict to operators, clients and peers. A conflict is a contradiction
 * between a member's data and a peer's, which stops the member until an operator acts (ConflictKind
 * in include/standing.ts). docs/concepts/glossary.md defines history, force and successor.
 */

import {
  type Conflict,
  ConflictKind,
  type Introduction,
  type NodeId,
} from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';

/** What an operator should do about any conflict. */
export const CONFLICT_REMEDY =
  'keep every data directory, and run kvorum diagnose with all members to find the safest step';

/** Returns why a member with this conflict has stopped. */
export function describeConflict({ kind, peer }: Pick<Conflict, 'kind' | 'peer'>): string {
  switch (kind) {
    case ConflictKind.Rival:
      return `node ${peer} showed that another cluster also lists this member`;
    case ConflictKind.Superseded:
      return `node ${peer} was forced or restored into a new cluster without this member`;
    case ConflictKind.RolledBack:
      return `node ${peer} has committed entries that this rolled-back data directory lacks`;
    case ConflictKind.Diverged:
      return `the leader, node ${peer}, lacks entries that this member has committed`;
  }
}

/**
 * Returns a clause to append to the text for Superseded. It names the entries that this member has
 * committed after the point from which the successor began, and is empty if there are none.
 */
export function describeSuccession(own: Introduction, successor: Introduction): string {
  const { commitIndex } = own.evidence;
  // `own.cluster` is this member's history number. The fork is where the successor left it.
  const fork = successor.evidence.ancestors.findLast(({ history }) => history === own.cluster);
  if (fork === undefined || commitIndex <= fork.index) return '';
  return `, and lacks the entries ${fork.index + 1} to ${commitIndex} that are committed here`;
}

/** Returns the error with which members of two histories refuse each other. Both may run on. */
export function foreignError(peer: NodeId, self: NodeId): KvorumError {
  const reason = `nodes ${peer} and ${self} belong to different clusters with the same member list`;
  return new KvorumError(ErrorCode.ClusterMismatch, `${reason}: ${CONFLICT_REMEDY}`);
}

/** Returns the error that ends the connections of a member with a conflict. */
export function stoppedError(id: NodeId): KvorumError {
  const reason = `node ${id} has stopped because of a conflict`;
  return new KvorumError(ErrorCode.ClusterMismatch, `${reason}: ${CONFLICT_REMEDY}`);
}

/** Returns the text of an error for a client, with the conflict if that is what caused it. */
export function describeRejection(code: ErrorCode, conflict: Conflict | undefined): string {
  const { message } = new KvorumError(code);
  if (code !== ErrorCode.CorruptCluster || conflict === undefined) return message;
  return `${message}: this member has stopped, because ${describeConflict(conflict)}`;
}
