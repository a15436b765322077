/**
 * Hand-written codecs for PUT, RANGE and DELETE_RANGE, which transactions reuse.
 * See docs/internals/protocol.md#requests.
 */

import type {
  DeleteRangeRequest,
  DeleteRangeResult,
  KeyValue,
  PutRequest,
  PutResult,
  RangeHold,
  RangeRequest,
  RangeResult,
  SortOrder,
  SortTarget,
} from '../../../include/kvstore.ts';
import type { RangeReply } from '../../../include/rpc.ts';
import type { BodyReader } from '../frames/body-reader.ts';
import type { FrameWriter } from '../frames/writer.ts';
import type { OutgoingRangeReply } from './encoded-pairs.ts';
import { putPair, putPairs, readPair, readPairs } from './pair.ts';
import { putPairMessage } from './pair-message.ts';

const PUT_PREV_KV = 1;
const PUT_IGNORE_VALUE = 2;
const PUT_IGNORE_LEASE = 4;
const PUT_BITS = 7;

const RANGE_SERIALIZABLE = 1;
const RANGE_KEYS_ONLY = 2;
const RANGE_COUNT_ONLY = 4;
/** The four revision bounds follow. */
const RANGE_BOUNDS = 8;
/** The page size in bytes follows. */
const RANGE_PAGE = 16;
const RANGE_UNCOUNTED = 32;
/** Valid only in a standalone RANGE, not inside a transaction. */
const RANGE_AS_MESSAGES = 64;
/** The hold follows. Valid only in a standalone RANGE. */
const RANGE_HOLD = 128;
const RANGE_BITS = 63;

/** Result flags: more keys remain, the pairs are protobuf, and a filter's checksum follows. */
const RESULT_MORE = 1;
const RESULT_MESSAGES = 2;
const RESULT_FILTERED = 4;
const RESULT_BITS = 7;

const NO_PAIRS: readonly KeyValue[] = Object.freeze([]);

const SORT_ORDER_MAX = 2;
const SORT_TARGET_MAX = 4;

// ---- requests ----

/** Encodes the body of a PUT into the open frame. */
export function putPutRequest(writer: FrameWriter, put: PutRequest): void {
  const bits =
    (put.prevKv ? PUT_PREV_KV : 0) |
    (put.ignoreValue ? PUT_IGNORE_VALUE : 0) |
    (put.ignoreLease ? PUT_IGNORE_LEASE : 0);
  writer.u8(bits);
  writer.lease(put.lease);
  writer.sized(put.key);
  writer.bytes(put.value);
}

/** Reads the body of a PUT to its end. @throws KvorumError FrameMalformed */
export function readPutRequest(body: BodyReader): PutRequest {
  const bits = body.bits('flags', PUT_BITS);
  const lease = body.lease('lease');
  const key = body.sized('key');
  const value = body.rest();
  return {
    key,
    value,
    lease,
    prevKv: (bits & PUT_PREV_KV) !== 0,
    ignoreValue: (bits & PUT_IGNORE_VALUE) !== 0,
    ignoreLease: (bits & PUT_IGNORE_LEASE) !== 0,
  };
}

/**
 * Encodes the body of a RANGE. A negative limit is sent as 0, which also means no limit. Revisions
 * keep their sign: in a transaction a negative revision counts as compacted, and no key is below a
 * negative bound.
 */
export function putRangeRequest(writer: FrameWriter, range: RangeRequest): void {
  const hasBounds =
    range.minModRevision !== 0 ||
    range.maxModRevision !== 0 ||
    range.minCreateRevision !== 0 ||
    range.maxCreateRevision !== 0;
  const bits =
    (range.serializable ? RANGE_SERIALIZABLE : 0) |
    (range.keysOnly ? RANGE_KEYS_ONLY : 0) |
    (range.countOnly ? RANGE_COUNT_ONLY : 0) |
    (hasBounds ? RANGE_BOUNDS : 0) |
    (range.pageBytes > 0 ? RANGE_PAGE : 0) |
    (range.uncounted ? RANGE_UNCOUNTED : 0) |
    (range.asMessages === true ? RANGE_AS_MESSAGES : 0) |
    (range.hold === undefined ? 0 : RANGE_HOLD);
  writer.u8(bits);
  writer.u8(range.sortOrder);
  writer.u8(range.sortTarget);
  writer.u64(Math.max(range.limit, 0));
  writer.i64(range.revision);
  if (hasBounds) {
    writer.i64(range.minModRevision);
    writer.i64(range.maxModRevision);
    writer.i64(range.minCreateRevision);
    writer.i64(range.maxCreateRevision);
  }
  if (range.pageBytes > 0) writer.u64(range.pageBytes);
  if (range.hold !== undefined) {
    writer.u64(range.hold.id);
    writer.u64(range.hold.skipCount);
    writer.flag(range.hold.isRepeated);
    writer.flag(range.hold.isReleased);
  }
  writer.sized(range.key);
  writer.bytes(range.rangeEnd);
}

/** Reads the body of a standalone RANGE request. @throws KvorumError FrameMalformed */
export function readStandaloneRange(body: BodyReader): RangeRequest {
  return readRangeRequest(body, RANGE_BITS | RANGE_AS_MESSAGES | RANGE_HOLD);
}

