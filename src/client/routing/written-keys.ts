/**
 * Finds the unfinished writes that a new one must wait for. Only the newest write of a key is kept,
 * because it waits for the older ones itself.
 *
 * Single keys are in a hash table with chains. A Map would more than double the CPU time of a put,
 * for the reason that base/bag.ts gives. Keys with the same hash count as equal, which at worst
 * makes a write wait.
 */

import { FROM_KEY, NO_RANGE_END, OpKind, type TxnRequest } from '../../../include/kvstore.ts';
import { type Command, FrameType } from '../../../include/rpc.ts';

/** Each new write is compared with all ranges. The next range beyond these counts as all keys. */
const RANGES_MAX = 64;

/** The size of the hash table, a power of two. */
const BUCKET_COUNT = 4_096;

/** A key or a range that a write may change. */
export type Span<Write> = {
  key: Buffer;
  rangeEnd: Buffer;
  readonly hash: number;
  readonly write: Write;
  /** The next key of its bucket. */
  next: Span<Write> | undefined;
};

/** Returns the keys that a command may put or delete. A v2 path counts as a key. */
export function spansOf<Write>(command: Command, write: Write): Span<Write>[] {
  switch (command.type) {
    case FrameType.Put:
      return [createSpan(command.body.key, NO_RANGE_END, write)];
    case FrameType.DeleteRange:
      return [createSpan(command.body.key, command.body.rangeEnd, write)];
    case FrameType.Txn:
      return txnSpans(command.body, write);
    case FrameType.V2Write: {
      const path = Buffer.from(command.body.path);
      const end = command.body.isRecursive ? Buffer.from([...path, 0xff]) : NO_RANGE_END;
      return [createSpan(path, end, write)];
    }
    default:
      return [];
  }
}

/** The keys of the unfinished writes. */
export class WrittenKeys<Write> {
  readonly #onConflict: (earlier: Write, later: Write) => void;
  readonly #buckets: (Span<Write> | undefined)[] = [];
  #ranges: Span<Write>[] = [];

  /** @param onConflict called by `add`; a write that names a key twice conflicts with itself */
  constructor(onConflict: (earlier: Write, later: Write) => void) {
    this.#onConflict = onConflict;
  }

  /** Adds the keys of the newest write, and reports the writes that it must wait for. */
  add(spans: readonly Span<Write>[]): void {
    while (this.#buckets.length < BUCKET_COUNT) this.#buckets.push(undefined);
    for (const span of spans) {
      if (isRange(span)) this.#addRange(span);
      else this.#addKey(span);
    }
  }

  /** Removes the keys of a write, once those that it waited for are removed. */
  delete(spans: readonly Span<Write>[]): void {
    for (const span of spans) {
      if (isRange(span)) this.#ranges = this.#ranges.filter((other) => other !== span);
      else this.#unlink(span);
    }
  }

  #addKey(span: Span<Write>): void {
    for (const range of this.#ranges) {
      if (contains(range, span.key)) this.#onConflict(range.write, span.write);
    }
    let same = this.#buckets[bucketOf(span)];
    while (same !== undefined && same.hash !== span.hash) same = same.next;
    if (same !== undefined) this.#replace(same, span);
    span.next = this.#buckets[bucketOf(span)];
    this.#buckets[bucketOf(span)] = span;
  }

  #addRange(range: Span<Write>): void {
    if (this.#ranges.length >= RANGES_MAX) [range.key, range.rangeEnd] = [NO_RANGE_END, FROM_KEY];
    for (const other of this.#ranges) {
      const overlaps = contains(range, other.key) || contains(other, range.key);
      if (overlaps) this.#onConflict(other.write, range.write);
    }
    this.#ranges = [...this.#ranges.filter((other) => !covers(range, other)), range];
    for (let span of this.#buckets) {
      for (; span !== undefined; span = span.next) {
        if (contains(range, span.key)) this.#replace(span, range);
      }
    }
  }

  #replace(earlier: Span<Write>, later: Span<Write>): void {
    this.#onConflict(earlier.write, later.write);
    this.#unlink(earlier);
  }

  /** Does nothing if the key has been replaced. */
  #unlink(span: Span<Write>): void {
    let before = this.#buckets[bucketOf(span)];
    if (before === span) this.#buckets[bucketOf(span)] = span.next;
    else {
      while (before !== undefined && before.next !== span) before = before.next;
      if (before !== undefined) before.next = span.next;
    }
  }
}

function txnSpans<Write>({ success, failure }: TxnRequest, write: Write): Span<Write>[] {
  return [...success, ...failure].flatMap(({ kind, request }) => {
    if (kind === OpKind.Txn) return txnSpans(request, write);
    if (kind === OpKind.Range) return [];
    return createSpan(request.key, kind === OpKind.Put ? NO_RANGE_END : request.rangeEnd, write);
  });
}

function createSpan<Write>(key: Buffer, rangeEnd: Buffer, write: Write): Span<Write> {
  // FNV-1a, cut to 30 bits so that V8 stores it without an allocation.
  let hash = 0x811c_9dc5 | 0;
  for (let at = 0; at < key.length; at += 1) hash = Math.imul(hash ^ key[at]!, 0x0100_0193);
  return { key, rangeEnd, hash: (hash ^ (hash >>> 15)) & 0x3fff_ffff, write, next: undefined };
}

function bucketOf({ hash }: Span<unknown>): number {
  return hash & (BUCKET_COUNT - 1);
}

function isRange({ rangeEnd }: Span<unknown>): boolean {
  return rangeEnd.length > 0;
}

function covers(range: Span<unknown>, other: Span<unknown>): boolean {
  if (!contains(range, other.key)) return false;
  if (range.rangeEnd.equals(FROM_KEY)) return true;
  return !other.rangeEnd.equals(FROM_KEY) && other.rangeEnd.compare(range.rangeEnd) <= 0;
}

function contains({ key: start, rangeEnd }: Span<unknown>, key: Buffer): boolean {
  return key.compare(start) >= 0 && (key.compare(rangeEnd) < 0 || rangeEnd.equals(FROM_KEY));
}
