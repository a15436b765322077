/**
 * Codecs for watch requests and for the notifications that a node pushes, whose frame id is the
 * watch id. Byte tables: docs/internals/protocol.md#requests, #watches.
 *
 * Decoded keys and values are views of the frame; copy them to keep them for long.
 */

import { EventKind, type WatchBatch, type WatchEvent } from '../../../include/kvstore.ts';
import {
  FrameType,
  type WatchCancellation,
  type WatchCreateRequest,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { BodyReader, malformed } from '../frames/body-reader.ts';
import { encodeBody } from '../frames/encode-body.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { readErrorCode } from './connection.ts';
import * as f from './fields.ts';
import { decoderOf, NO_BODY, writerOf } from './frame-codec.ts';
import { putPair, readPair } from './pair.ts';

const body = new BodyReader();

const EVENT_DELETE = 1;
/** The previous key-value pair follows. */
const EVENT_PREV_KV = 2;
const EVENT_BITS = 3;

/** Bytes of the shortest event: its bits, and a pair without key and value. */
const EVENT_BYTES_MIN = 41;

const WATCH_ID_MAX = 0xffff_ffff;

// ---- requests ----

const WATCH_ID = f.convert(
  f.checked(
    f.u32('watch id', "Chosen by the client, from 1; unique among the connection's watches"),
    (watchId) => watchId === 0 && 'watches are numbered from 1',
  ),
  (watchId) => watchId,
  (watchId) => {
    assert(Number.isInteger(watchId), 'a watch id is an integer', watchId);
    assert(watchId >= 1, 'watches are numbered from 1', watchId);
    assert(watchId <= WATCH_ID_MAX, 'a watch id fits in a frame id', watchId);
    return watchId;
  },
);

export const WATCH_CREATE = f.convert(
  f.record({
    watchId: WATCH_ID,
    flags: f.bits('flags', {
      prevKv: 'include previous pairs',
      noPut: 'omit puts',
      noDelete: 'omit deletions',
      progressNotify: 'send progress notifications',
      isResumed: 'resumed, so exempt from rate limits on open watches',
    }),
    startRevision: f.i64(
      'start revision',
      'The first revision to deliver, possibly a future one; 0 for the one after the current one',
    ),
    key: f.sized('key', 'Empty means the smallest key, a single zero byte'),
    rangeEnd: f.rest('range end', 'As in RANGE'),
  }),
  ({ watchId, key, rangeEnd, startRevision, flags }): WatchCreateRequest => {
    const { prevKv, noPut, noDelete, progressNotify } = flags;
    const watch = {
      watchId,
      key,
      rangeEnd,
      startRevision,
      prevKv,
      noPut,
      noDelete,
      progressNotify,
    };
    return flags.isResumed ? { ...watch, isResumed: true } : watch;
  },
  (watch) => {
    const { watchId, key, rangeEnd, startRevision } = watch;
    const { prevKv, noPut, noDelete, progressNotify, isResumed = false } = watch;
    const flags = { prevKv, noPut, noDelete, progressNotify, isResumed };
    return { watchId, key, rangeEnd, startRevision, flags };
  },
);

export const WATCH_CANCEL = f.record({ watchId: WATCH_ID });

// ---- notifications ----

/** The batch written last, and its cached encoding once it is written twice. Pins that batch. */
let lastBatch: WatchBatch | undefined;
let lastBytes: Buffer | undefined;
/** The unique sequence number of the batch written last. */
let lastNumber = 0;

/**
 * Writes a WATCH_EVENTS frame. A batch that is written many times in a row, for the watches that
 * share it, is encoded at most twice.
 *
 * @throws KvorumError ReplyTooLarge: nothing was written
 */
export function writeWatchEvents(writer: FrameWriter, watchId: number, batch: WatchBatch): void {
  writer.begin(FrameType.WatchEvents, watchId);
  if (batch !== lastBatch) {
    // Encode directly, so that a batch for a single watch costs no copy.
    lastBatch = batch;
    lastNumber += 1;
    lastBytes = undefined;
    putBatch(writer, batch);
  } else {
    lastBytes ??= encodeBody((copy) => putBatch(copy, batch));
    writer.bytes(lastBytes);
  }
  writer.end();
}

/**
 * Sends a batch to a watch, as WATCH_REPEAT if it is the last batch sent on this connection.
 *
 * @param number the number of the batch in the connection's last WATCH_EVENTS; 0 if none
 * @returns the value to pass as `number` in the next call for this connection
 * @throws KvorumError ReplyTooLarge: nothing was written
 */
export function sendWatchBatch(
  writer: FrameWriter,
  watchId: number,
  batch: WatchBatch,
  number: number,
): number {
  if (batch !== lastBatch || number !== lastNumber) writeWatchEvents(writer, watchId, batch);
  else writeWatchAgain(writer, watchId);
  return lastNumber;
}

/** Writes a WATCH_REPEAT frame, which repeats the last WATCH_EVENTS batch for another watch. */
export const writeWatchAgain = writerOf(FrameType.WatchRepeat, NO_BODY);

/** Reads the body of a WATCH_EVENTS frame. @throws KvorumError FrameMalformed */
export function decodeWatchEvents(buffer: Buffer, start: number, end: number): WatchBatch {
  body.open(buffer, start, end);
  const revision = body.u64('revision');
  const isFragment = body.flag('is fragment');
  const count = body.count('events', EVENT_BYTES_MIN);
  const events: WatchEvent[] = [];
  for (let slot = 0; slot < count; slot += 1) events.push(readEvent());
  body.close();
  return { revision, events, isFragment };
}

/**
 * Checks that a WATCH_REPEAT frame is empty, and returns the batch that it repeats.
 *
 * @param last the batch of the connection's last WATCH_EVENTS
 * @throws KvorumError FrameMalformed
 */
export function decodeWatchAgain(
  buffer: Buffer,
  start: number,
  end: number,
  last: WatchBatch | undefined,
): WatchBatch {
  body.open(buffer, start, end);
  body.close();
  if (last === undefined)
    throw malformed('frame type', 'there is no previous watch batch to repeat');
  return last;
}

/** Writes a WATCH_NOTE, a progress notification: all events up to `revision` have been sent. */
export const writeWatchNote = writerOf(FrameType.WatchNote, f.u64('revision'));

/** Reads the revision of a WATCH_NOTE frame. @throws KvorumError FrameMalformed */
export const decodeWatchNote = decoderOf(f.u64('revision'));

const CANCELLATION = f.record<WatchCancellation>({
  code: { ...f.u16('error code'), read: readErrorCode },
  compactRevision: f.u64('compact revision'),
});

/** Writes a WATCH_CANCELLED frame, which reports that the node has cancelled the watch. */
export const writeWatchCancelled = writerOf(FrameType.WatchCancelled, CANCELLATION);

/** Reads the body of a WATCH_CANCELLED frame. @throws KvorumError FrameMalformed */
export const decodeWatchCancelled = decoderOf(CANCELLATION);

function putBatch(writer: FrameWriter, batch: WatchBatch): void {
  const { revision, events, isFragment } = batch;
  writer.u64(revision);
  writer.flag(isFragment);
  writer.u32(events.length);
  for (let slot = 0; slot < events.length; slot += 1) putEvent(writer, events[slot]!);
}

function putEvent(writer: FrameWriter, event: WatchEvent): void {
  const { kind, kv, prevKv } = event;
  const kindBit = kind === EventKind.Delete ? EVENT_DELETE : 0;
  writer.u8(prevKv === undefined ? kindBit : kindBit | EVENT_PREV_KV);
  putPair(writer, kv);
  if (prevKv !== undefined) putPair(writer, prevKv);
}

function readEvent(): WatchEvent {
  const bits = body.bits('event flags', EVENT_BITS);
  const kind = (bits & EVENT_DELETE) === 0 ? EventKind.Put : EventKind.Delete;
  const kv = readPair(body);
  const prevKv = (bits & EVENT_PREV_KV) === 0 ? undefined : readPair(body);
  return { kind, kv, prevKv };
}
