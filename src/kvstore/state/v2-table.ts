/**
 * The storage layout of the tree of etcd's v2 API (include/v2.ts):
 *
 *   V2   'e', time u64, path      -> nothing: the node expires at that time
 *        'h', index u64           -> events (v2-history.ts)
 *        'n', depth u8, path      -> directory u8 | modified u64 | created u64 | expires u64, or 0
 *                                    | value
 *        't'                      -> the time of the latest entry: clock u64 | wall clock u64
 *
 * Expiration times use the tree's clock (V2Time); events use the wall clock. Node keys start with
 * the path's depth, so a directory's children are contiguous and sorted, and so is each deeper
 * level of its subtree.
 *
 * Invariants: every ancestor of a node is a directory. There is exactly one 'e' pair per node with
 * an expiration time.
 */

import {
  type ByteMap,
  NO_V2_TIME,
  type ScanBounds,
  Table,
  type V2Time,
} from '../../../include/kvstore.ts';
import { crc32 } from '../../base/crc32.ts';
import { utf8Length, writeText } from '../../base/text.ts';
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

/** The stored form of a file or directory. */
export type V2Record = {
  readonly isDirectory: boolean;
  readonly modifiedIndex: number;
  readonly createdIndex: number;
  /** Expiration time on the tree's clock; 0 for never. */
  readonly expirationMs: number;
  /** Empty for a directory. */
  readonly value: Buffer;
};

/** The parts of the store's state that the v2 tree uses. */
export type V2State = {
  readonly map: ByteMap;
  readonly arena: Arena;
  readonly v2: V2Table;
  readonly limits: V2HistoryLimits;
};

