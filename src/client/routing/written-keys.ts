/** Finds the write in progress that changes the same keys as another one. */

import { OpKind, type TxnRequest } from '../../../include/kvstore.ts';
import { type Command, FrameType } from '../../../include/rpc.ts';

/** Maximum number of ranges in progress, because each new write is compared with all of them. */
const RANGES_MAX = 64;

/** A range of keys as Latin-1, which sorts like the bytes. Without `end`, it has no upper bound. */
type Range = { readonly start: string; readonly end: string | undefined };

/** A key as Latin-1, or a range of keys. */
export type Span = string | Range;

/** Returns the keys that a write may put or delete. A v2 path counts as a key. */
export function spansOf(write: Command): Span[] {
  switch (write.type) {
    case FrameType.Put:
      return [write.body.key.toString('latin1')];
    case FrameType.DeleteRange:
      return [spanOf(write.body)];
    case FrameType.Txn:
      return txnSpans(write.body);
    case FrameType.V2Write: {
      const { path, isRecursive } = write.body;
      const key = Buffer.from(path).toString('latin1');
      return [isRecursive ? { start: key, end: `${key}\xff` } : key];
    }
    default:
      return [];
  }
}

/** The keys of the writes in progress. No two writes share a key. */
export class WrittenKeys<Write> {
  readonly #keys: Map<string, Write> = new Map();
  readonly #ranges: Map<Range, Write> = new Map();

  /** Returns a write that must end before these keys can be added, or undefined if none must. */
  blockerOf(spans: readonly Span[]): Write | undefined {
    for (const span of spans) {
      const blocker = typeof span === 'string' ? this.#writerOf(span) : this.#writerIn(span);
      if (blocker !== undefined) return blocker;
    }
    return undefined;
  }

  add(spans: readonly Span[], write: Write): void {
    for (const span of spans) {
      if (typeof span === 'string') this.#keys.set(span, write);
      else this.#ranges.set(span, write);
    }
  }

  /** @param spans those that were passed to `add` */
  delete(spans: readonly Span[]): void {
    for (const span of spans) {
      if (typeof span === 'string') this.#keys.delete(span);
      else this.#ranges.delete(span);
    }
  }

  #writerOf(key: string): Write | undefined {
    if (this.#ranges.size > 0) {
      for (const [range, write] of this.#ranges) if (contains(range, key)) return write;
    }
    return this.#keys.get(key);
  }

  #writerIn(range: Range): Write | undefined {
    for (const [other, write] of this.#ranges) {
      const overlaps = contains(range, other.start) || contains(other, range.start);
      if (overlaps || this.#ranges.size >= RANGES_MAX) return write;
    }
    // The newest write usually ends last, so the search is seldom repeated.
    let newest: Write | undefined;
    for (const [key, write] of this.#keys) if (contains(range, key)) newest = write;
    return newest;
  }
}

function txnSpans({ success, failure }: TxnRequest): Span[] {
  return [...success, ...failure].flatMap(({ kind, request }) => {
    if (kind === OpKind.Txn) return txnSpans(request);
    if (kind === OpKind.Put) return request.key.toString('latin1');
    return kind === OpKind.DeleteRange ? spanOf(request) : [];
  });
}

function spanOf({ key, rangeEnd }: { readonly key: Buffer; readonly rangeEnd: Buffer }): Span {
  const [start, end] = [key.toString('latin1'), rangeEnd.toString('latin1')];
  return end === '' ? start : { start, end: end === '\0' ? undefined : end };
}

function contains({ start, end }: Range, key: string): boolean {
  return key >= start && (end === undefined || key < end);
}
