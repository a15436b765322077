/**
 * Stores keys that are too long for an LMDB page. They are split into pieces, which form a trie in
 * the LongKeys table. A *group* is a node of the trie, a *mark* points to a group, and a *place* is
 * a key of LongKeys:
 *
 *   table u8                    -> mark of the root group of that table's long keys
 *   group u48, piece            -> mark of the child group; the piece has PIECE_BYTES
 *   group u48, rest of a key    -> the key's value; the rest is shorter than a piece, maybe empty
 *   ff                          -> the last group number allocated, u48
 *
 *   mark    group u48 | number of keys under that group u48
 *
 * Pieces sort like their keys, so a scan descends into a group when it reaches the group's mark.
 * Common prefixes are stored once. The cost of accessing a key depends only on its own length, and
 * a count reads one mark for all keys that share that prefix.
 *
 * Invariant: a mark exists as long as there is a key under it.
 */

import { type ScanBounds, Table, type VisitPair } from '../../../include/kvstore.ts';
import { keyAfterPrefix } from '../../base/key-prefix.ts';

/** The longest key that is stored whole in its table: LMDB's limit with 4 KiB pages. */
export const WHOLE_KEY_BYTES_MAX = 1_978;

/** Size of a piece. Four pieces and their marks fill a page. */
export const PIECE_BYTES = 960;

/** Bytes of a number of 48 bits. */
export const NUMBER_BYTES = 6;

const LAST_GROUP = Buffer.of(0xff);

/** A map that pieces are read from. */
export type PieceSource = {
  readonly get: (table: Table, key: Buffer) => Buffer | undefined;
  readonly scan: (table: Table, bounds: ScanBounds, visit: VisitPair) => void;
};

/** A map that pieces are written to. */
export type PieceTarget = PieceSource & {
  readonly write: (table: Table, key: Buffer, value: Buffer | undefined) => void;
};

/** A pointer to a group, with the number of keys under it. */
export type Mark = { readonly group: number; readonly keyCount: number };

/** A mark and its key in LongKeys. */
type Step = Mark & { readonly pieceKey: Buffer };

/** Returns whether a key is too long to be stored whole. */
export function isLong({ length }: Buffer): boolean {
  return length > WHOLE_KEY_BYTES_MAX;
}

/** Returns equivalent bounds for the keys stored whole, or undefined if none can match. */
export function boundsOfWhole(bounds: ScanBounds): ScanBounds | undefined {
  const { from, to } = bounds;
  if (!isLong(from) && (to === undefined || !isLong(to))) return bounds;
  const lower = isLong(from) ? nextWhole(from) : from;
  return lower && { ...bounds, from: lower, to: to && isLong(to) ? nextWhole(to) : to };
}

/** Returns the smallest whole key that sorts after a long key, or undefined if there is none. */
function nextWhole(key: Buffer): Buffer | undefined {
  return keyAfterPrefix(key.subarray(0, WHOLE_KEY_BYTES_MAX));
}

/** Returns whether a table has long keys. */
export function hasLongKeys(source: PieceSource, table: Table): boolean {
  return readMark(source, rootPieceKey(table)) !== undefined;
}

/** Returns the value of a long key, or undefined if it is absent. */
export function getLong(source: PieceSource, table: Table, key: Buffer): Buffer | undefined {
  let mark = readMark(source, rootPieceKey(table));
  let offset = 0;
  for (; mark !== undefined && offset + PIECE_BYTES <= key.length; offset += PIECE_BYTES) {
    mark = readMark(source, pieceKeyOf(mark.group, key, offset));
  }
  return mark && source.get(Table.LongKeys, pieceKeyOf(mark.group, key, offset));
}

/** Writes a long key, or deletes it if `value` is undefined. Both buffers are borrowed. */
export function writeLong(
  target: PieceTarget,
  table: Table,
  key: Buffer,
  value: Buffer | undefined,
): void {
  const steps = findSteps(target, table, key, value !== undefined);
  const last = steps?.at(-1);
  if (steps === undefined || last === undefined) return;
  const end = pieceKeyOf(last.group, key, (steps.length - 1) * PIECE_BYTES);
  const exists = last.keyCount > 0 && target.get(Table.LongKeys, end) !== undefined;
  if (exists || value !== undefined) target.write(Table.LongKeys, end, value);
  if (exists === (value !== undefined)) return;
  const change = exists ? -1 : 1;
  for (const { pieceKey, group, keyCount } of steps) {
    const mark = keyCount + change === 0 ? undefined : encodeNumbers(group, keyCount + change);
    target.write(Table.LongKeys, pieceKey, mark);
  }
}

/**
 * Returns the marks on the path from the root to a key.
 * @param shouldCreate whether to allocate missing groups; if false, a missing mark yields undefined
 */
function findSteps(
  target: PieceTarget,
  table: Table,
  key: Buffer,
  shouldCreate: boolean,
): Step[] | undefined {
  const steps: Step[] = [];
  let newGroup: number | undefined;
  let pieceKey = rootPieceKey(table);
  for (let offset = 0; ; offset += PIECE_BYTES) {
    // A newly allocated group is empty, so skip the lookup.
    let mark = newGroup === undefined ? readMark(target, pieceKey) : undefined;
    if (mark === undefined) {
      if (!shouldCreate) return undefined;
      newGroup = (newGroup ?? lastGroup(target)) + 1;
      mark = { group: newGroup, keyCount: 0 };
    }
    steps.push({ ...mark, pieceKey });
    if (offset + PIECE_BYTES > key.length) break;
    pieceKey = pieceKeyOf(mark.group, key, offset);
  }
  if (newGroup !== undefined) target.write(Table.LongKeys, LAST_GROUP, encodeNumbers(newGroup));
  return steps;
}

/** Returns the mark stored under a LongKeys key, or undefined. */
export function readMark(source: PieceSource, pieceKey: Buffer): Mark | undefined {
  const value = source.get(Table.LongKeys, pieceKey);
  return value && decodeMark(value);
}

/** Decodes a mark. */
export function decodeMark(value: Buffer): Mark {
  return {
    group: value.readUIntBE(0, NUMBER_BYTES),
    keyCount: value.readUIntBE(NUMBER_BYTES, NUMBER_BYTES),
  };
}

function lastGroup(source: PieceSource): number {
  return source.get(Table.LongKeys, LAST_GROUP)?.readUIntBE(0, NUMBER_BYTES) ?? 0;
}

/** Returns the LongKeys key of the mark of a table's root group. */
export function rootPieceKey(table: Table): Buffer {
  return Buffer.of(table);
}

/** Returns the LongKeys key of the piece at `offset` in `key`. The last piece is shorter. */
export function pieceKeyOf(group: number, key: Buffer, offset: number): Buffer {
  const pieceBytes = Math.min(PIECE_BYTES, key.length - offset);
  const pieceKey = Buffer.allocUnsafe(NUMBER_BYTES + pieceBytes);
  pieceKey.writeUIntBE(group, 0, NUMBER_BYTES);
  key.copy(pieceKey, NUMBER_BYTES, offset, offset + pieceBytes);
  return pieceKey;
}

/** Encodes numbers as consecutive big-endian u48 values. */
export function encodeNumbers(...all: readonly number[]): Buffer {
  const bytes = Buffer.allocUnsafe(all.length * NUMBER_BYTES);
  for (const [slot, each] of all.entries()) {
    bytes.writeUIntBE(each, slot * NUMBER_BYTES, NUMBER_BYTES);
  }
  return bytes;
}
