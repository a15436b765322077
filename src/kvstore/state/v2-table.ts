/**
 * The tree of etcd's v2 API (include/v2.ts) as it is kept:
 *
 *   V2   'e', time u64, path      -> nothing: runs out then
 *        'h', index u64           -> events (v2-history.ts)
 *        'n', names u8, path      -> directory u8 | modified u64 | created u64 | runs out u64, or 0
 *                                    | value
 *        't'                      -> the last time that an entry said: clock u64 | wall clock u64
 *
 * When something runs out is said by that clock (V2Time); events have wall clock times. Behind the
 * number of their names, the names of one directory lie side by side, in order, and so
 * does each level of all that is below one.
 *
 * Invariants: what is above a node is a directory; a node that runs out has its pair under 'e', and
 * there is no other.
 */

import { crc32 } from 'node:zlib';
import {
  type ByteMap,
  NO_V2_TIME,
  type ScanBounds,
  Table,
  type V2Time,
} from '../../../include/kvstore.ts';
import { bytesOfText, writeText } from '../../text.ts';
import type { Arena } from '../map/arena.ts';
import { ALL_PAIRS } from '../map/pair-cursor.ts';
import { areCounters, isCounter, readCounter, writeCounter } from '../records/key.ts';
import { NO_VALUE } from '../records/revision.ts';
import { loadV2Removal, type V2Removal } from '../records/v2-removal.ts';
import {
  BLOCK_KIND,
  createHistory,
  hashHistory,
  isBlockPair,
  loadHistory,
  saveHistory,
  type V2History,
  type V2HistoryLimits,
} from './v2-history.ts';

/** What is kept of a file or directory. */
export type V2Record = {
  readonly isDirectory: boolean;
  readonly modifiedIndex: number;
  readonly createdIndex: number;
  /** By the tree's clock; 0: never. */
  readonly expirationMs: number;
  /** Empty for a directory. */
  readonly value: Buffer;
};

/** What a store lends its tree. */
export type V2State = {
  readonly map: ByteMap;
  readonly arena: Arena;
  readonly v2: V2Table;
  readonly limits: V2HistoryLimits;
};

/** What is held in memory of the tree. */
export type V2Table = V2History & {
  /** The last that an entry said: written when a flush begins. */
  time: V2Time;
  /** When the next one runs out, infinite for never; undefined when nobody has looked. */
  nextExpirationMs: number | undefined;
  /** The delete or expiry that is in progress, if any. */
  removal: V2Removal | undefined;
};

const KIND = { expiration: 0x65, events: BLOCK_KIND, node: 0x6e, time: 0x74 } as const;
const TIME_KEY = Buffer.of(KIND.time);
const SLASH = 0x2f;

const EXPIRATION_HEAD_BYTES = 9;
const NODE_KEY_HEAD_BYTES = 2;
const NODE_HEAD_BYTES = 25;
const NODE_COUNTERS = [1, 9, 17];
const TIME_BYTES = 16;
const TIME_COUNTERS = [0, 8];

/** The root is always there, and never changes. */
const ROOT_RECORD: V2Record = {
  isDirectory: true,
  modifiedIndex: 0,
  createdIndex: 0,
  expirationMs: 0,
  value: NO_VALUE,
};

/** Reads the table of a map that was just opened; undefined when it holds something else. */
export function loadV2(map: ByteMap, limits: V2HistoryLimits): V2Table | undefined {
  const removal = loadV2Removal(map);
  if (removal === false) return undefined;
  const v2 = { ...createTable(loadTime(map)), removal };
  return loadHistory({ map, v2, limits }) ? v2 : undefined;
}

/** Whether a pair can be one of the table. */
export function isV2Pair(key: Buffer, record: Buffer): boolean {
  switch (key[0]) {
    case KIND.expiration:
      return key.length > EXPIRATION_HEAD_BYTES && isCounter(key, 1) && record.length === 0;
    case KIND.events:
      return isBlockPair(key, record);
    case KIND.node:
      if (key.length <= NODE_KEY_HEAD_BYTES || record.length < NODE_HEAD_BYTES) return false;
      return (
        key[NODE_KEY_HEAD_BYTES] === SLASH && record[0]! <= 1 && areCounters(record, NODE_COUNTERS)
      );
    case KIND.time:
      return key.length === 1 && record.length === TIME_BYTES && areCounters(record, TIME_COUNTERS);
    default:
      return false;
  }
}

