/** Joins the common reply header to the fields that follow it. */

import type {
  DeleteRangeReply,
  PutReply,
  RangeReply,
  ReplyHeader,
  TxnReply,
  V2Reply,
} from '../../../include/rpc.ts';
import type { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { type Codec, type Field, join } from './fields.ts';
import {
  putDeleteRangeResult,
  putPutResult,
  putRangeResult,
  readDeleteRangeResult,
  readPutResult,
  readRangeResult,
} from './key-value.ts';
import { putTxnResult, readTxnResult } from './txn.ts';
import { putV2Response, readV2Response } from './v2.ts';

/** Encodes the header of a reply. */
export function putHeader(writer: FrameWriter, header: ReplyHeader): void {
  writer.id64(header.clusterId);
  writer.node(header.nodeId);
  writer.u64(header.revision);
  writer.u64(header.term);
}

function readHeader(body: BodyReader): ReplyHeader {
  const clusterId = body.id64('cluster id');
  const nodeId = body.node('node id');
  const revision = body.u64('revision');
  const term = body.u64('term');
  return { clusterId, nodeId, revision, term };
}

/** The header alone. It has no rows, because the protocol page describes it only once. */
export const HEADER: Field<ReplyHeader> = {
  put: putHeader,
  read: readHeader,
  bytesMin: 28,
  rows: [],
};

/** A reply that has the header, and then these fields. */
export function withHeader<Value extends object>(fields: Field<Value>): Codec<ReplyHeader & Value> {
  return join(HEADER, fields);
}

// Frequent replies are built field by field, because an object spread costs ten times as much.

export const PUT_REPLY: Codec<PutReply> = {
  put: (writer, reply) => {
    putHeader(writer, reply);
    putPutResult(writer, reply);
  },
  read: (body) => {
    const { clusterId, nodeId, revision, term } = readHeader(body);
    const { prevKv } = readPutResult(body, revision);
    return { clusterId, nodeId, revision, term, prevKv };
  },
};

export const RANGE_REPLY: Codec<RangeReply> = {
  put: (writer, reply) => {
    putHeader(writer, reply);
    putRangeResult(writer, reply);
  },
  read: (body) => {
    const { clusterId, nodeId, revision, term } = readHeader(body);
    const { kvs, more, count, messages, filterChecksum } = readRangeResult(body, revision);
    const reply = { clusterId, nodeId, revision, term, kvs, more, count };
    const filtered = filterChecksum === undefined ? reply : { ...reply, filterChecksum };
    return messages === undefined ? filtered : { ...filtered, messages };
  },
};

export const DELETE_RANGE_REPLY: Codec<DeleteRangeReply> = {
  put: (writer, reply) => {
    putHeader(writer, reply);
    putDeleteRangeResult(writer, reply);
  },
  read: (body) => {
    const { clusterId, nodeId, revision, term } = readHeader(body);
    const { deleted, prevKvs } = readDeleteRangeResult(body, revision);
    return { clusterId, nodeId, revision, term, deleted, prevKvs };
  },
};

export const TXN_REPLY: Codec<TxnReply> = {
  put: (writer, reply) => {
    putHeader(writer, reply);
    putTxnResult(writer, reply);
  },
  read: (body) => {
    const { clusterId, nodeId, revision, term } = readHeader(body);
    const { succeeded, results } = readTxnResult(body, revision);
    return { clusterId, nodeId, revision, term, succeeded, results };
  },
};

export const V2_REPLY: Codec<V2Reply> = {
  put: (writer, reply) => {
    putHeader(writer, reply);
    putV2Response(writer, reply);
  },
  read: (body) => {
    const { clusterId, nodeId, revision, term } = readHeader(body);
    const { index, logIndex, refusal, events } = readV2Response(body);
    return { clusterId, nodeId, revision, term, index, logIndex, refusal, events };
  },
};
