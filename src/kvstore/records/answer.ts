/**
 * Encodes the write responses that sessions cache, in memory and on disk:
 *
 *   0 | error code u32                                          error
 *   1 | revision u64                                            compaction, lease revocation
 *   2 | revision u64 | 0, or 1 and a pair                       put
 *   3 | revision u64 | deleted u64 | pairs                      deletion
 *   4 | revision u64 | lease i64 | seconds u64                  lease grant
 *   5 | revision u64 | succeeded u8 | count u32 | responses     transaction
 *   6 | revision u64 | more u8 | count u64 | pairs              range in a transaction
 *   7 | revision u64 | 12 bytes reserved for the result         deletion in progress
 *   8 | revision, index, log index u64 | error u32, or 0        v2 write
 *     | bytes u32, cause | count u32, each: bytes u32, event
 *
 *   pairs   count u32, each: create, mod, version u64 | lease i64 | key length, value length u32
 *           | key | value
 */

import {
  OpKind,
  SESSION_ANSWER_BYTES_MAX,
  type TxnOpResult,
  type TxnResult,
  type V2Answer,
  V2ErrorCode,
  type V2Result,
  type WriteResult,
} from '../../../include/kvstore.ts';
import { ERRORS, type ErrorCode } from '../../../include/rpc.ts';
import { assert } from '../../assert.ts';
import { decodeV2Event, encodeV2Event } from '../../v2-events.ts';
import { AnswerReader, AnswerWriter } from './answer-bytes.ts';

/** The response to a write: its result or an error code. */
export type Answer = WriteResult | ErrorCode;

const AnswerKind = {
  Refusal: 0,
  Revision: 1,
  Put: 2,
  DeleteRange: 3,
  LeaseGrant: 4,
  Txn: 5,
  Range: 6,
  UnderWay: 7,
  V2: 8,
} as const;

/** The highest error code that the first release knows. */
const REFUSAL_KNOWN_MAX = 100;

const writer = new AnswerWriter(SESSION_ANSWER_BYTES_MAX);

/** Encodes a response. Returns undefined if it exceeds SESSION_ANSWER_BYTES_MAX. */
export function encodeAnswer(answer: Answer): Buffer | undefined {
  writer.clear();
  writeAnswer(answer);
  return writer.isFull ? undefined : writer.copy();
}

/** Returns whether the first release can decode a response: it knows no v2 and no auth errors. */
export function isKnownAnswer(bytes: Buffer): boolean {
  const kind = bytes[0];
  if (kind === AnswerKind.Refusal) return bytes.readUInt32BE(1) <= REFUSAL_KNOWN_MAX;
  return kind !== AnswerKind.V2;
}

/** Decodes a response. Its keys and values are views of `bytes`, which must not change. */
export function decodeAnswer(bytes: Buffer): Answer {
  const reader = new AnswerReader(bytes);
  const kind = reader.byte();
  if (kind === AnswerKind.Refusal) return readRefusal(reader);
  const revision = reader.counter();
  switch (kind) {
    case AnswerKind.Revision:
      return { revision };
    case AnswerKind.Put:
      return { revision, prevKv: reader.byte() === 1 ? reader.pair() : undefined };
    case AnswerKind.DeleteRange:
      return { revision, deleted: reader.counter(), prevKvs: reader.pairs() };
    case AnswerKind.UnderWay:
      return { revision, isUnderWay: true };
    case AnswerKind.V2:
      return { revision, v2: readV2(reader) };
    case AnswerKind.LeaseGrant:
      return { revision, id: reader.lease(), ttlSeconds: reader.counter() };
    default:
      assert(kind === AnswerKind.Txn, 'an answer remembered is of a known kind', kind);
      return readTxn(reader, revision);
  }
}

