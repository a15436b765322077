/**
 * A generator, encoder and decoder for every frame type. The round-trip tests, the truncation tests
 * and the fuzzer iterate over this table. A missing frame type fails a test.
 */

import type { AlarmAction, DowngradeAction } from '../../../include/kvstore.ts';
import { LOG_LEVELS } from '../../../include/log.ts';
import {
  ANCESTORS_MAX,
  CoreMessageType,
  MessageType,
  ORIGINS,
  type Relation,
} from '../../../include/node.ts';
import {
  type ConnectionRole,
  ERRORS,
  FrameType,
  type InternalCommand,
  KvorumError,
  PROTOCOL_VERSION,
  type Request,
} from '../../../include/rpc.ts';
import type { Random } from '../../../src/base/random.ts';
import { packMessage, unpackMessage } from '../../../src/model/raft-message.ts';
import { generateIncarnation } from '../../../src/node/standing/own-incarnation.ts';
import { decodeClientNotice, writeClientNotice } from '../../../src/rpc/codecs/clients.ts';
import { decodeCommand, encodeCommand } from '../../../src/rpc/codecs/command.ts';
import {
  decodeCancel,
  decodeCommitted,
  decodeError,
  decodeFollowing,
  decodeForward,
  decodeHello,
  decodeProposed,
  decodeRedirect,
  decodeStamp,
  writeCancel,
  writeCommitted,
  writeError,
  writeFollowing,
  writeForward,
  writeHello,
  writePing,
  writePong,
  writeProposed,
  writeRedirect,
} from '../../../src/rpc/codecs/connection.ts';
import { decodeIntroduction, writeIntroduction } from '../../../src/rpc/codecs/introduction.ts';
import { decodeMessage, writeMessage } from '../../../src/rpc/codecs/raft.ts';
import { decodeReport, writeReport } from '../../../src/rpc/codecs/report.ts';
import { decodeRequest, writeRequest } from '../../../src/rpc/codecs/request.ts';
import {
  decodeSnapshotBegin,
  decodeSnapshotEnd,
  decodeSnapshotSizes,
  writeSnapshotBegin,
  writeSnapshotChunk,
  writeSnapshotEnd,
  writeSnapshotSizes,
} from '../../../src/rpc/codecs/snapshot.ts';
import {
  drawAsCommand,
  drawAsRequest,
  drawAuth,
  drawAuthQuery,
  drawLogin,
  drawTokenUses,
} from './codecs/generate-auth.ts';
import { drawClientControl, drawClientNotice, drawClients } from './codecs/generate-clients.ts';
import { drawCopy } from './codecs/generate-copy.ts';
import { drawQuotaChange, drawUsage } from './codecs/generate-quotas.ts';
import { drawAlarm, drawHash, drawTotals } from './codecs/generate-replies.ts';
import {
  drawCheckpoint,
  drawCompact,
  drawDeleteRange,
  drawExpire,
  drawGrant,
  drawOnce,
  drawPut,
  drawRange,
  drawStep,
  drawTxn,
  drawWatchCreate,
} from './codecs/generate-requests.ts';
import { drawV2Read, drawV2Time, drawV2Wait, drawV2Write } from './codecs/generate-v2.ts';
import { REPLY_SAMPLES } from './codecs/reply-samples.ts';
import { WATCH_SAMPLES } from './codecs/watch-samples.ts';
import {
  drawBytes,
  drawConfiguration,
  drawCounter,
  drawFlag,
  drawId64,
  drawLease,
  drawMany,
  drawMessage,
  drawNode,
  drawNodeOrNone,
  drawSigned,
} from './generate.ts';
import { type Sample, sample } from './sample.ts';

const drawIntroduction = (random: Random) => ({
  incarnation: generateIncarnation(random),
  cluster: generateIncarnation(random),
  recorded: generateIncarnation(random),
  isRejoining: random.below(2) === 0,
  isUpgraded: random.below(2) === 0,
});

