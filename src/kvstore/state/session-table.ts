/**
 * Sessions are held in memory, and written together with the state record at each flush.
 *
 *   Sessions     session u64          -> seconds u64 | last index u64 | acknowledged u64
 *                                        | OWNED u8 and the owner, once there is one
 *                session u64, n u64   -> the responses to writes 256 n to 256 n + 255, each
 *                                        sequence u64 | length u32 | response (records/response.ts)
 *
 * A response that has a log index (response-order.ts) has INDEXED set in its length, and index u64
 * before the response.
 *
 * A session write therefore needs no extra map write. If very many sessions change, those that
 * changed first are written early, because writing all at the flush would block the event loop.
 *
 * Responses are stored in blocks. A client with thousands of writes in flight adds only tens of
 * pairs to a flush. For a client that never acknowledges, a flush writes only the changed blocks.
 */

import { type ByteMap, Table } from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { crc32 } from '../../base/crc32.ts';
import { NumberTable } from '../../base/number-table.ts';
import type { Arena } from '../map/arena.ts';
import { ALL_PAIRS } from '../map/pair-cursor.ts';
import { areCounters, isCounter, readCounter, writeCounter } from '../records/key.ts';
import {
  appendResponse,
  type CachedResponse,
  createResponseOrder,
  type ResponseOrder,
  removeResponse,
  sortResponses,
} from './response-order.ts';

/** Number of writes whose responses share one block, which is one pair of the table. */
const BLOCK_WRITES = 256;

const SESSION_KEY_BYTES = 8;
const HEAD_BYTES = 24;
const HEAD_OFFSETS = [0, 8, 16];

/** Marker byte before a session's owner. */
const OWNED = 1;
const NO_OWNER = Buffer.alloc(0);

/** Bytes of a response's header in a block, and of its optional log index. */
const RESPONSE_HEADER_BYTES = 12;
const INDEX_BYTES = 8;

/** Flag in a length field: a log index follows. Real lengths are far smaller. */
const INDEXED = 0x8000_0000;

/** Most changed sessions that may wait for a flush. Writing this many takes 1 or 2 ms. */
export const CHANGED_SESSIONS_MAX = 1_024;

/** A session that has not ended. */
export type OpenSession = {
  readonly session: number;
  readonly ttlSeconds: number;
  lastIndex: number;
  acknowledged: number;
  /** The highest of `acknowledged` and the numbers of the responses, so it is not stored. */
  lastSequence: number;
  /** The cached responses, by sequence number. */
  readonly responses: NumberTable<CachedResponse>;
  /** Total size of the cached responses. */
  responseBytes: number;
  /** The only user who may write in the session; '' for the cluster, undefined if unclaimed. */
  owner: string | undefined;
};

/** The sessions of a store. */
export type Sessions = {
  /** The open sessions, in ascending ID order. */
  readonly open: Map<number, OpenSession>;
  /** The cached responses of all sessions. */
  readonly order: ResponseOrder;
  /** The sessions with unsaved changes, including ended ones, each with its changed blocks. */
  readonly changed: Map<number, Set<number>>;
};

/** Creates a session with no cached responses and no owner. */
export function createSession(
  session: number,
  ttlSeconds: number,
  lastIndex: number,
  acknowledged: number,
): OpenSession {
  return {
    session,
    ttlSeconds,
    lastIndex,
    acknowledged,
    lastSequence: acknowledged,
    responses: new NumberTable(),
    responseBytes: 0,
    owner: undefined,
  };
}

/** Marks a session as changed. Returns its set of changed blocks, for the caller to add to. */
export function markChanged(sessions: Sessions, session: number): Set<number> {
  let blocks = sessions.changed.get(session);
  if (blocks === undefined) {
    blocks = new Set();
    sessions.changed.set(session, blocks);
  }
  return blocks;
}