function writeAnswer(answer: Answer): void {
  if (typeof answer === 'number') {
    writer.byte(AnswerKind.Refusal);
    writer.word(answer);
  } else if ('prevKv' in answer) {
    writeHead(AnswerKind.Put, answer.revision);
    writer.byte(answer.prevKv === undefined ? 0 : 1);
    if (answer.prevKv !== undefined) writer.pair(answer.prevKv);
  } else if ('deleted' in answer) {
    writeHead(AnswerKind.DeleteRange, answer.revision);
    writer.counter(answer.deleted);
    writer.pairs(answer.prevKvs);
  } else if ('succeeded' in answer) {
    writeTxn(answer);
  } else if ('v2' in answer) {
    writeV2(answer);
  } else if ('isUnderWay' in answer) {
    writeHead(AnswerKind.UnderWay, answer.revision);
    writer.counter(0);
    writer.word(0);
  } else if ('id' in answer) {
    writeHead(AnswerKind.LeaseGrant, answer.revision);
    writer.lease(answer.id);
    writer.counter(answer.ttlSeconds);
  } else {
    const travelsAlone = 'session' in answer || 'alarms' in answer || 'clusterVersion' in answer;
    assert(!travelsAlone, 'what travels without a session is not remembered by one');
    writeHead(AnswerKind.Revision, answer.revision);
  }
}

function writeHead(kind: number, revision: number): void {
  writer.byte(kind);
  writer.counter(revision);
}

function writeTxn(answer: TxnResult): void {
  writeHead(AnswerKind.Txn, answer.revision);
  writer.byte(answer.succeeded ? 1 : 0);
  writer.word(answer.results.length);
  for (const each of answer.results) {
    if (each.kind === OpKind.Range) {
      writeHead(AnswerKind.Range, each.result.revision);
      writer.byte(each.result.more ? 1 : 0);
      writer.counter(each.result.count);
      writer.pairs(each.result.kvs);
    } else {
      writeAnswer(each.result);
    }
  }
}

function writeV2({ revision, v2 }: V2Result): void {
  writeHead(AnswerKind.V2, revision);
  writer.counter(v2.index);
  writer.counter(v2.logIndex);
  writer.word(v2.refusal?.errorCode ?? 0);
  if (v2.refusal === undefined) writer.word(0);
  else writer.sized(Buffer.from(v2.refusal.cause));
  writer.word(v2.events.length);
  for (const event of v2.events) writer.sized(encodeV2Event(event));
}

function readV2(reader: AnswerReader): V2Answer {
  const index = reader.counter();
  const logIndex = reader.counter();
  const number = reader.word();
  const errorCode = Object.values(V2ErrorCode).find((code) => code === number);
  const cause = reader.sized().toString();
  const events = Array.from({ length: reader.word() }, () => {
    const event = decodeV2Event(reader.sized());
    assert(event !== undefined, 'an event remembered is one');
    return event;
  });
  const refusal = errorCode === undefined ? undefined : { errorCode, cause };
  return { index, logIndex, refusal, events };
}

function readTxn(reader: AnswerReader, revision: number): TxnResult {
  const succeeded = reader.byte() === 1;
  const results = Array.from({ length: reader.word() }, () => readOpResult(reader));
  return { revision, succeeded, results };
}

function readOpResult(reader: AnswerReader): TxnOpResult {
  const kind = reader.byte();
  const revision = reader.counter();
  switch (kind) {
    case AnswerKind.Range: {
      const more = reader.byte() === 1;
      const count = reader.counter();
      return { kind: OpKind.Range, result: { revision, kvs: reader.pairs(), more, count } };
    }
    case AnswerKind.Put: {
      const prevKv = reader.byte() === 1 ? reader.pair() : undefined;
      return { kind: OpKind.Put, result: { revision, prevKv } };
    }
    case AnswerKind.DeleteRange: {
      const deleted = reader.counter();
      return { kind: OpKind.DeleteRange, result: { revision, deleted, prevKvs: reader.pairs() } };
    }
    default:
      assert(kind === AnswerKind.Txn, 'an operation remembered is of a known kind', kind);
      return { kind: OpKind.Txn, result: readTxn(reader, revision) };
  }
}

function readRefusal(reader: AnswerReader): ErrorCode {
  const number = reader.word();
  for (const code of ERRORS.keys()) if (code === number) return code;
  assert(false, 'a refusal remembered is a known one', number);
}