const connectionFrames: Sample<unknown>[] = [
  sample({
    name: 'HELLO',
    type: FrameType.Hello,
    draw: (random) => ({
      version: PROTOCOL_VERSION,
      role: random.below(3) as ConnectionRole,
      clusterId: drawId64(random),
      nodeId: drawNodeOrNone(random),
      targetId: drawNodeOrNone(random),
    }),
    write: (writer, _id, hello) => writeHello(writer, hello),
    decode: decodeHello,
  }),
  sample({
    name: 'ERROR',
    type: FrameType.Error,
    draw: (random) => {
      const codes = [...ERRORS.keys()];
      return new KvorumError(codes[random.below(codes.length)]!, `text ${random.below(9)}`);
    },
    write: (writer, id, error) => writeError(writer, id, error.code, error.message),
    decode: decodeError,
    isCutRefused: false,
  }),
  sample({
    name: 'REDIRECT',
    type: FrameType.Redirect,
    draw: (random) => ({
      leaderId: drawNode(random),
      address: `host-${random.below(9)}`,
      port: 1 + random.below(65_535),
    }),
    write: writeRedirect,
    decode: decodeRedirect,
  }),
  sample({
    name: 'CANCEL',
    type: FrameType.Cancel,
    draw: () => undefined,
    write: (writer, id) => writeCancel(writer, id),
    decode: decodeCancel,
  }),
  sample({
    name: 'FORWARD',
    type: FrameType.Forward,
    draw: (random) => random.below(2) === 1,
    write: (writer, _id, isOn) => writeForward(writer, isOn),
    decode: decodeForward,
  }),
  sample({
    name: 'COMMITTED',
    type: FrameType.Committed,
    draw: (random) => random.below(2 ** 32),
    write: (writer, _id, index) => writeCommitted(writer, index),
    decode: decodeCommitted,
  }),
  sample({
    name: 'PROPOSED',
    type: FrameType.Proposed,
    draw: (random) => ({ index: random.below(2 ** 32), term: random.below(2 ** 32) }),
    write: (writer, id, { index, term }) => writeProposed(writer, id, index, term),
    decode: decodeProposed,
  }),
  sample({
    name: 'FOLLOWING',
    type: FrameType.Following,
    draw: (random) => random.below(2 ** 32),
    write: (writer, _id, term) => writeFollowing(writer, term),
    decode: decodeFollowing,
  }),
  sample({
    name: 'CLIENT_NOTICE',
    type: FrameType.ClientNotice,
    draw: drawClientNotice,
    write: writeClientNotice,
    decode: decodeClientNotice,
  }),
  sample({
    name: 'INTRODUCE',
    type: FrameType.Introduce,
    draw: (random) => ({
      ...drawIntroduction(random),
      evidence: {
        commitIndex: random.below(2 ** 32),
        commitTerm: random.below(2 ** 32),
        generation: random.below(2 ** 32),
        relation: random.below(3) as Relation,
        hasMajority: random.below(2) === 0,
        isBlank: random.below(2) === 0,
        isStopped: random.below(2) === 0,
        isManual: random.below(2) === 0,
        ancestors: Array.from({ length: random.below(ANCESTORS_MAX + 1) }, () => ({
          history: generateIncarnation(random),
          index: random.below(2 ** 32),
        })),
      },
      ids: { clusterId: BigInt(random.below(2 ** 32)), bornId: BigInt(random.below(2 ** 32)) },
      ...(random.below(2) === 0 && {
        tenure: {
          origin: ORIGINS[random.below(ORIGINS.length)],
          workedMs: random.below(2 ** 32),
          ageMs: random.below(2 ** 32),
        },
      }),
    }),
    decode: decodeIntroduction,
    write: (writer, _id, introduction) => writeIntroduction(writer, introduction),
  }),
  sample({
    name: 'PING',
    type: FrameType.Ping,
    draw: drawCounter,
    write: (writer, _id, stamp) => writePing(writer, stamp),
    decode: decodeStamp,
  }),
  sample({
    name: 'PONG',
    type: FrameType.Pong,
    draw: drawCounter,
    write: writePong,
    decode: decodeStamp,
  }),
];

