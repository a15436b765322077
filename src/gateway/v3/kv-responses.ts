/** Converts native replies to etcd KV responses. */

import {
  type DeleteRangeResult,
  type KeyValue as NodeKeyValue,
  OpKind,
  type PutResult,
  type RangeResult,
  type TxnOpResult,
  type TxnResult,
} from '../../../include/kvstore.ts';
import type { RangeReply } from '../../../include/rpc.ts';
import type { Extent } from '../../client/requests/range-cursor.ts';
import { decode } from '../../etcd/protobuf/decode.ts';
import { WireReader } from '../../etcd/protobuf/wire.ts';
import type { ResponseHeader } from '../../etcd/schema/header.ts';
import type {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  ResponseOp,
  TxnResponse,
} from '../../etcd/schema/kv.ts';
import { KeyValue } from '../../etcd/schema/mvccpb.ts';

/** Converts a key-value pair. */
export function pairOf(kv: NodeKeyValue): KeyValue {
  return {
    key: kv.key,
    create_revision: kv.createRevision,
    mod_revision: kv.modRevision,
    version: kv.version,
    value: kv.value,
    lease: kv.lease,
  };
}

/** Builds a Range response. */
export function rangeResponse(
  header: ResponseHeader | undefined,
  { kvs, more, count }: Omit<RangeResult, 'revision'>,
): RangeResponse {
  return { header, kvs: kvs.map(pairOf), more, count };
}

/** Measures a page. Of pairs that the node encoded as protobuf, it decodes only the last. */
export function extentOf({ kvs, messages }: RangeReply): Extent {
  if (messages === undefined || messages.length === 0) {
    return { pairCount: kvs.length, lastKey: kvs.at(-1)?.key };
  }
  const reader = new WireReader(messages);
  let pairCount = 0;
  while (reader.nextField(messages.length)) pairCount += 1;
  return { pairCount, lastKey: decode(KeyValue, messages, reader.valueStart, messages.length).key };
}

/** Builds a Put response. */
export function putResponse(
  header: ResponseHeader | undefined,
  { prevKv }: Omit<PutResult, 'revision'>,
): PutResponse {
  return { header, prev_kv: prevKv === undefined ? undefined : pairOf(prevKv) };
}

/** Builds a DeleteRange response. */
export function deleteResponse(
  header: ResponseHeader | undefined,
  { deleted, prevKvs }: Omit<DeleteRangeResult, 'revision'>,
): DeleteRangeResponse {
  return { header, deleted, prev_kvs: prevKvs.map(pairOf) };
}

/** Builds a Txn response. */
export function txnResponse(
  header: ResponseHeader | undefined,
  { succeeded, results }: Omit<TxnResult, 'revision'>,
): TxnResponse {
  return { header, succeeded, responses: results.map(operationResponse) };
}

/** Builds an operation's response. Its header has only a revision, which is 0 for a nested Txn. */
function operationResponse(op: TxnOpResult): ResponseOp {
  const response: ResponseOp = {
    response_range: undefined,
    response_put: undefined,
    response_delete_range: undefined,
    response_txn: undefined,
  };
  const header = headerOf(op.kind === OpKind.Txn ? 0 : op.result.revision);
  if (op.kind === OpKind.Put) response.response_put = putResponse(header, op.result);
  else if (op.kind === OpKind.Range) response.response_range = rangeResponse(header, op.result);
  else if (op.kind === OpKind.DeleteRange) {
    response.response_delete_range = deleteResponse(header, op.result);
  } else response.response_txn = txnResponse(header, op.result);
  return response;
}

function headerOf(revision: number): ResponseHeader {
  return { cluster_id: 0n, member_id: 0n, revision, raft_term: 0 };
}