/** Reads the body of a RANGE to its end. @throws KvorumError FrameMalformed */
export function readRangeRequest(body: BodyReader, knownBits = RANGE_BITS): RangeRequest {
  const bits = body.bits('flags', knownBits);
  const sortOrder = body.choice('sort order', SORT_ORDER_MAX) as SortOrder;
  const sortTarget = body.choice('sort target', SORT_TARGET_MAX) as SortTarget;
  const limit = body.u64('limit');
  const revision = body.i64('revision');
  const hasBounds = (bits & RANGE_BOUNDS) !== 0;
  const minModRevision = hasBounds ? body.i64('min mod revision') : 0;
  const maxModRevision = hasBounds ? body.i64('max mod revision') : 0;
  const minCreateRevision = hasBounds ? body.i64('min create revision') : 0;
  const maxCreateRevision = hasBounds ? body.i64('max create revision') : 0;
  const pageBytes = (bits & RANGE_PAGE) !== 0 ? body.u64('page bytes') : 0;
  const hold = (bits & RANGE_HOLD) !== 0 ? readHold(body) : undefined;
  const key = body.sized('key');
  const rangeEnd = body.rest();
  const range = {
    key,
    rangeEnd,
    limit,
    revision,
    sortOrder,
    sortTarget,
    serializable: (bits & RANGE_SERIALIZABLE) !== 0,
    keysOnly: (bits & RANGE_KEYS_ONLY) !== 0,
    countOnly: (bits & RANGE_COUNT_ONLY) !== 0,
    minModRevision,
    maxModRevision,
    minCreateRevision,
    maxCreateRevision,
    pageBytes,
    uncounted: (bits & RANGE_UNCOUNTED) !== 0,
  };
  const held = hold === undefined ? range : { ...range, hold };
  return (bits & RANGE_AS_MESSAGES) === 0 ? held : { ...held, asMessages: true };
}

function readHold(body: BodyReader): RangeHold {
  return {
    id: body.u64('hold'),
    skipCount: body.u64('skip'),
    isRepeated: body.flag('repeated'),
    isReleased: body.flag('release'),
  };
}

/** Encodes the body of a DELETE_RANGE. */
export function putDeleteRangeRequest(writer: FrameWriter, deletion: DeleteRangeRequest): void {
  writer.flag(deletion.prevKv);
  writer.sized(deletion.key);
  writer.bytes(deletion.rangeEnd);
}

/** Reads the body of a DELETE_RANGE to its end. @throws KvorumError FrameMalformed */
export function readDeleteRangeRequest(body: BodyReader): DeleteRangeRequest {
  const prevKv = body.flag('previous pairs');
  const key = body.sized('key');
  const rangeEnd = body.rest();
  return { key, rangeEnd, prevKv };
}

// ---- results; their revision precedes them, in the header of the reply or operation ----

/** Encodes the result of a put. */
export function putPutResult(writer: FrameWriter, result: Omit<PutResult, 'revision'>): void {
  writer.flag(result.prevKv !== undefined);
  if (result.prevKv !== undefined) putPair(writer, result.prevKv);
}

/** Reads the result of a put. @throws KvorumError FrameMalformed */
export function readPutResult(body: BodyReader, revision: number): PutResult {
  const prevKv = body.flag('has previous pair') ? readPair(body) : undefined;
  return { revision, prevKv };
}

/** The result of a range, and the encoding to use for its pairs. */
type EncodableRange = Pick<
  OutgoingRangeReply,
  'kvs' | 'more' | 'count' | 'asMessages' | 'encoded' | 'filterChecksum'
>;

/** Encodes the result of a range. */
export function putRangeResult(writer: FrameWriter, result: EncodableRange): void {
  putRangeHead(writer, result);
  const { kvs, asMessages, encoded } = result;
  encoded?.moveTo(writer);
  const put = asMessages === true ? putPairMessage : putPair;
  for (let slot = 0; slot < kvs.length; slot += 1) put(writer, kvs[slot]!);
}

/** Encodes the fields of a range result that precede its pairs. */
export function putRangeHead(writer: FrameWriter, result: EncodableRange): void {
  const { more, count, kvs, asMessages, encoded, filterChecksum } = result;
  const filtered = filterChecksum === undefined ? 0 : RESULT_FILTERED;
  writer.u8((more ? RESULT_MORE : 0) | (asMessages === true ? RESULT_MESSAGES : 0) | filtered);
  writer.u64(count);
  if (filterChecksum !== undefined) writer.u32(filterChecksum);
  if (asMessages !== true) writer.u32(encoded?.count ?? kvs.length);
}

/** Reads the result of a range. @throws KvorumError FrameMalformed */
export function readRangeResult(
  body: BodyReader,
  revision: number,
): RangeResult & Pick<RangeReply, 'messages' | 'filterChecksum'> {
  const bits = body.bits('flags', RESULT_BITS);
  const more = (bits & RESULT_MORE) !== 0;
  const count = body.u64('count');
  const filterChecksum = (bits & RESULT_FILTERED) === 0 ? undefined : body.u32('filter checksum');
  const result =
    (bits & RESULT_MESSAGES) === 0
      ? { revision, kvs: readPairs(body), more, count }
      : { revision, kvs: NO_PAIRS, more, count, messages: body.rest() };
  return filterChecksum === undefined ? result : { ...result, filterChecksum };
}

/** Encodes the result of a delete. */
export function putDeleteRangeResult(
  writer: FrameWriter,
  result: Omit<DeleteRangeResult, 'revision'>,
): void {
  writer.u64(result.deleted);
  putPairs(writer, result.prevKvs);
}

/** Reads the result of a delete. @throws KvorumError FrameMalformed */
export function readDeleteRangeResult(body: BodyReader, revision: number): DeleteRangeResult {
  const deleted = body.u64('deleted');
  const prevKvs = readPairs(body);
  return { revision, deleted, prevKvs };
}
