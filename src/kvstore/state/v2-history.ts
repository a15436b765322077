/**
 * The recent events of the v2 tree, for clients that wait from a past index. Events are stored in
 * blocks, so that adding or evicting one needs no map write of its own:
 *
 *   V2   'h', index u64   -> the event with that index and the following ones (model/v2-events.ts)
 *
 * The last block is built in memory. It is written when it is full, and in its partial state when a
 * flush begins. A block is deleted when its last event is evicted.
 *
 * Invariants: the history holds the latest events without gaps, as many as the limits allow, and
 * always the newest. Block boundaries depend only on the events, so members have the same blocks.
 */

import { type ByteMap, type ScanBounds, Table, type V2Event } from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { crc32 } from '../../base/crc32.ts';
import { NumberTable } from '../../base/number-table.ts';
import { decodeV2Event, encodeV2Event, visitV2Events } from '../../model/v2-events.ts';
import { isCounter, readCounter } from '../records/key.ts';

/** The first byte of every block's key. */
export const BLOCK_KIND = 0x68;

const KEY_BYTES = 9;

/** Size at which a block is full. Reading one event reads its whole block. */
const BLOCK_BYTES = 15 * 1024;

const BLOCKS: ScanBounds = {
  from: Buffer.of(BLOCK_KIND),
  to: Buffer.of(BLOCK_KIND + 1),
  reverse: false,
};

/** Limits on the size of the history. */
export type V2HistoryLimits = {
  readonly v2HistoryEventsMax: number;
  readonly v2HistoryBytesMax: number;
};

/** In-memory summary of an event: which path it affects, and where it is stored. */
export type RetainedEvent = {
  readonly key: string;
  /** Whether the event removed a directory and its contents. */
  readonly isDirectoryRemoved: boolean;
  readonly isRefresh: boolean;
  /** The index of the first event in its block. */
  readonly block: number;
  readonly offset: number;
  readonly sizeBytes: number;
};

/** The in-memory state of the history. */
export type V2History = {
  /** The index of the newest event. */
  index: number;
  /** The index of the oldest retained event; `index` + 1 if there is none. */
  oldestIndex: number;
  /** Bytes of the events kept. */
  keptBytes: number;
  /** The events kept, by their indexes. */
  readonly retained: NumberTable<RetainedEvent>;
  /** The index of the newest event written to the map. */
  savedIndex: number;
  /** The events of the last block while it is not full, and their bytes. */
  openBlock: Buffer[];
  openBlockBytes: number;
};

/** The parts of the store's state that the history uses. */
export type HistoryState = {
  readonly map: ByteMap;
  readonly v2: V2History;
  readonly limits: V2HistoryLimits;
};

/** Creates an empty history. */
export function createHistory(): V2History {
  const retained = new NumberTable<RetainedEvent>();
  return {
    index: 0,
    oldestIndex: 1,
    keptBytes: 0,
    retained,
    savedIndex: 0,
    openBlock: [],
    openBlockBytes: 0,
  };
}

/** Loads an empty history from its map. Returns false if the stored blocks are malformed. */
export function loadHistory(state: HistoryState): boolean {
  const { map, v2 } = state;
  let isValid = true;
  map.scan(Table.V2, BLOCKS, (key, bytes) => {
    const block = readCounter(key, 1);
    if (v2.index === 0) {
      v2.oldestIndex = block;
      v2.index = block - 1;
    }
    beginBlock(v2);
    isValid =
      block === v2.index + 1 && visitV2Events(bytes, (...each) => appendToBlock(v2, ...each));
    return isValid;
  });
  if (!isValid) return false;
  v2.savedIndex = v2.index;
  if (v2.openBlockBytes >= BLOCK_BYTES) beginBlock(v2);
  evictOldest(state);
  return true;
}

/** Returns whether a key and a value are a well-formed history block. */
export function isBlockPair(key: Buffer, bytes: Buffer): boolean {
  if (key.length !== KEY_BYTES || !isCounter(key, 1)) return false;
  return readCounter(key, 1) > 0 && visitV2Events(bytes, () => {});
}

/** Appends an event, which must have the next index, and evicts the oldest beyond the limits. */
export function addEvent(state: HistoryState, event: V2Event): void {
  const { v2 } = state;
  const index = event.node.modifiedIndex;
  assert(index === v2.index + 1, 'each event has the next index', index, v2.index);
  const record = encodeV2Event(event);
  // A large event gets its own block, so that reading a small event does not load it too.
  if (record.length >= BLOCK_BYTES) endBlock(state);
  appendToBlock(v2, event, record);
  if (v2.openBlockBytes >= BLOCK_BYTES) endBlock(state);
  evictOldest(state);
}