/** The in-memory state of the v2 tree. */
export type V2Table = V2History & {
  /** The time carried by the latest v2 entry. It is written when a flush begins. */
  time: V2Time;
  /** The earliest expiration time; infinity for none, undefined if not yet looked up. */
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

/** Reads the V2 table of a map that was just opened. Returns undefined if it is malformed. */
export function loadV2(map: ByteMap, limits: V2HistoryLimits): V2Table | undefined {
  const removal = loadV2Removal(map);
  if (removal === false) return undefined;
  const v2 = { ...createTable(loadTime(map)), removal };
  return loadHistory({ map, v2, limits }) ? v2 : undefined;
}

/** Returns whether a key and a record are a well-formed pair of the V2 table. */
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

/** Writes the state held only in memory: the newest events, and the time if an entry set it. */
export function saveV2(state: V2State): void {
  saveHistory(state);
  if (state.v2.time !== NO_V2_TIME) state.map.put(Table.V2, TIME_KEY, encodeTime(state.v2.time));
}

/** Returns whether a key of the table is that of a file or directory. */
export function isNodeKey(key: Buffer): boolean {
  return key[0] === KIND.node;
}

/** Returns whether the tree has any file or directory. */
export function hasNodes(map: ByteMap): boolean {
  let exists = false;
  map.scan(Table.V2, boundsOfKind(KIND.node), () => {
    exists = true;
    return false;
  });
  return exists;
}

/** Clears the events, index and time of a tree that has no nodes. */
export function dropV2({ map, v2 }: Pick<V2State, 'map' | 'v2'>): void {
  const keys: Buffer[] = [];
  map.scan(Table.V2, ALL_PAIRS, (key) => {
    keys.push(Buffer.from(key));
    return true;
  });
  for (const key of keys) map.delete(Table.V2, key);
  Object.assign(v2, createTable(NO_V2_TIME));
}

/** Returns the CRC-32 of the V2 table, continued from `before`. */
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

/** Returns the node at a path, or undefined. */
export function findNode(state: V2State, path: string): V2Record | undefined {
  if (path === '/') return ROOT_RECORD;
  const record = state.map.get(Table.V2, nodeKey(state, path));
  return record === undefined ? undefined : decodeNode(record);
}

/**
 * Creates, replaces or deletes the node at a path, and updates the expiration index.
 * @param before the current node; undefined if there is none
 * @param after the new node; undefined to delete
 */
export function replaceNode(
  state: V2State,
  path: string,
  before: V2Record | undefined,
  after: V2Record | undefined,
): void {
  moveExpiration(state, path, before?.expirationMs ?? 0, after?.expirationMs ?? 0);
  const key = nodeKey(state, path);
  if (after === undefined) state.map.delete(Table.V2, key);
  else state.map.put(Table.V2, key, encodeNode(state, after));
}

/** Replaces a node's entry in the expiration index. A time of 0 has no entry. */
function moveExpiration(state: V2State, path: string, endedMs: number, expirationMs: number): void {
  if (endedMs === expirationMs) return;
  const { map, v2 } = state;
  if (endedMs !== 0) map.delete(Table.V2, expirationKey(state, endedMs, path));
  if (expirationMs !== 0) map.put(Table.V2, expirationKey(state, expirationMs, path), NO_VALUE);
  if (endedMs === v2.nextExpirationMs) v2.nextExpirationMs = undefined;
  else if (expirationMs !== 0 && v2.nextExpirationMs !== undefined) {
    v2.nextExpirationMs = Math.min(v2.nextExpirationMs, expirationMs);
  }
}

/**
 * Visits the nodes exactly `levels` below a directory, in path order, until `visit` returns false.
 * @param levels 1 for the directory's children
 * @param afterPath the path to resume after; empty to start at the first
 */
export function scanLevel(
  { map }: V2State,
  directory: string,
  levels: number,
  visit: (path: string, record: V2Record) => boolean,
  afterPath = '',
): void {
  map.scan(Table.V2, levelBounds(directory, levels, afterPath), (key, record) =>
    visit(pathOf(key), decodeNode(record)),
  );
}

/**
 * Deletes the nodes that scanLevel would visit, without decoding them. Returns their keys.
 * @param take receives the bytes of each path and value, and returns false to stop after that node
 */
export function deleteOnLevel(
  state: V2State,
  directory: string,
  levels: number,
  take: (sizeBytes: number) => boolean,
  afterPath: string,
): readonly Buffer[] {
  const { map } = state;
  // A scan may not change what it visits.
  const keys: Buffer[] = [];
  const expirationsMs: number[] = [];
  const bounds = { ...levelBounds(directory, levels, afterPath), lends: true };
  map.scan(Table.V2, bounds, (key, record) => {
    keys.push(key);
    expirationsMs.push(readCounter(record, 17));
    return take(key.length - NODE_KEY_HEAD_BYTES + record.length - NODE_HEAD_BYTES);
  });
  for (let slot = 0; slot < keys.length; slot += 1) {
    const key = keys[slot]!;
    if (expirationsMs[slot] !== 0) moveExpiration(state, pathOf(key), expirationsMs[slot]!, 0);
    map.delete(Table.V2, key);
  }
  return keys;
}

/** Returns the path in a node's key. */
export function pathOf(key: Buffer): string {
  return key.toString(undefined, NODE_KEY_HEAD_BYTES);
}

/** Returns the path and time of the node that expires next, or undefined if none expires. */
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

function levelBounds(directory: string, levels: number, afterPath: string): ScanBounds {
  const keyOf = (text: string): Buffer => {
    const key = Buffer.allocUnsafe(NODE_KEY_HEAD_BYTES + Buffer.byteLength(text));
    key[0] = KIND.node;
    key[1] = depthOf(directory) + levels;
    key.write(text, NODE_KEY_HEAD_BYTES);
    return key;
  };
  const stem = directory === '/' ? '' : directory;
  const from = keyOf(afterPath === '' ? `${stem}/` : `${afterPath}\0`);
  // The digit zero follows the slash in ASCII.
  return { from, to: keyOf(`${stem}0`), reverse: false };
}

function nodeKey({ arena }: V2State, path: string): Buffer {
  const offset = beginKey(arena, KIND.node, NODE_KEY_HEAD_BYTES, path);
  arena.bytes[offset] = depthOf(path);
  return arena.piece();
}

function expirationKey({ arena }: V2State, expirationMs: number, path: string): Buffer {
  const offset = beginKey(arena, KIND.expiration, EXPIRATION_HEAD_BYTES, path);
  writeCounter(arena.view, offset, expirationMs);
  return arena.piece();
}

/** Builds a key in the arena. Returns the offset of the field between the kind and the path. */
function beginKey(arena: Arena, kind: number, headBytes: number, path: string): number {
  const offset = arena.reserve(headBytes + utf8Length(path));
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

/** Returns the depth of a path: its number of components. */
function depthOf(path: string): number {
  if (path === '/') return 0;
  let depth = 0;
  for (let at = 0; at < path.length; at += 1) if (path.charCodeAt(at) === SLASH) depth += 1;
  return depth;
}