/** Adds a response to a session's cache. */
export function addResponse(
  { open, order }: Pick<Sessions, 'open' | 'order'>,
  response: Pick<CachedResponse, 'session' | 'sequence' | 'index' | 'bytes'>,
): void {
  const session = open.get(response.session);
  assert(session !== undefined, 'a session with a cached response is open', response.session);
  const { session: id, sequence, index, bytes } = response;
  const known = { session: id, sequence, index, bytes, older: undefined, newer: undefined };
  session.responses.set(sequence, known);
  session.lastSequence = Math.max(session.lastSequence, sequence);
  session.responseBytes += bytes.length;
  appendResponse(order, known);
}

/** Removes a response from a session's cache. */
export function dropResponse(
  { order }: Sessions,
  session: OpenSession,
  response: CachedResponse,
): void {
  session.responses.delete(response.sequence);
  session.responseBytes -= response.bytes.length;
  removeResponse(order, response);
}

/** Returns the number of the block that holds the response to a write. */
export function blockOf(sequence: number): number {
  return Math.floor(sequence / BLOCK_WRITES);
}

/**
 * Reads the sessions of a map that was just opened.
 *
 * @returns undefined if the table is malformed
 */
export function loadSessions(map: ByteMap): Sessions | undefined {
  const sessions = { open: new Map(), order: createResponseOrder(), changed: new Map() };
  let isValid = true;
  map.scan(Table.Sessions, ALL_PAIRS, (key, record) => {
    isValid = loadRecord(sessions, key, record);
    return isValid;
  });
  if (!isValid) return undefined;
  sortResponses(sessions.order);
  return sessions;
}

/**
 * Writes the changed sessions to a map, in the order in which they first changed.
 * @param leftCount how many changed sessions may remain unwritten
 */
export function saveSessions(
  sessions: Sessions,
  map: ByteMap,
  arena: Arena,
  leftCount: number,
): void {
  const { changed } = sessions;
  for (const [id, blocks] of changed) {
    if (changed.size <= leftCount) return;
    changed.delete(id);
    const session = sessions.open.get(id);
    if (session === undefined) {
      deleteSession(map, arena, id);
    } else {
      map.put(Table.Sessions, headKey(arena, id), encodeHead(arena, session));
      for (const block of blocks) saveBlock(map, arena, session, block);
    }
  }
}

/** Returns the CRC-32 of the sessions' logical content, continued from `start`. */
export function hashSessions(sessions: Sessions, arena: Arena, start: number): number {
  let hash = start;
  for (const session of sessions.open.values()) {
    hash = crc32(headKey(arena, session.session), hash);
    hash = crc32(encodeHead(arena, session), hash);
    const sequences = session.responses.keys().sort((a, b) => a - b);
    hash = crc32(encodeResponses(arena, session, sequences), hash);
  }
  return hash;
}

function saveBlock(map: ByteMap, arena: Arena, session: OpenSession, block: number): void {
  const key = blockKey(arena, session.session, block);
  const sequences = sequencesOf(session, block);
  if (sequences.length === 0) map.delete(Table.Sessions, key);
  else map.put(Table.Sessions, key, encodeResponses(arena, session, sequences));
}

/** Returns the sequence numbers of a block's cached responses, in ascending order. */
function sequencesOf({ responses, acknowledged }: OpenSession, block: number): number[] {
  if (block < blockOf(acknowledged)) return [];
  if (responses.size < BLOCK_WRITES) {
    const sequences = responses.keys().filter((sequence) => blockOf(sequence) === block);
    return sequences.sort((a, b) => a - b);
  }
  const all = Array.from({ length: BLOCK_WRITES }, (_, slot) => block * BLOCK_WRITES + slot);
  return all.filter((sequence) => responses.has(sequence));
}

/** Deletes a session's pairs. It scans, because nothing tracks which blocks are stored. */
function deleteSession(map: ByteMap, arena: Arena, id: number): void {
  const keys: Buffer[] = [];
  const from = Buffer.from(headKey(arena, id));
  const bounds = { from, to: Buffer.from(headKey(arena, id + 1)), reverse: false };
  map.scan(Table.Sessions, bounds, (key) => {
    keys.push(key);
    return true;
  });
  for (const key of keys) map.delete(Table.Sessions, key);
}

