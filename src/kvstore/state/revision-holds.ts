/**
 * Keeps revisions readable for responses that are read in pages, although a compaction passes them.
 * The compaction takes effect for everybody else, but its sweep pauses at the oldest held revision.
 *
 * Holds are local to a member and are not persisted. They change no record that apply writes.
 *
 * A hold that a compaction has passed is *overtaken*. Only such holds cost anything, and they end
 * early when the store has grown too much, or when their reader has been gone for long.
 */

import {
  HOLD_GROWTH_BYTES_MAX,
  HOLD_IDLE_MS_MAX,
  HOLD_TOMBSTONE_BYTES_MAX,
  HOLDS_MAX,
} from '../../../include/kvstore.ts';
import { unpooledCopy } from '../../base/unpooled-copy.ts';
import { headMain } from '../records/key.ts';
import { SortedKeys } from './sorted-keys.ts';

/** The memory of a remembered tombstone, apart from its key. */
const TOMBSTONE_BYTES = 256;

/** `idleSinceMs` is undefined until `expire` has seen the hold after its last use. */
type Hold = { readonly revision: number; idleSinceMs: number | undefined };

/** The holds of one store. */
export class RevisionHolds {
  /** The oldest held revision. All revisions from there on can be read. */
  oldest: number = Number.POSITIVE_INFINITY;
  readonly #holds = new Map<number, Hold>();
  readonly sorted: SortedKeys = new SortedKeys(this.#holds);
  /** By key and oldest first, the tombstones to which no stored record leads any more. */
  readonly #tombstones = new Map<string, Buffer[]>();
  #tombstoneBytes = 0;
  /** The store's smallest size since a hold was overtaken. */
  #baseBytes = Number.POSITIVE_INFINITY;

  /** Creates or renews a hold. Returns false if the revision was compacted before it was held. */
  take(id: number, revision: number, compactRevision: number): boolean {
    const held = this.#holds.get(id)?.revision;
    if (revision < Math.min(compactRevision, held ?? compactRevision)) return false;
    if (held === undefined && this.#holds.size >= HOLDS_MAX) return true;
    this.#holds.set(id, { revision: Math.min(revision, held ?? revision), idleSinceMs: undefined });
    this.oldest = Math.min(this.oldest, revision);
    return true;
  }

  release(id: number): void {
    const hold = this.#holds.get(id);
    if (hold !== undefined) this.#endWhere((each) => each === hold);
  }

  /**
   * Ends the overtaken holds that cost too much. Call it regularly.
   * @param quotaBytes the holds may use up half of what is left of it
   */
  expire(
    nowMs: number,
    compactRevision: number,
    sizeBytes: () => number,
    quotaBytes: number,
  ): void {
    if (this.oldest >= compactRevision) {
      this.#baseBytes = Number.POSITIVE_INFINITY;
      this.#forgetTombstones();
      return;
    }
    const usedBytes = sizeBytes();
    this.#baseBytes = Math.min(this.#baseBytes, usedBytes);
    const growthBytesMax = Math.min(HOLD_GROWTH_BYTES_MAX, (quotaBytes - this.#baseBytes) / 2);
    const hasGrown = usedBytes - this.#baseBytes >= growthBytesMax;
    this.#endWhere((hold) => {
      hold.idleSinceMs ??= nowMs;
      const isIdle = nowMs - hold.idleSinceMs >= HOLD_IDLE_MS_MAX;
      return hold.revision < compactRevision && (hasGrown || isIdle);
    });
  }

  /**
   * Remembers the compacted tombstone of a key that is created again, if a hold needs it. The new
   * key's chain does not lead to the key's earlier revisions.
   */
  keepTombstone(key: Buffer, record: Buffer, compactRevision: number): void {
    if (headMain(record) <= this.oldest) return;
    const name = key.toString('latin1');
    this.#tombstones.set(name, [...(this.#tombstones.get(name) ?? []), unpooledCopy(record)]);
    this.#tombstoneBytes += key.length + TOMBSTONE_BYTES;
    if (this.#tombstoneBytes <= HOLD_TOMBSTONE_BYTES_MAX) return;
    this.#endWhere(({ revision }) => revision < compactRevision);
    this.#forgetTombstones();
  }

  /** Returns the first remembered tombstone of a key after a revision. */
  tombstoneAfter(key: Buffer, revision: number): Buffer | undefined {
    if (this.#tombstones.size === 0) return undefined;
    return this.#tombstones.get(key.toString('latin1'))?.find((each) => headMain(each) > revision);
  }

  #forgetTombstones(): void {
    this.#tombstones.clear();
    this.#tombstoneBytes = 0;
  }

  #endWhere(ends: (hold: Hold) => boolean): void {
    this.oldest = Number.POSITIVE_INFINITY;
    for (const [id, hold] of this.#holds) {
      if (ends(hold)) this.#holds.delete(id);
      else this.oldest = Math.min(this.oldest, hold.revision);
    }
    this.sorted.dropUnheld();
  }
}
