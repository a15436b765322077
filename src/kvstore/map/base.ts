/**
 * The durable layer beneath a map's overlays: LMDB (lmdb/base.ts), or a simulated disk in memory
 * (src/sim/disk/memory-base.ts). It changes only by committing a whole overlay.
 */

import type {
  ByteMap,
  ByteMapSnapshot,
  PartialCount,
  ScanBounds,
  StoreCorruption,
  StoreSize,
  Table,
} from '../../../include/kvstore.ts';
import type { PairCursor } from './pair-cursor.ts';
import type { SharedRecords } from './slabs.ts';

/** A durable ordered map that commits the records of one overlay at a time. */
export type MapBase = {
  /**
   * Returns a key's value in a buffer that the caller may keep. Any read may throw StoreCorruption.
   */
  readonly get: (table: Table, key: Buffer) => Buffer | undefined;
  readonly has: (table: Table, key: Buffer) => boolean;
  /** Opens a cursor over non-empty bounds. It is valid during this event-loop iteration only. */
  readonly cursor: (table: Table, bounds: ScanBounds) => PairCursor;
  /** As ByteMap.countSome. */
  readonly countSome: (table: Table, bounds: ScanBounds, countMax: number) => PartialCount;
  /** As ByteMap.readAhead. */
  readonly readAhead: ByteMap['readAhead'];
  /** As ByteMap.prefetch, for keys that the base can hold. */
  readonly prefetch: ByteMap['prefetch'];
  /** As ByteMap.isReadingFromDisk. */
  readonly isReadingFromDisk: ByteMap['isReadingFromDisk'];
  /**
   * Commits an overlay's records atomically and durably. The records are borrowed and must not
   * change until this resolves. Only one write may be in flight. Reads see it after `refresh`.
   */
  readonly write: (records: SharedRecords) => Promise<void>;
  /** Makes the completed writes visible to reads. */
  readonly refresh: () => void;
  /** Opens a view of the last completed write. */
  readonly snapshot: () => ByteMapSnapshot;
  readonly size: () => StoreSize;
  /** As ByteMap.lastCommitMs. */
  readonly lastCommitMs: () => number;
  /** As ByteMap.defragment. */
  readonly defragment: ByteMap['defragment'];
  /** As ByteMap.damage. */
  readonly corruption: () => StoreCorruption | undefined;
  /** As ByteMap.scrub. Must not be called while a write is in flight. */
  readonly scrub: ByteMap['scrub'];
  /** As ByteMap.recordCorruption. */
  readonly recordCorruption: (what: string) => StoreCorruption;
  readonly close: () => Promise<void>;
};