type RequestType = Request['type'];
type RequestOf<T extends RequestType> = Extract<Request, { type: T }>;
type BodyOf<T extends RequestType> = RequestOf<T> extends { body: infer B } ? B : undefined;

/** A request by its body; one without a body is undefined. */
function request<T extends RequestType>(
  name: string,
  type: T,
  draw: (random: Random) => BodyOf<T>,
  isCutRefused = true,
): Sample<unknown> {
  return sample<BodyOf<T>>({
    name,
    type,
    draw,
    write: (writer, id, body) => {
      const asked = body === undefined ? { type } : { type, body };
      writeRequest(writer, id, asked as unknown as Request);
    },
    decode: (buffer, start, end) => {
      const read = decodeRequest(type, buffer, start, end);
      return 'body' in read ? read.body : undefined;
    },
    isCutRefused,
  });
}

const nothing = (): undefined => undefined;
const drawLeaseId = (random: Random) => ({ id: drawLease(random) });

const requests: Sample<unknown>[] = [
  request('PUT', FrameType.Put, drawPut, false),
  request('RANGE', FrameType.Range, drawRange, false),
  request('DELETE_RANGE', FrameType.DeleteRange, drawDeleteRange, false),
  request('COMPACT', FrameType.Compact, drawCompact),
  request('TXN', FrameType.Txn, drawTxn),
  request('STATUS', FrameType.Status, nothing),
  request('MOVE_LEADER', FrameType.MoveLeader, (random) => ({ target: drawNode(random) })),
  request('LEASE_GRANT', FrameType.LeaseGrant, drawGrant),
  request('LEASE_REVOKE', FrameType.LeaseRevoke, drawLeaseId),
  request('LEASE_KEEP_ALIVE', FrameType.LeaseKeepAlive, drawLeaseId),
  request('LEASE_TIME_TO_LIVE', FrameType.LeaseTimeToLive, (random) => ({
    id: drawLease(random),
    keys: drawFlag(random),
  })),
  request('LEASE_LIST', FrameType.LeaseList, nothing),
  request('ALARM_LIST', FrameType.AlarmList, nothing),
  request(
    'ALARM_SET',
    FrameType.AlarmSet,
    (random) => ({
      action: (1 + random.below(2)) as AlarmAction,
      ...drawAlarm(random),
      ...(random.below(2) === 0 && { isAutomatic: true }),
    }),
    false,
  ),
  request('QUOTA_CHANGE', FrameType.QuotaChange, drawQuotaChange),
  request('QUOTA_LIST', FrameType.QuotaList, nothing),
  request('USAGE', FrameType.Usage, drawUsage),
  request('DOWNGRADE', FrameType.Downgrade, (random) => ({
    action: random.below(3) as DowngradeAction,
    version: random.below(8),
  })),
  request('COPY', FrameType.Copy, drawCopy),
  request('SNAPSHOT_SAVE', FrameType.SnapshotSave, (random) =>
    drawFlag(random) ? { hasPreview: true } : {},
  ),
  request('HASH_KV', FrameType.HashKv, (random) => ({ revision: drawSigned(random) })),
  request('MEMBER_LIST', FrameType.MemberList, (random) => ({ serializable: drawFlag(random) })),
  request('MEMBER_CHANGE', FrameType.MemberChange, (random) => ({
    force: drawFlag(random),
    steps: [drawStep(random), ...drawMany(random, drawStep)],
  })),
  request('SESSION_OPEN', FrameType.SessionOpen, (random) => ({ ttlSeconds: drawCounter(random) })),
  request('SESSION_END', FrameType.SessionEnd, (random) => ({ session: drawCounter(random) })),
  request('SESSION_LIST', FrameType.SessionList, (random) => ({ from: drawCounter(random) })),
  request('METRICS', FrameType.Metrics, nothing),
  request('ACTIVITY', FrameType.Activity, nothing),
  request('OBSERVE', FrameType.Observe, nothing),
  request('TIMES', FrameType.Times, (random) => ({
    atMs: drawCounter(random),
    revisions: Array.from({ length: random.below(4) }, () => drawCounter(random)),
  })),
  request('STANDING', FrameType.Standing, nothing),
  request('CLIENTS', FrameType.Clients, drawClients),
  request('CLIENT_CONTROL', FrameType.ClientControl, drawClientControl),
  request('LOG_TAIL', FrameType.LogTail, nothing),
  request('DEBUG', FrameType.Debug, (random) => ({ profileMs: random.below(60_001) })),
  request('DEFRAGMENT', FrameType.Defragment, nothing),
  request('LOG_LEVEL', FrameType.LogLevel, (random) => ({ level: LOG_LEVELS[random.below(4)]! })),
  request('WATCH_CREATE', FrameType.WatchCreate, drawWatchCreate, false),
  request('WATCH_CANCEL', FrameType.WatchCancel, (random) => ({
    watchId: 1 + random.below(0xffff_ffff),
  })),
  request('WATCH_PROGRESS', FrameType.WatchProgress, nothing),
  request('AUTH', FrameType.Auth, drawAuth),
  request('AUTH_QUERY', FrameType.AuthQuery, drawAuthQuery),
  request('LOGIN', FrameType.Login, drawLogin),
  request('V2_WRITE', FrameType.V2Write, drawV2Write),
  request('V2_READ', FrameType.V2Read, drawV2Read),
  request('V2_WAIT', FrameType.V2Wait, drawV2Wait),
  sample({
    name: 'AS',
    type: FrameType.As,
    draw: drawAsRequest,
    write: writeRequest,
    decode: (buffer, start, end) => decodeRequest(FrameType.As, buffer, start, end),
    isCutRefused: false,
  }),
  sample({
    name: 'ONCE',
    type: FrameType.Once,
    draw: drawOnce,
    write: writeRequest,
    decode: (buffer, start, end) => decodeRequest(FrameType.Once, buffer, start, end),
    isCutRefused: false,
  }),
];

