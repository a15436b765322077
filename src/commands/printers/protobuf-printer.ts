/**
 * `-w protobuf`: prints key-value responses as etcd's binary protobuf messages. This module is
 * loaded only for that format.
 *
 * Source: etcdctl's protobuf format.
 */

import type { ReplyHeader } from '../../../include/rpc.ts';
import { encodeBorrowed } from '../../etcd/protobuf/encode.ts';
import type { MessageType } from '../../etcd/protobuf/schema.ts';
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
import { withDefaultPrinter } from './default-printer.ts';
import type { Printer } from './printer.ts';

/** Creates the protobuf printer. */
export function createProtobufPrinter(write: (bytes: Buffer) => void): Printer {
  const print = <T>(type: MessageType<T>, message: T): void => {
    write(Buffer.from(encodeBorrowed(type, message)));
  };
  return withDefaultPrinter({
    put: (reply) => print(PutResponse, putResponse(headerOf(reply), reply)),
    range: (reply) => print(RangeResponse, rangeResponse(headerOf(reply), reply)),
    delete: (reply) => print(DeleteRangeResponse, deleteResponse(headerOf(reply), reply)),
    txn: (reply) => print(TxnResponse, txnResponse(headerOf(reply), reply)),
  });
}

function headerOf({ clusterId, nodeId, revision, term }: ReplyHeader): ResponseHeader {
  const member_id = memberIdOf(clusterId, nodeId);
  return { cluster_id: clusterId, member_id, revision, raft_term: term };
}
