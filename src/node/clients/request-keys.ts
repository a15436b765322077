/** Finds the keys that a request is accounted under. A v2 path counts as a key. */

import { REPORTED_KEY_BYTES_MAX } from '../../../include/clients.ts';
import { type KeySpan, NO_RANGE_END, OpKind, type TxnRequest } from '../../../include/kvstore.ts';
import { FrameType, type InternalCommand, type OwnRequest } from '../../../include/rpc.ts';

type Visit = (key: Buffer, rangeEnd: Buffer) => boolean;

/** The range of a request that names no key. */
export const NO_KEYS: KeySpan = { key: NO_RANGE_END, rangeEnd: NO_RANGE_END };

/** Returns whether `visit` is true for one of the ranges that a request names. */
export function someRange(request: OwnRequest | InternalCommand, visit: Visit): boolean {
  switch (request.type) {
    case FrameType.Put:
      return visit(request.body.key, NO_RANGE_END);
    case FrameType.Range:
    case FrameType.DeleteRange:
    case FrameType.WatchCreate:
      return visit(request.body.key, request.body.rangeEnd);
    case FrameType.Txn:
      return someInTxn(request.body, visit);
    case FrameType.V2Read:
    case FrameType.V2Write:
    case FrameType.V2Wait:
      return visit(Buffer.from(request.body.path), NO_RANGE_END);
    default:
      return false;
  }
}

function someInTxn({ compares, success, failure }: TxnRequest, visit: Visit): boolean {
  for (const ops of [success, failure]) {
    for (const { kind, request } of ops) {
      if (kind === OpKind.Txn) {
        if (someInTxn(request, visit)) return true;
      } else if (visit(request.key, kind === OpKind.Put ? NO_RANGE_END : request.rangeEnd)) {
        return true;
      }
    }
  }
  return compares.some(({ key, rangeEnd }) => visit(key, rangeEnd));
}

/** Returns a view of a request's first range, or NO_KEYS. */
export function firstRange(request: OwnRequest | InternalCommand): KeySpan {
  let first = NO_KEYS;
  someRange(request, (key, rangeEnd) => {
    first = { key, rangeEnd };
    return true;
  });
  return first;
}

/** Copies as much of a range as a report shows. */
export function reportedRange({ key, rangeEnd }: KeySpan): KeySpan {
  const copy = (bytes: Buffer): Buffer => Buffer.from(bytes.subarray(0, REPORTED_KEY_BYTES_MAX));
  return { key: copy(key), rangeEnd: copy(rangeEnd) };
}