/** Writes what is in memory alone: the newest events, and the time if an entry has said it. */
export function saveV2(state: V2State): void {
  saveHistory(state);
  if (state.v2.time !== NO_V2_TIME) state.map.put(Table.V2, TIME_KEY, encodeTime(state.v2.time));
}

/** Whether there is any file or directory. */
export function hasNodes(map: ByteMap): boolean {
  let isThere = false;
  map.scan(Table.V2, boundsOfKind(KIND.node), () => {
    isThere = true;
    return false;
  });
  return isThere;
}

/** Removes all that there is of a tree without nodes: its events, its index and its time. */
export function dropV2({ map, v2 }: Pick<V2State, 'map' | 'v2'>): void {
  const keys: Buffer[] = [];
  map.scan(Table.V2, ALL_PAIRS, (key) => {
    keys.push(Buffer.from(key));
    return true;
  });
  for (const key of keys) map.delete(Table.V2, key);
  Object.assign(v2, createTable(NO_V2_TIME));
}

/** CRC-32 of the table, on top of another one. */
export function hashV2(state: V2State, before: number): number {
  let hash = before;
  const add = (key: Buffer, record: Buffer): boolean => {
    hash = crc32(record, crc32(key, hash));
    return true;
  };
  state.map.scan(Table.V2, boundsOfKind(KIND.expiration), add);
  hash = hashHistory(state, hash);
  state.map.scan(Table.V2, boundsOfKind(KIND.node), add);
  return crc32(encodeTime(state.v2.time), hash);
}

/** What is at a path; undefined for nothing. */
export function findNode(state: V2State, path: string): V2Record | undefined {
  if (path === '/') return ROOT_RECORD;
  const record = state.map.get(Table.V2, nodeKey(state, path));
  return record === undefined ? undefined : decodeNode(record);
}

/**
 * Puts a node where there was another, or none, and keeps in step what says when it runs out.
 * @param before what is there; undefined for nothing
 * @param after what is to be there; undefined for nothing
 */
export function replaceNode(
  state: V2State,
  path: string,
  before: V2Record | undefined,
  after: V2Record | undefined,
): void {
  const { map, v2 } = state;
  const endedMs = before?.expirationMs ?? 0;
  const expirationMs = after?.expirationMs ?? 0;
  if (endedMs !== expirationMs) {
    if (endedMs !== 0) map.delete(Table.V2, expirationKey(state, endedMs, path));
    if (expirationMs !== 0) map.put(Table.V2, expirationKey(state, expirationMs, path), NO_VALUE);
    if (endedMs === v2.nextExpirationMs) v2.nextExpirationMs = undefined;
    else if (expirationMs !== 0 && v2.nextExpirationMs !== undefined) {
      v2.nextExpirationMs = Math.min(v2.nextExpirationMs, expirationMs);
    }
  }
  const key = nodeKey(state, path);
  if (after === undefined) map.delete(Table.V2, key);
  else map.put(Table.V2, key, encodeNode(state, after));
}

/**
 * Visits what lies some levels below a directory, in the order of their paths, until `visit`
 * returns false.
 * @param levels 1 for the names in the directory itself
 * @param behind only paths behind this one; empty for all
 */
export function scanLevel(
  { map }: V2State,
  directory: string,
  levels: number,
  visit: (path: string, record: V2Record) => boolean,
  behind = '',
): void {
  const bounds = levelBounds(directory, levels);
  const head = bounds.from.subarray(0, NODE_KEY_HEAD_BYTES);
  const from = behind === '' ? bounds.from : Buffer.concat([head, Buffer.from(`${behind}\0`)]);
  map.scan(Table.V2, { ...bounds, from }, (key, record) =>
    visit(key.toString('utf8', NODE_KEY_HEAD_BYTES), decodeNode(record)),
  );
}