/** An entry that says who asked for it, shown in a frame as everything else is. */
const asked = sample({
  name: 'AS in the log',
  type: FrameType.As,
  draw: drawAsCommand,
  write: (writer, id, command) => {
    writer.begin(FrameType.As, id);
    writer.bytes(encodeCommand(command).subarray(1));
    writer.end();
  },
  decode: (buffer, start, end) =>
    decodeCommand(Buffer.concat([Buffer.from([FrameType.As]), buffer.subarray(start, end)])),
  isCutRefused: false,
});

type LoggedBody = Extract<InternalCommand, { body: object }>['body'] | undefined;

/** What only the log holds, shown in a frame as everything else is. */
function logged(
  name: string,
  type: InternalCommand['type'],
  draw: (random: Random) => LoggedBody,
): Sample<unknown> {
  return sample<LoggedBody>({
    name,
    type,
    draw,
    write: (writer, id, body) => {
      const data = encodeCommand({ type, body } as InternalCommand);
      writer.begin(data[0]!, id);
      writer.bytes(data.subarray(1));
      writer.end();
    },
    decode: (buffer, start, end) => {
      const data = Buffer.concat([Buffer.from([type]), buffer.subarray(start, end)]);
      const command = decodeCommand(data);
      return 'body' in command ? command.body : undefined;
    },
  });
}

const proposals: Sample<unknown>[] = [
  logged('EXPIRE', FrameType.Expire, drawExpire),
  logged('LEASE_CHECKPOINT', FrameType.LeaseCheckpoint, drawCheckpoint),
  logged('CLUSTER_VERSION', FrameType.ClusterVersion, (random) => ({
    version: random.below(0x1_0000),
  })),
  logged('QUOTA_ACTIVATE', FrameType.QuotaActivate, (random) => ({ id: drawCounter(random) })),
  logged('HASH_CHECK', FrameType.HashCheck, nothing),
  logged('V2_EXPIRE', FrameType.V2Expire, (random) => ({ time: drawV2Time(random) })),
  asked,
];

