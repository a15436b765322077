/**
 * Compares two clusters at one revision, page by page: every key with its value, version, revisions
 * and lease.
 */

import type { KeyValue } from '../../../../include/kvstore.ts';
import { FIRST_KEY, keyAfter } from '../../../base/key-prefix.ts';
import { goQuote } from '../../printers/go-quote.ts';
import type { Side } from './side.ts';

/** The comparison stops after this many differences. */
export const DIFFERENCES_MAX = 10;

/** The result of a comparison. */
export type Comparison = {
  /** Keys of the source that were compared. */
  readonly keyCount: number;
  /** The first differences, one line each. Empty if the clusters are equal. */
  readonly differences: readonly string[];
};

/** Reads a page of pairs, retrying transient failures. */
export type ReadPage = Side['readPage'];

/** Compares both clusters at `revision`. Calls `onKeys` periodically with the keys compared. */
export async function compareSides(
  source: ReadPage,
  destination: ReadPage,
  revision: number,
  onKeys: (keyCount: number) => void,
): Promise<Comparison> {
  const sourceCursor = new PairCursor(source, revision);
  const destinationCursor = new PairCursor(destination, revision);
  const differences: string[] = [];
  let keyCount = 0;
  while (differences.length < DIFFERENCES_MAX) {
    if (sourceCursor.needsPage || destinationCursor.needsPage) {
      if (keyCount > 0) onKeys(keyCount);
      await Promise.all([sourceCursor.fill(), destinationCursor.fill()]);
    }
    const [ours, theirs] = [sourceCursor.pair, destinationCursor.pair];
    if (ours === undefined && theirs === undefined) break;
    const order = orderOf(ours, theirs);
    if (order <= 0) {
      sourceCursor.step();
      keyCount += 1;
    }
    if (order >= 0) destinationCursor.step();
    const found = differenceOf(order <= 0 ? ours : undefined, order >= 0 ? theirs : undefined);
    if (found !== undefined) differences.push(found);
  }
  return { keyCount, differences };
}

/** Compares two pairs by key. Undefined, meaning the end of the keys, sorts last. */
function orderOf(ours: KeyValue | undefined, theirs: KeyValue | undefined): number {
  if (ours === undefined) return 1;
  return theirs === undefined ? -1 : Buffer.compare(ours.key, theirs.key);
}

/** Describes how a key differs between the clusters, or returns undefined if it does not. */
function differenceOf(
  ours: KeyValue | undefined,
  theirs: KeyValue | undefined,
): string | undefined {
  if (ours === undefined || theirs === undefined) {
    const key = goQuote((ours ?? theirs)?.key ?? FIRST_KEY);
    return `${key}: only in the ${theirs === undefined ? 'source' : 'destination'}`;
  }
  const parts = COMPARED_FIELDS.filter((field) => ours[field] !== theirs[field]).map((field) => {
    return `${field} ${ours[field]} and ${theirs[field]}`;
  });
  if (!ours.value.equals(theirs.value)) parts.push('different value');
  return parts.length === 0 ? undefined : `${goQuote(ours.key)}: ${parts.join(', ')}`;
}

const COMPARED_FIELDS = ['createRevision', 'modRevision', 'version', 'lease'] as const;

/** A cursor over all pairs at one revision. */
class PairCursor {
  readonly #read: ReadPage;
  readonly #revision: number;
  #kvs: readonly KeyValue[] = [];
  #slot = 0;
  /** Start key of the next page; undefined after the last page. */
  #start: Buffer | undefined = FIRST_KEY;

  constructor(read: ReadPage, revision: number) {
    this.#read = read;
    this.#revision = revision;
  }

  /** The current pair; undefined at the end. */
  get pair(): KeyValue | undefined {
    return this.#kvs[this.#slot];
  }

  /** Whether the next page must be read before the cursor can continue. */
  get needsPage(): boolean {
    return this.#slot === this.#kvs.length && this.#start !== undefined;
  }

  step(): void {
    this.#slot += 1;
  }

  async fill(): Promise<void> {
    if (this.#start === undefined || !this.needsPage) return;
    const { kvs, more } = await this.#read(this.#start, this.#revision);
    const last = kvs.at(-1);
    this.#start = more && last !== undefined ? keyAfter(last.key) : undefined;
    this.#kvs = kvs;
    this.#slot = 0;
  }
}
