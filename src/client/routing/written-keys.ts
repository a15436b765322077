/**
 * Finds the write in progress that changes the same keys as another one.
 *
 * Single keys are in a hash table with chains. A Map would more than double the CPU time of a put,
 * for the reason that base/bag.ts gives. Keys with the same hash count as equal, which at worst
 * makes a write wait.
 */

import { FROM_KEY, NO_RANGE_END, OpKind, type TxnRequest } from '../../../include/kvstore.ts';
import { type Command, FrameType } from '../../../include/rpc.ts';

/** Maximum number of ranges in progress, because each new write is compared with all of them. */
const RANGES_MAX = 64;

/** The size of the hash table, a power of two. */
const BUCKET_COUNT = 4_096;

/** A key or a range that a write may change. */
export type Span<Write> = {
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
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

/** The keys of the writes in progress. */
export class WrittenKeys<Write> {
  readonly #buckets: (Span<Write> | undefined)[] = [];
  readonly #ranges: Span<Write>[] = [];

  /** Returns a write that must end before these keys can be added, or undefined if none must. */
  blockerOf(spans: readonly Span<Write>[]): Write | undefined {
    for (const span of spans) {
      const blocker = isRange(span) ? this.#findIn(span) : this.#find(span);
      if (blocker !== undefined) return blocker.write;
    }
    return undefined;
  }

  add(spans: readonly Span<Write>[]): void {
    const buckets = this.#buckets;
    while (buckets.length < BUCKET_COUNT) buckets.push(undefined);
    for (const span of spans) {
      if (isRange(span)) this.#ranges.push(span);
      else {
        span.next = buckets[bucketOf(span)];
        buckets[bucketOf(span)] = span;
      }
    }
  }

  /** @param spans those that were passed to `add` */
  delete(spans: readonly Span<Write>[]): void {
    for (const span of spans) {
      if (isRange(span)) this.#ranges.splice(this.#ranges.indexOf(span), 1);
      else this.#unlink(span);
    }
  }

  #unlink(span: Span<Write>): void {
    let before = this.#buckets[bucketOf(span)]!;
    if (before === span) this.#buckets[bucketOf(span)] = span.next;
    else {
      while (before.next !== span) before = before.next!;
      before.next = span.next;
    }
  }

  #find(single: Span<Write>): Span<Write> | undefined {
    for (const range of this.#ranges) if (contains(range, single.key)) return range;
    let span = this.#buckets[bucketOf(single)];
    while (span !== undefined && span.hash !== single.hash) span = span.next;
    return span;
  }

  #findIn(range: Span<Write>): Span<Write> | undefined {
    if (this.#ranges.length >= RANGES_MAX) return this.#ranges[0];
    for (const other of this.#ranges) {
      if (contains(range, other.key) || contains(other, range.key)) return other;
    }
    for (let span of this.#buckets) {
      for (; span !== undefined; span = span.next) if (contains(range, span.key)) return span;
    }
    return undefined;
  }
}

/** Returns the keys that a transaction may put or delete. */
export function txnSpans<Write>({ success, failure }: TxnRequest, write: Write): Span<Write>[] {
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

function contains({ key: start, rangeEnd }: Span<unknown>, key: Buffer): boolean {
  return key.compare(start) >= 0 && (key.compare(rangeEnd) < 0 || rangeEnd.equals(FROM_KEY));
}
