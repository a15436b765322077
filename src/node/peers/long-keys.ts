/** Detects writes with keys that are too long for a cluster below LONG_KEYS_VERSION. */

import {
  AuthAction,
  type KeySpan,
  OLD_KEY_BYTES_MAX,
  OpKind,
  type TxnRequest,
} from '../../../include/kvstore.ts';
import { type Command, FrameType, type InternalCommand } from '../../../include/rpc.ts';

/** Bounds of a range may be one byte longer than any key. */
const OLD_BOUND_BYTES_MAX = OLD_KEY_BYTES_MAX + 1;

/** Returns whether any key or range bound of a write is longer than older members accept. */
export function hasLongKey(write: Command | InternalCommand): boolean {
  switch (write.type) {
    case FrameType.Put:
      return write.body.key.length > OLD_KEY_BYTES_MAX;
    case FrameType.DeleteRange:
      return isLongSpan(write.body);
    case FrameType.Txn:
      return isLongTxn(write.body);
    case FrameType.Auth:
      return (
        write.body.action === AuthAction.RoleGrantPermission && isLongSpan(write.body.permission)
      );
    default:
      return false;
  }
}

function isLongSpan({ key, rangeEnd }: KeySpan): boolean {
  return Math.max(key.length, rangeEnd.length) > OLD_BOUND_BYTES_MAX;
}

function isLongTxn({ compares, success, failure }: TxnRequest): boolean {
  if (compares.some(isLongSpan)) return true;
  return [success, failure].some((ops) =>
    ops.some((op) => {
      if (op.kind === OpKind.Txn) return isLongTxn(op.request);
      if (op.kind === OpKind.Put) return op.request.key.length > OLD_KEY_BYTES_MAX;
      return isLongSpan(op.request);
    }),
  );
}
