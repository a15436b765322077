/**
 * Finds keys and values above an older release's limits (records/oversized.ts) during an import.
 */

import {
  type ByteMap,
  OLD_KEY_BYTES_MAX,
  REQUEST_BYTES_MAX,
  Table,
} from '../../../include/kvstore.ts';
import { encodeRevisionKey, headKey } from '../../kvstore/records/key.ts';
import { noOversized, type OversizedCounts } from '../../kvstore/records/oversized.ts';
import type { RevisionReader } from '../database/revisions.ts';

/** The oversized keys and values found so far. */
export class OversizedTracker {
  #hasAny = false;
  #longCount = 0;
  /** Pairs that are too large although their keys are not too long, with their revisions. */
  readonly #large: { readonly key: Buffer; readonly revision: Buffer }[] = [];

  /** Checks a revision. Call it once per revision. */
  trackRevision(revision: RevisionReader): void {
    const { keyStart, keyEnd, valueStart, valueEnd, main, sub } = revision;
    const keyBytes = keyEnd - keyStart;
    const isLong = keyBytes > OLD_KEY_BYTES_MAX;
    if (!isLong && keyBytes + valueEnd - valueStart <= REQUEST_BYTES_MAX) return;
    this.#hasAny = true;
    if (isLong) return;
    this.#large.push({ key: Buffer.from(revision.key), revision: encodeRevisionKey(main, sub) });
  }

  /** Checks a pair that is being written to a table. */
  trackPair(table: Table, key: Buffer): void {
    if (table === Table.Keys && key.length > OLD_KEY_BYTES_MAX) this.#longCount += 1;
  }

  /**
   * Returns the totals. If anything was oversized, the latest revision counts as its last change.
   */
  count(map: ByteMap, newestMain: number): OversizedCounts {
    if (!this.#hasAny) return noOversized();
    const live = this.#large.filter(({ key, revision }) => {
      const record = map.get(Table.Keys, key);
      return record !== undefined && headKey(record).equals(revision);
    });
    return { longCount: this.#longCount, largeCount: live.length, newestMain };
  }
}
