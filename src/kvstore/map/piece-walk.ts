/** Iterates over long keys (long-keys.ts) in order, and counts them. */

import { type PartialCount, type ScanBounds, Table } from '../../../include/kvstore.ts';
import { keyAfter } from '../../base/key-prefix.ts';
import {
  decodeMark,
  encodeNumbers,
  NUMBER_BYTES,
  PIECE_BYTES,
  type PieceSource,
  pieceKeyOf,
  readMark,
  rootPieceKey,
} from './long-keys.ts';
import type { PairCursor } from './pair-cursor.ts';

/** Pieces read per batch. Batches start small and grow. */
const READ_PIECES_MIN = 4;
const READ_PIECES_MAX = 256;

/** Sorts after every piece of a group. */
const AFTER_ALL_PIECES = Buffer.alloc(PIECE_BYTES + 1, 0xff);

/** One pair of LongKeys: a mark, or the end of a key with its value. */
type Piece = { readonly pieceKey: Buffer; readonly value: Buffer };

/**
 * Counts a table's long keys within bounds, in ascending order.
 * @param piecesMax approximate limit on the pieces examined
 */
export function countLong(
  source: PieceSource,
  table: Table,
  bounds: ScanBounds,
  piecesMax: number,
): PartialCount {
  const walk = new PieceWalk(source, table, bounds);
  let count = 0;
  let pieces = 0;
  for (let piece = walk.next(); piece !== undefined; piece = walk.next()) {
    const isPartial = isMark(piece) && walk.containsBound(piece);
    if (isPartial) {
      walk.descend(piece);
      continue;
    }
    if (pieces >= piecesMax && pieces > 0) return { count, rest: walk.keyOf(piece) };
    pieces += 1;
    count += isMark(piece) ? decodeMark(piece.value).keyCount : 1;
  }
  return { count, rest: undefined };
}

/** A cursor over the long keys of a table. */
export class LongKeyCursor implements PairCursor {
  key: Buffer | undefined;
  value: Buffer | undefined;
  readonly #walk: PieceWalk;

  /** @param bounds not empty */
  constructor(source: PieceSource, table: Table, bounds: ScanBounds) {
    this.#walk = new PieceWalk(source, table, bounds);
    this.advance();
  }

  advance(): void {
    let piece = this.#walk.next();
    while (piece !== undefined && isMark(piece)) {
      this.#walk.descend(piece);
      piece = this.#walk.next();
    }
    this.key = piece && this.#walk.keyOf(piece);
    this.value = piece?.value;
  }

  close(): void {}
}

/** The iteration state of one group (trie node). */
type Group = {
  /** The scan's bounds; each is undefined unless it falls within this group. */
  readonly from: Buffer | undefined;
  readonly to: Buffer | undefined;
  /** The current batch of pieces, and the slot of the next one. */
  readonly pieces: Piece[];
  slot: number;
  /** The bounds of the unread pieces; undefined if there are none. */
  rest: ScanBounds | undefined;
  readMax: number;
};

/** Iterates in order over the pieces within key bounds. The caller chooses when to descend. */
class PieceWalk {
  readonly #source: PieceSource;
  readonly #isReverse: boolean;
  /** The path from the root group to the current one. */
  readonly #groups: Group[] = [];
  /** Starts with the key prefix of the current group. The remaining bytes are unused. */
  #start: Buffer = Buffer.alloc(4 * PIECE_BYTES);

  constructor(source: PieceSource, table: Table, bounds: ScanBounds) {
    this.#source = source;
    this.#isReverse = bounds.reverse;
    const first = readMark(source, rootPieceKey(table));
    if (first !== undefined) this.#enter(first.group, bounds.from, bounds.to);
  }

  /** Returns the next piece, leaving exhausted groups. It does not descend into marks. */
  next(): Piece | undefined {
    for (;;) {
      const group = this.#groups.at(-1);
      if (group === undefined) return undefined;
      if (group.slot === group.pieces.length) this.#read(group);
      const piece = group.pieces[group.slot];
      if (piece !== undefined) {
        group.slot += 1;
        return piece;
      }
      this.#groups.pop();
    }
  }

  /** Enters the group of the mark that `next` just returned. */
  descend(piece: Piece): void {
    const { from, to } = this.#groups.at(-1)!;
    const lower = this.#leadsInto(from, piece) ? from : undefined;
    const upper = this.#leadsInto(to, piece) ? to : undefined;
    const end = this.#groups.length * PIECE_BYTES;
    if (end > this.#start.length) {
      this.#start = Buffer.concat([this.#start], 2 * end);
    }
    piece.pieceKey.copy(this.#start, end - PIECE_BYTES, NUMBER_BYTES);
    this.#enter(decodeMark(piece.value).group, lower, upper);
  }

  /** Returns whether some keys under the mark that `next` just returned may be out of bounds. */
  containsBound(piece: Piece): boolean {
    const { from, to } = this.#groups.at(-1)!;
    return this.#leadsInto(from, piece) || this.#leadsInto(to, piece);
  }

  /** Returns the key that ends with the piece that `next` just returned. */
  keyOf({ pieceKey }: Piece): Buffer {
    const startBytes = (this.#groups.length - 1) * PIECE_BYTES;
    const key = Buffer.allocUnsafe(startBytes + pieceKey.length - NUMBER_BYTES);
    this.#start.copy(key, 0, 0, startBytes);
    pieceKey.copy(key, startBytes, NUMBER_BYTES);
    return key;
  }

  /** Returns whether a bound within the current group falls under the given piece. */
  #leadsInto(bound: Buffer | undefined, { pieceKey }: Piece): boolean {
    const end = this.#groups.length * PIECE_BYTES;
    if (bound === undefined || bound.length <= end) return false;
    return bound.compare(pieceKey, NUMBER_BYTES, pieceKey.length, end - PIECE_BYTES, end) === 0;
  }

  /** Enters a group. Pass undefined for a bound that does not fall within it. */
  #enter(group: number, from: Buffer | undefined, to: Buffer | undefined): void {
    const offset = this.#groups.length * PIECE_BYTES;
    const lower = from === undefined ? encodeNumbers(group) : pieceKeyOf(group, from, offset);
    let upper: Buffer = Buffer.concat([encodeNumbers(group), AFTER_ALL_PIECES]);
    if (to !== undefined) {
      upper = pieceKeyOf(group, to, offset);
      // Some of the keys that begin with this piece come before the bound.
      if (to.length > offset + PIECE_BYTES) upper = keyAfter(upper);
    }
    const rest = { from: lower, to: upper, reverse: this.#isReverse };
    this.#groups.push({ from, to, pieces: [], slot: 0, rest, readMax: READ_PIECES_MIN });
  }

  #read(group: Group): void {
    const { pieces, rest, readMax } = group;
    if (rest === undefined) return;
    pieces.length = 0;
    group.slot = 0;
    this.#source.scan(Table.LongKeys, rest, (pieceKey, value) => {
      // Copy the value, which may be lent.
      pieces.push({ pieceKey, value: Buffer.from(value) });
      return pieces.length < readMax;
    });
    const last = pieces.at(-1)?.pieceKey;
    if (last === undefined || pieces.length < readMax) group.rest = undefined;
    else if (rest.reverse) group.rest = { ...rest, to: last };
    else group.rest = { ...rest, from: keyAfter(last) };
    group.readMax = Math.min(4 * readMax, READ_PIECES_MAX);
  }
}

function isMark({ pieceKey }: Piece): boolean {
  return pieceKey.length === NUMBER_BYTES + PIECE_BYTES;
}
