/**
 * Decides which commands must wait for a deletion in progress (include/deletion.ts): those that
 * would write its keys. Reads and compares need not wait, because they already see the keys as
 * deleted. While a v2 directory is being removed, all v2 entries wait. A put also waits if the
 * keys being deleted decide whether it fits a quota.
 */

import {
  DELETIONS_MAX,
  type Deletions,
  NO_RANGE_END,
  OpKind,
  type PutRequest,
  type TxnOp,
  type TxnRequest,
} from '../../../include/kvstore.ts';
import { type Command, FrameType, type LoggedCommand } from '../../../include/rpc.ts';
import type { Store } from '../../kvstore/store.ts';

/** Returns whether a command must wait, which also blocks all later entries. */
export function isBlockedByDeletion(store: Store, logged: LoggedCommand): boolean {
  const { deletions } = store;
  if (deletions.count() === 0) return false;
  switch (logged.type) {
    case FrameType.As:
      return isBlockedByDeletion(store, logged.command);
    case FrameType.Once:
      return (
        !deletions.hasCachedResponse(logged.sessionHeader) && isWriteBlocked(store, logged.command)
      );
    case FrameType.Expire:
      return (
        deletions.count() >= DELETIONS_MAX ||
        logged.body.leases.some(({ id }) => deletions.touchesLease(id))
      );
    case FrameType.LeaseCheckpoint:
    case FrameType.ClusterVersion:
    case FrameType.HashCheck:
    case FrameType.QuotaActivate:
      return false;
    case FrameType.V2Expire:
      return store.v2.isRemoving();
    default:
      return isWriteBlocked(store, logged);
  }
}

function isWriteBlocked({ deletions, quotas, v2 }: Store, command: Command): boolean {
  const isAtLimit = deletions.count() >= DELETIONS_MAX;
  switch (command.type) {
    case FrameType.Put:
      return (
        deletions.touches({ key: command.body.key, rangeEnd: NO_RANGE_END }) ||
        quotas.awaitsDeletion([command.body])
      );
    case FrameType.DeleteRange:
      return isAtLimit || deletions.touches(command.body);
    case FrameType.Txn:
      return isTxnBlocked(deletions, command.body) || quotas.awaitsDeletion(putsOf(command.body));
    case FrameType.LeaseGrant:
      return deletions.touchesLease(command.body.id);
    case FrameType.LeaseRevoke:
      return isAtLimit || deletions.touchesLease(command.body.id);
    case FrameType.Downgrade:
      // The result depends on which keys exist, and deletion progress differs between members.
      return true;
    case FrameType.Compact:
    case FrameType.SessionOpen:
    case FrameType.SessionEnd:
    case FrameType.AlarmSet:
    case FrameType.Auth:
    case FrameType.QuotaChange:
      return false;
    case FrameType.V2Write:
      return v2.isRemoving();
  }
}

/** Returns whether an operation in either branch must wait. */
function isTxnBlocked(deletions: Deletions, { success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some((op) => isOpBlocked(deletions, op));
}

function isOpBlocked(deletions: Deletions, op: TxnOp): boolean {
  switch (op.kind) {
    case OpKind.Range:
      return false;
    case OpKind.Put:
      return deletions.touches({ key: op.request.key, rangeEnd: NO_RANGE_END });
    case OpKind.DeleteRange:
      if (op.request.rangeEnd.length > 0 && deletions.count() >= DELETIONS_MAX) return true;
      return deletions.touches(op.request);
    case OpKind.Txn:
      return isTxnBlocked(deletions, op.request);
  }
}

/** Returns the puts of both branches, including nested ones. */
function putsOf({ success, failure }: TxnRequest): PutRequest[] {
  return [...success, ...failure].flatMap((op) => {
    if (op.kind === OpKind.Txn) return putsOf(op.request);
    return op.kind === OpKind.Put ? [op.request] : [];
  });
}