/** In the packed layout, whose fields are those of the protocol's byte table. */
const messages: Sample<unknown>[] = Object.entries(CoreMessageType)
  .filter(([, type]) => type !== MessageType.Snapshot)
  .map(([name, type]) =>
    sample({
      name,
      type,
      draw: (random) => packMessage(drawMessage(random, type)),
      write: (writer, _id, message) => writeMessage(writer, unpackMessage(message)),
      decode: (buffer, start, end) => packMessage(decodeMessage(type, buffer, start, end)),
    }),
  );

/** What one member reports to another. */
function report(
  name: string,
  type: Parameters<typeof decodeReport>[0],
  draw: (random: Random) => object,
): Sample<unknown> {
  return sample({
    name,
    type,
    draw,
    write: (writer, _id, body) => writeReport(writer, { type, body } as never),
    decode: (buffer, start, end) => decodeReport(type, buffer, start, end).body,
  });
}

const reports: Sample<unknown>[] = [
  report('HASH_REPORT', FrameType.HashReport, (random) => ({
    index: drawCounter(random),
    ...drawHash(random),
  })),
  report('TOKEN_USES', FrameType.TokenUses, drawTokenUses),
  report('LEADER_HOLD', FrameType.LeaderHold, (random) => ({
    target: random.below(9),
    term: drawCounter(random),
  })),
  report('ROOM', FrameType.Room, (random) => ({
    revision: drawCounter(random),
    isUrgent: random.below(2) === 0,
  })),
  report('STOPPING', FrameType.Stopping, () => ({})),
  report('LOCATIONS', FrameType.Locations, (random) => ({
    locations: Array.from({ length: random.below(4) }, (_, id) => ({
      id,
      ip: `10.0.0.${random.below(256)}`,
    })),
  })),
  report('FITNESS', FrameType.Fitness, (random) => ({
    isCorrupt: random.below(2) === 0,
    isStalled: random.below(2) === 0,
    isFull: random.below(2) === 0,
    isLow: random.below(2) === 0,
    hasQuorum: random.below(2) === 0,
    latencyMs: drawCounter(random),
  })),
];

const snapshotFrames: Sample<unknown>[] = [
  sample({
    name: 'SNAPSHOT_BEGIN',
    type: FrameType.SnapshotBegin,
    draw: (random) => ({
      index: drawCounter(random),
      term: drawCounter(random),
      configuration: drawConfiguration(random),
    }),
    write: writeSnapshotBegin,
    decode: decodeSnapshotBegin,
    isCutRefused: false,
  }),
  sample({
    name: 'SNAPSHOT_CHUNK',
    type: FrameType.SnapshotChunk,
    draw: (random) => drawBytes(random),
    write: writeSnapshotChunk,
    decode: (buffer, start, end) => Buffer.from(buffer.subarray(start, end)),
    isCutRefused: false,
  }),
  sample({
    name: 'SNAPSHOT_SIZES',
    type: FrameType.SnapshotSizes,
    draw: (random) =>
      Array.from({ length: random.below(10) }, () => ({
        pairCount: drawCounter(random),
        sizeBytes: drawCounter(random),
      })),
    write: writeSnapshotSizes,
    decode: decodeSnapshotSizes,
    isCutRefused: false,
  }),
  sample({
    name: 'SNAPSHOT_END',
    type: FrameType.SnapshotEnd,
    draw: drawTotals,
    write: writeSnapshotEnd,
    decode: decodeSnapshotEnd,
  }),
];

/** Every frame, and what the log holds besides. */
export const SAMPLES: readonly Sample<unknown>[] = [
  ...connectionFrames,
  ...requests,
  ...proposals,
  ...REPLY_SAMPLES,
  ...WATCH_SAMPLES,
  ...messages,
  ...reports,
  ...snapshotFrames,
];