/** Drops all events, and continues at a later index. */
export function restartHistory(state: HistoryState, index: number, timeMs: number): void {
  const { map, v2 } = state;
  const blocks = new Set([...v2.retained.values()].map(({ block }) => block));
  for (const block of blocks) map.delete(Table.V2, keyOf(block));
  Object.assign(v2, createHistory(), { index: index - 1, oldestIndex: index });
  addEvent(state, firstEvent(index, timeMs));
}

/** Returns the only pair of a history that has dropped a block and all before it. */
export function clearedAfter(key: Buffer, bytes: Buffer): [key: Buffer, block: Buffer] {
  let index = readCounter(key, 1);
  let timeMs = 0;
  visitV2Events(bytes, (event) => {
    index += 1;
    timeMs = event.timeMs;
  });
  return [keyOf(index), encodeV2Event(firstEvent(index, timeMs))];
}

/**
 * The newest event holds the index, so a cleared history begins with one: a refresh of the root,
 * which no client is sent. It needs an index of its own, or a wait would miss the event there.
 */
function firstEvent(index: number, timeMs: number): V2Event {
  const node = {
    key: '/',
    isDirectory: true,
    value: undefined,
    nodes: undefined,
    expirationMs: undefined,
    modifiedIndex: index,
    createdIndex: 0,
  };
  return { action: 'update', timeMs, node, prevNode: undefined, isRefresh: true };
}

/** Writes the last block, even if it is not full. */
export function saveHistory({ map, v2 }: HistoryState): void {
  if (v2.savedIndex === v2.index) return;
  map.put(Table.V2, keyOf(openBlockIndex(v2)), Buffer.concat(v2.openBlock));
  v2.savedIndex = v2.index;
}

/** Returns the retained event with this index. */
export function eventAt({ map, v2 }: HistoryState, index: number): V2Event {
  const { block, offset, sizeBytes } = retainedAt(v2, index);
  const record =
    block === openBlockIndex(v2)
      ? v2.openBlock[index - block]
      : map.get(Table.V2, keyOf(block))?.subarray(offset, offset + sizeBytes);
  const event = record === undefined ? undefined : decodeV2Event(record);
  if (event === undefined) throw map.recordCorruption(`v2 event ${index} is missing`);
  return event;
}

/** Returns the CRC-32 of the retained events, saved or not, continued from `before`. */
export function hashHistory({ map, v2 }: HistoryState, before: number): number {
  let hash = before;
  let index = 0;
  const add = (record: Buffer): void => {
    if (index >= v2.oldestIndex) hash = crc32(record, crc32(keyOf(index), hash));
    index += 1;
  };
  map.scan(Table.V2, { ...BLOCKS, to: keyOf(openBlockIndex(v2)) }, (key, bytes) => {
    index = readCounter(key, 1);
    return visitV2Events(bytes, (_, record) => add(record));
  });
  index = openBlockIndex(v2);
  for (const record of v2.openBlock) add(record);
  return hash;
}

function endBlock(state: HistoryState): void {
  saveHistory(state);
  beginBlock(state.v2);
}

function beginBlock(history: V2History): void {
  history.openBlock = [];
  history.openBlockBytes = 0;
}

function appendToBlock(
  history: V2History,
  { node, action, isRefresh }: V2Event,
  record: Buffer,
): void {
  const block = openBlockIndex(history);
  const offset = history.openBlockBytes;
  const sizeBytes = record.length;
  const { key } = node;
  const isDirectoryRemoved = node.isDirectory && (action === 'delete' || action === 'expire');
  history.index += 1;
  history.retained.set(history.index, {
    key,
    isDirectoryRemoved,
    isRefresh,
    block,
    offset,
    sizeBytes,
  });
  history.keptBytes += sizeBytes;
  history.openBlock.push(record);
  history.openBlockBytes += sizeBytes;
}

function evictOldest({ map, v2, limits }: HistoryState): void {
  while (
    v2.oldestIndex < v2.index &&
    (v2.retained.size > limits.v2HistoryEventsMax || v2.keptBytes > limits.v2HistoryBytesMax)
  ) {
    const { block, sizeBytes } = retainedAt(v2, v2.oldestIndex);
    v2.keptBytes -= sizeBytes;
    v2.retained.delete(v2.oldestIndex);
    v2.oldestIndex += 1;
    if (retainedAt(v2, v2.oldestIndex).block !== block) map.delete(Table.V2, keyOf(block));
  }
}

function retainedAt({ retained }: V2History, index: number): RetainedEvent {
  const event = retained.get(index);
  assert(event !== undefined, 'the v2 event history has no gap', index);
  return event;
}

/** Returns the index of the first event in the in-memory block. */
function openBlockIndex({ index, openBlock }: V2History): number {
  return index + 1 - openBlock.length;
}

function keyOf(index: number): Buffer {
  const key = Buffer.allocUnsafe(KEY_BYTES);
  key[0] = BLOCK_KIND;
  key.writeBigUInt64BE(BigInt(index), 1);
  return key;
}