/** The next that runs out, and when; undefined when nothing does. */
export function nextExpiring(
  state: V2State,
): { readonly path: string; readonly expirationMs: number } | undefined {
  const { v2, map } = state;
  if (v2.nextExpirationMs === Number.POSITIVE_INFINITY) return undefined;
  let next: { readonly path: string; readonly expirationMs: number } | undefined;
  map.scan(Table.V2, boundsOfKind(KIND.expiration), (key) => {
    next = {
      path: key.toString('utf8', EXPIRATION_HEAD_BYTES),
      expirationMs: readCounter(key, 1),
    };
    return false;
  });
  v2.nextExpirationMs = next?.expirationMs ?? Number.POSITIVE_INFINITY;
  return next;
}

function createTable(time: V2Time): V2Table {
  return { ...createHistory(), time, nextExpirationMs: undefined, removal: undefined };
}

function encodeTime({ clockMs, wallMs }: V2Time): Buffer {
  const bytes = Buffer.alloc(TIME_BYTES);
  bytes.writeBigUInt64BE(BigInt(clockMs));
  bytes.writeBigUInt64BE(BigInt(wallMs), 8);
  return bytes;
}

function loadTime(map: ByteMap): V2Time {
  const record = map.get(Table.V2, TIME_KEY);
  if (record === undefined || record.length !== TIME_BYTES) return NO_V2_TIME;
  return { clockMs: readCounter(record, 0), wallMs: readCounter(record, 8) };
}

function boundsOfKind(kind: number): ScanBounds {
  return { from: Buffer.of(kind), to: Buffer.of(kind + 1), reverse: false };
}

function levelBounds(directory: string, levels: number): ScanBounds {
  const prefix = directory === '/' ? '/' : `${directory}/`;
  const from = Buffer.allocUnsafe(NODE_KEY_HEAD_BYTES + Buffer.byteLength(prefix));
  from[0] = KIND.node;
  from[1] = namesOf(directory) + levels;
  from.write(prefix, NODE_KEY_HEAD_BYTES);
  const to = Buffer.from(from);
  to[to.length - 1] = SLASH + 1;
  return { from, to, reverse: false };
}

function nodeKey({ arena }: V2State, path: string): Buffer {
  const offset = beginKey(arena, KIND.node, NODE_KEY_HEAD_BYTES, path);
  arena.bytes[offset] = namesOf(path);
  return arena.piece();
}

function expirationKey({ arena }: V2State, expirationMs: number, path: string): Buffer {
  const offset = beginKey(arena, KIND.expiration, EXPIRATION_HEAD_BYTES, path);
  writeCounter(arena.view, offset, expirationMs);
  return arena.piece();
}

/** Makes a key in the arena; returns where that goes which is between the kind and the path. */
function beginKey(arena: Arena, kind: number, headBytes: number, path: string): number {
  const offset = arena.reserve(headBytes + bytesOfText(path));
  arena.bytes[offset] = kind;
  writeText(arena.bytes, offset + headBytes, path);
  return offset + 1;
}

function encodeNode({ arena }: V2State, record: V2Record): Buffer {
  const offset = arena.reserve(NODE_HEAD_BYTES + record.value.length);
  arena.bytes[offset] = record.isDirectory ? 1 : 0;
  writeCounter(arena.view, offset + 1, record.modifiedIndex);
  writeCounter(arena.view, offset + 9, record.createdIndex);
  writeCounter(arena.view, offset + 17, record.expirationMs);
  arena.bytes.set(record.value, offset + NODE_HEAD_BYTES);
  return arena.piece();
}

function decodeNode(record: Buffer): V2Record {
  return {
    isDirectory: record[0] === 1,
    modifiedIndex: readCounter(record, 1),
    createdIndex: readCounter(record, 9),
    expirationMs: readCounter(record, 17),
    value: record.subarray(NODE_HEAD_BYTES),
  };
}

/** How many names a path has. */
function namesOf(path: string): number {
  if (path === '/') return 0;
  let names = 0;
  for (let at = 0; at < path.length; at += 1) if (path.charCodeAt(at) === SLASH) names += 1;
  return names;
}
