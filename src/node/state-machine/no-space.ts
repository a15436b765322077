/**
 * Decides which writes a full store rejects: those that would grow it (in etcd: puts, transactions
 * with a put, and lease grants). The check runs at apply time, so every member decides alike.
 */

import {
  AlarmKind,
  OpKind,
  type Store,
  type TxnRequest,
  V2Method,
  type V2WriteRequest,
} from '../../../include/kvstore.ts';
import { type Command, FrameType } from '../../../include/rpc.ts';

/** Returns whether any member has a NOSPACE alarm. */
export function hasNoSpaceAlarm(store: Pick<Store, 'alarms'>): boolean {
  return store.alarms().some(({ kind }) => kind === AlarmKind.NoSpace);
}

/** Returns whether a write would grow the store. */
export function growsStore(command: Command): boolean {
  switch (command.type) {
    case FrameType.Put:
    case FrameType.LeaseGrant:
      return true;
    case FrameType.Txn:
      return hasPut(command.body);
    case FrameType.V2Write:
      return growsV2Store(command.body);
    case FrameType.DeleteRange:
    case FrameType.Compact:
    case FrameType.LeaseRevoke:
    case FrameType.SessionOpen:
    case FrameType.SessionEnd:
    case FrameType.AlarmSet:
    case FrameType.Downgrade:
    case FrameType.Auth:
    case FrameType.QuotaChange:
      return false;
  }
}

/** Returns whether either branch contains a put, including nested transactions. */
function hasPut({ success, failure }: TxnRequest): boolean {
  return [...success, ...failure].some(
    (op) => op.kind === OpKind.Put || (op.kind === OpKind.Txn && hasPut(op.request)),
  );
}

/** Returns whether a v2 write grows the store. Refreshing the TTL of an existing node does not. */
function growsV2Store({ method, isRefresh, prevExist }: V2WriteRequest): boolean {
  const isTtlRefresh = method === V2Method.Put && isRefresh && prevExist !== false;
  return method !== V2Method.Delete && !isTtlRefresh;
}
