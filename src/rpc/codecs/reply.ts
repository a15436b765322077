/**
 * The encoder and decoder for all replies. Every reply is a REPLY frame, and the client uses the
 * frame's id to look up the request's type. Byte tables: docs/internals/protocol.md#replies.
 *
 * Decoded keys and values are views of the frame; copy them to keep them for long.
 */

import {
  type DeleteRangeReply,
  FrameType,
  type PutReply,
  type RangeReply,
  type Reply,
  type ReplyHeader,
  type TxnReply,
} from '../../../include/rpc.ts';
import { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { putAlarms, readAlarmsReply } from './alarm.ts';
import { putAuthQueryResult, readAuthQueryReply } from './auth.ts';
import { putDefragmentReply, readDefragmentReply } from './defragment.ts';
import { putHashKvReply, readHashKvReply } from './hash.ts';
import {
  putDeleteRangeResult,
  putPutResult,
  putRangeHead,
  putRangeResult,
  readDeleteRangeResult,
  readPutResult,
  readRangeResult,
} from './key-value.ts';
import {
  putKeepAliveReply,
  putLeaseGrantReply,
  putLeaseListReply,
  putTimeToLiveReply,
  readKeepAliveReply,
  readLeaseGrantReply,
  readLeaseListReply,
  readTimeToLiveReply,
} from './lease.ts';
import { putLogTail, readLogTailReply } from './log-tail.ts';
import { putLoginResult, readLoginReply } from './login.ts';
import {
  putMemberChangeReply,
  putMemberListReply,
  readMemberChangeReply,
  readMemberListReply,
} from './member.ts';
import { putMetricsReply, readMetricsReply } from './metrics.ts';
import { putObservation, readObservation } from './observation.ts';
import {
  putSessionEndReply,
  putSessionListReply,
  putSessionOpenReply,
  readSessionEndReply,
  readSessionListReply,
  readSessionOpenReply,
} from './session.ts';
import { putTotals, readSnapshotSaveReply } from './snapshot.ts';
import { putStanding, readStanding } from './standing.ts';
import { putStatus, readStatus } from './status.ts';
import { putTimesReply, readTimesReply } from './times.ts';
import { putTxnResult, readTxnResult } from './txn.ts';
import { putV2Response, readV2Reply } from './v2.ts';
import { putDowngradeReply, readDowngradeReply } from './version.ts';

const body = new BodyReader();

/** Writes any reply. @throws KvorumError ReplyTooLarge: nothing was written */
export function writeReply(writer: FrameWriter, id: number, reply: Reply): void {
  writer.begin(FrameType.Reply, id);
  if (reply.type === FrameType.Status) {
    putStatus(writer, reply.body);
  } else {
    putHeader(writer, reply.body);
    putBody(writer, reply);
  }
  writer.end();
}

/** Begins the reply to a range. The caller writes the pairs and ends the frame. */
export function beginRangeReply(writer: FrameWriter, id: number, reply: RangeReply): void {
  writer.begin(FrameType.Reply, id);
  putHeader(writer, reply);
  putRangeHead(writer, reply);
}

/**
 * Reads the reply to a request.
 *
 * @param type the request's type; for a write in a session (ONCE), the inner write's type
 * @throws KvorumError FrameMalformed
 */
export function decodeReply<T extends Reply['type']>(
  type: T,
  buffer: Buffer,
  start: number,
  end: number,
): Extract<Reply, { type: T }> {
  body.open(buffer, start, end);
  const reply = readReply(type);
  body.close();
  return reply as Extract<Reply, { type: T }>;
}

function putHeader(writer: FrameWriter, header: ReplyHeader): void {
  writer.id64(header.clusterId);
  writer.node(header.nodeId);
  writer.u64(header.revision);
  writer.u64(header.term);
}

function readHeader(): ReplyHeader {
  const clusterId = body.id64('cluster id');
  const nodeId = body.node('node id');
  const revision = body.u64('revision');
  const term = body.u64('term');
  return { clusterId, nodeId, revision, term };
}

type ReplyWithHeader = Exclude<Reply, { type: typeof FrameType.Status }>;

function putBody(writer: FrameWriter, reply: ReplyWithHeader): void {
  switch (reply.type) {
    case FrameType.Put:
      return putPutResult(writer, reply.body);
    case FrameType.Range:
      return putRangeResult(writer, reply.body);
    case FrameType.DeleteRange:
      return putDeleteRangeResult(writer, reply.body);
    case FrameType.Txn:
      return putTxnResult(writer, reply.body);
    case FrameType.LeaseGrant:
      return putLeaseGrantReply(writer, reply.body);
    case FrameType.LeaseKeepAlive:
      return putKeepAliveReply(writer, reply.body);
    case FrameType.LeaseTimeToLive:
      return putTimeToLiveReply(writer, reply.body);
    case FrameType.LeaseList:
      return putLeaseListReply(writer, reply.body);
    case FrameType.SessionOpen:
      return putSessionOpenReply(writer, reply.body);
    case FrameType.SessionEnd:
      return putSessionEndReply(writer, reply.body);
    case FrameType.SessionList:
      return putSessionListReply(writer, reply.body);
    case FrameType.SnapshotSave:
      return putTotals(writer, reply.body);
    case FrameType.MemberList:
      return putMemberListReply(writer, reply.body);
    case FrameType.MemberChange:
      return putMemberChangeReply(writer, reply.body);
    case FrameType.AlarmList:
    case FrameType.AlarmSet:
      return putAlarms(writer, reply.body);
    case FrameType.Downgrade:
      return putDowngradeReply(writer, reply.body);
    case FrameType.Metrics:
      return putMetricsReply(writer, reply.body);
    case FrameType.Observe:
      return putObservation(writer, reply.body);
    case FrameType.Times:
      return putTimesReply(writer, reply.body);
    case FrameType.Standing:
      return putStanding(writer, reply.body);
    case FrameType.LogTail:
      return putLogTail(writer, reply.body);
    case FrameType.Defragment:
      return putDefragmentReply(writer, reply.body);
    case FrameType.HashKv:
      return putHashKvReply(writer, reply.body);
    case FrameType.AuthAsk:
      return putAuthQueryResult(writer, reply.body);
    case FrameType.Login:
      return putLoginResult(writer, reply.body);
    case FrameType.V2Write:
    case FrameType.V2Read:
    case FrameType.V2Wait:
      return putV2Response(writer, reply.body);
    case FrameType.Auth:
    case FrameType.Compact:
    case FrameType.MoveLeader:
    case FrameType.LogLevel:
    case FrameType.LeaseRevoke:
    case FrameType.WatchCreate:
    case FrameType.WatchCancel:
    case FrameType.WatchProgress:
      return;
  }
}

function readReply(type: Reply['type']): Reply {
  switch (type) {
    case FrameType.Put:
      return { type, body: readPutReply() };
    case FrameType.Range:
      return { type, body: readRangeReply() };
    case FrameType.DeleteRange:
      return { type, body: readDeleteRangeReply() };
    case FrameType.Txn:
      return { type, body: readTxnReply() };
    case FrameType.Status:
      return { type, body: readStatus(body) };
    case FrameType.LeaseGrant:
      return { type, body: readLeaseGrantReply(body, readHeader()) };
    case FrameType.LeaseKeepAlive:
      return { type, body: readKeepAliveReply(body, readHeader()) };
    case FrameType.LeaseTimeToLive:
      return { type, body: readTimeToLiveReply(body, readHeader()) };
    case FrameType.LeaseList:
      return { type, body: readLeaseListReply(body, readHeader()) };
    case FrameType.SessionOpen:
      return { type, body: readSessionOpenReply(body, readHeader()) };
    case FrameType.SessionEnd:
      return { type, body: readSessionEndReply(body, readHeader()) };
    case FrameType.SessionList:
      return { type, body: readSessionListReply(body, readHeader()) };
    case FrameType.SnapshotSave:
      return { type, body: readSnapshotSaveReply(body, readHeader()) };
    case FrameType.MemberList:
      return { type, body: readMemberListReply(body, readHeader()) };
    case FrameType.MemberChange:
      return { type, body: readMemberChangeReply(body, readHeader()) };
    case FrameType.AlarmList:
    case FrameType.AlarmSet:
      return { type, body: readAlarmsReply(body, readHeader()) };
    case FrameType.Downgrade:
      return { type, body: readDowngradeReply(body, readHeader()) };
    case FrameType.Metrics:
      return { type, body: readMetricsReply(body, readHeader()) };
    case FrameType.Observe:
      return { type, body: readObservation(body, readHeader()) };
    case FrameType.Times:
      return { type, body: readTimesReply(body, readHeader()) };
    case FrameType.Standing:
      return { type, body: readStanding(body, readHeader()) };
    case FrameType.LogTail:
      return { type, body: readLogTailReply(body, readHeader()) };
    case FrameType.Defragment:
      return { type, body: readDefragmentReply(body, readHeader()) };
    case FrameType.HashKv:
      return { type, body: readHashKvReply(body, readHeader()) };
    case FrameType.AuthAsk:
      return { type, body: readAuthQueryReply(body, readHeader()) };
    case FrameType.Login:
      return { type, body: readLoginReply(body, readHeader()) };
    case FrameType.V2Write:
    case FrameType.V2Read:
    case FrameType.V2Wait:
      return { type, body: readV2Reply(body, readHeader()) };
    case FrameType.Auth:
    case FrameType.Compact:
    case FrameType.MoveLeader:
    case FrameType.LogLevel:
    case FrameType.LeaseRevoke:
    case FrameType.WatchCreate:
    case FrameType.WatchCancel:
    case FrameType.WatchProgress:
      return { type, body: readHeader() };
  }
}

// Frequent replies are built field by field, because an object spread costs ten times as much.

function readPutReply(): PutReply {
  const { clusterId, nodeId, revision, term } = readHeader();
  const { prevKv } = readPutResult(body, revision);
  return { clusterId, nodeId, revision, term, prevKv };
}

function readRangeReply(): RangeReply {
  const { clusterId, nodeId, revision, term } = readHeader();
  const { kvs, more, count, messages } = readRangeResult(body, revision);
  const reply = { clusterId, nodeId, revision, term, kvs, more, count };
  return messages === undefined ? reply : { ...reply, messages };
}

function readDeleteRangeReply(): DeleteRangeReply {
  const { clusterId, nodeId, revision, term } = readHeader();
  const { deleted, prevKvs } = readDeleteRangeResult(body, revision);
  return { clusterId, nodeId, revision, term, deleted, prevKvs };
}

function readTxnReply(): TxnReply {
  const { clusterId, nodeId, revision, term } = readHeader();
  const { succeeded, results } = readTxnResult(body, revision);
  return { clusterId, nodeId, revision, term, succeeded, results };
}