function encodeResponses(arena: Arena, session: OpenSession, sequences: readonly number[]): Buffer {
  let sizeBytes = 0;
  for (const sequence of sequences) {
    sizeBytes +=
      headBytes(session.responses.get(sequence)!) + session.responses.get(sequence)!.bytes.length;
  }
  let offset = arena.reserve(sizeBytes);
  const { bytes, view } = arena;
  for (const sequence of sequences) {
    const response = session.responses.get(sequence)!;
    const { length } = response.bytes;
    writeCounter(view, offset, sequence);
    view.setUint32(offset + 8, response.index === 0 ? length : length + INDEXED);
    if (response.index !== 0) writeCounter(view, offset + RESPONSE_HEADER_BYTES, response.index);
    offset += headBytes(response);
    bytes.write(response.bytes, offset, 'latin1');
    offset += length;
  }
  return arena.piece();
}

/** Loads one pair of the Sessions table. Returns false if it is malformed. */
function loadRecord(sessions: Sessions, key: Buffer, record: Buffer): boolean {
  const { open } = sessions;
  if (key.length < SESSION_KEY_BYTES) return false;
  const id = readCounter(key, 0);
  if (open.has(id)) return loadBlock(sessions, id, record);
  if (key.length !== SESSION_KEY_BYTES || !isCounter(key, 0) || !isHead(record)) return false;
  open.set(id, decodeHead(id, record));
  return true;
}

function loadBlock(sessions: Sessions, session: number, block: Buffer): boolean {
  for (let offset = 0; offset < block.length;) {
    const head = offset + RESPONSE_HEADER_BYTES;
    if (head > block.length || !isCounter(block, offset)) return false;
    const length = block.readUInt32BE(offset + 8);
    const isIndexed = length >= INDEXED;
    const start = isIndexed ? head + INDEX_BYTES : head;
    const end = start + (isIndexed ? length - INDEXED : length);
    if (end > block.length || (isIndexed && !isCounter(block, head))) return false;
    const sequence = readCounter(block, offset);
    const index = isIndexed ? readCounter(block, head) : 0;
    const bytes = block.toString('latin1', start, end);
    addResponse(sessions, { session, sequence, index, bytes });
    offset = end;
  }
  return true;
}

function headBytes({ index }: CachedResponse): number {
  return index === 0 ? RESPONSE_HEADER_BYTES : RESPONSE_HEADER_BYTES + INDEX_BYTES;
}

function encodeHead(arena: Arena, session: OpenSession): Buffer {
  const owner = session.owner === undefined ? NO_OWNER : ownerRecord(session.owner);
  const offset = arena.reserve(HEAD_BYTES + owner.length);
  writeCounter(arena.view, offset, session.ttlSeconds);
  writeCounter(arena.view, offset + 8, session.lastIndex);
  writeCounter(arena.view, offset + 16, session.acknowledged);
  arena.bytes.set(owner, offset + HEAD_BYTES);
  return arena.piece();
}

function ownerRecord(owner: string): Buffer {
  return Buffer.concat([Buffer.of(OWNED), Buffer.from(owner)]);
}

function isHead(record: Buffer): boolean {
  if (record.length < HEAD_BYTES || !areCounters(record, HEAD_OFFSETS)) return false;
  return record.length === HEAD_BYTES || record[HEAD_BYTES] === OWNED;
}

function decodeHead(id: number, bytes: Buffer): OpenSession {
  const [ttlSeconds, lastIndex, acknowledged] = HEAD_OFFSETS.map((at) => readCounter(bytes, at));
  const session = createSession(id, ttlSeconds!, lastIndex!, acknowledged!);
  if (bytes.length > HEAD_BYTES) session.owner = bytes.toString('utf8', HEAD_BYTES + 1);
  return session;
}

function headKey(arena: Arena, id: number): Buffer {
  const offset = arena.reserve(SESSION_KEY_BYTES);
  writeCounter(arena.view, offset, id);
  return arena.piece();
}

function blockKey(arena: Arena, id: number, block: number): Buffer {
  const offset = arena.reserve(2 * SESSION_KEY_BYTES);
  writeCounter(arena.view, offset, id);
  writeCounter(arena.view, offset + SESSION_KEY_BYTES, block);
  return arena.piece();
}
