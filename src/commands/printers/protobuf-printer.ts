/**
 * `-w protobuf`: prints key-value responses as etcd's binary protobuf messages. This module is
 * loaded only for that format.
 *
 * Source: etcdctl's protobuf format.
 */

import type { ReplyHeader } from '../../../include/rpc.ts';
import { encodeBorrowed } from '../../etcd/protobuf/encode.ts';
import type { ResponseHeader } from '../../etcd/schema/header.ts';
import {
  DeleteRangeResponse,
  PutResponse,
  RangeResponse,
  TxnResponse,
} from '../../etcd/schema/kv.ts';
import { memberIdOf } from '../../gateway/calls/member-id.ts';
import {
  deleteResponse,
  putResponse,
  rangeResponse,
  txnResponse,
} from '../../gateway/v3/kv-responses.ts';
import { type Forms, type Printer, printerOf } from './printer.ts';

const PROTOBUF: Partial<Forms<Buffer>> = {
  put: (reply) => encodeBorrowed(PutResponse, putResponse(headerOf(reply), reply)),
  range: (reply) => encodeBorrowed(RangeResponse, rangeResponse(headerOf(reply), reply)),
  delete: (reply) => encodeBorrowed(DeleteRangeResponse, deleteResponse(headerOf(reply), reply)),
  txn: (reply) => encodeBorrowed(TxnResponse, txnResponse(headerOf(reply), reply)),
};

/** Creates the protobuf printer. */
export function createProtobufPrinter(write: (bytes: Buffer) => void): Printer {
  return printerOf(PROTOBUF, (bytes) => write(Buffer.from(bytes)));
}

function headerOf({ clusterId, nodeId, revision, term }: ReplyHeader): ResponseHeader {
  const member_id = memberIdOf(clusterId, nodeId);
  return { cluster_id: clusterId, member_id, revision, raft_term: term };
}
