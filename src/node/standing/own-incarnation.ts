/**
 * What a data directory stores about itself, outside the Raft log. Its incarnation is a random id
 * that changes when it loses data, so that the member cannot vote twice (include/incarnation.ts).
 * docs/concepts/glossary.md defines history, ancestor, force and born id.
 */

import type {
  Ancestor,
  Conflict,
  DirectoryClaim,
  Incarnation,
  LogIndex,
  Mismatch,
  Origin,
} from '../../../include/node.ts';
import type { Random } from '../../base/random.ts';

/** The content of a directory's `incarnation` file. */
export type OwnIncarnation = DirectoryClaim & {
  /** The directory has been used without incarnations: by 0.2 or earlier, or in a downgrade. */
  readonly isUpgraded: boolean;
};

/** Where the store and the log of a stopped member end. */
export type StopPosition = { readonly appliedIndex: LogIndex; readonly lastIndex: LogIndex };

/** Why a force flag counts as left over (start/forced-start.ts). */
export type ForceUse =
  /** `address` is the advertised `host:port` at that start. Release 0.10 did not record it. */
  { readonly kind: 'forced'; readonly address: string | undefined } | { readonly kind: 'restored' };

/** How a directory's history began. */
export type HistoryRecord = {
  readonly origin: Origin;
  /** The last saved age of a restored history (tenure.ts). It may be negative. */
  readonly ageMs: number;
};

/** What a directory records about its data (start/standing-files.ts). */
export type StandingStorage = {
  /** The conflict that keeps the member stopped, if any. */
  readonly conflict: () => Conflict | undefined;
  /** @throws NodeFault DirectoryUnusable */
  readonly saveConflict: (conflict: Conflict | undefined) => void;
  /** Defined while the log is known to differ from another member's. */
  readonly mismatch: () => Mismatch | undefined;
  /** @throws NodeFault DirectoryUnusable */
  readonly saveMismatch: (mismatch: Mismatch | undefined) => void;
  /** The histories from which the directory was forced or restored, oldest first. */
  readonly ancestors: () => readonly Ancestor[];
  /** Undefined if the history was bootstrapped, or began under an older release (origin.ts). */
  readonly historyRecord: () => HistoryRecord | undefined;
  /** @throws NodeFault DirectoryUnusable */
  readonly saveHistory: (record: HistoryRecord, ancestors: readonly Ancestor[]) => void;
  /** Whether an operator has forced or restored this very directory. */
  readonly isManual: () => boolean;
  /** @throws NodeFault DirectoryUnusable */
  readonly saveManual: () => void;
  /** Whether `--backup-auto-restore` has restored the data that the directory holds. */
  readonly isAutoRestored: () => boolean;
  /** Defined from a force or a restore until the next start without the flag. */
  readonly forceUse: () => ForceUse | undefined;
  /** @throws NodeFault DirectoryUnusable */
  readonly saveForceUse: (use: ForceUse | undefined) => void;
  /** An entry that the WAL had synced at a flush of the store, or 0. */
  readonly syncedIndex: () => LogIndex;
  /** Has that index recorded, without waiting for the disk. */
  readonly noteSynced: (index: LogIndex) => void;
};

/** A data directory's files for the recovery rules. Writes are synchronous and durable. */
export type IncarnationStorage = StandingStorage & {
  /** Undefined until one is written, if the directory is new or an older release wrote it. */
  readonly incarnation: () => OwnIncarnation | undefined;
  /** @throws NodeFault DirectoryUnusable */
  readonly saveIncarnation: (own: OwnIncarnation) => void;
  /**
   * Marks the data as holding incarnations. The mark outlives a lost WAL (isReplaceable). It
   * ignores a failed write; the next call tries again.
   */
  readonly saveFormat: () => void;
  /** The born id (ClusterIds in include/standing.ts), as it was when the directory was opened. */
  readonly bornId?: bigint | undefined;
  /** @throws NodeFault DirectoryUnusable */
  readonly saveBornId: (bornId: bigint) => void;
  /** Returns whether the previous run ended with a clean stop at this position. */
  readonly wasStoppedAt: (position: StopPosition) => boolean;
  /** Has a clean stop recorded when the directory is closed. Its loss only looks like a crash. */
  readonly noteStop: (position: StopPosition) => void;
  /** @throws NodeFault DirectoryReplaced if the path no longer leads to the opened directory */
  readonly checkInPlace: () => void;
};

/** Returns a random incarnation, never NO_INCARNATION. */
export function generateIncarnation({ below }: Random): Incarnation {
  // 48 bits take two calls, because `below` yields at most 32. The low half is never 0.
  return below(2 ** 24) * 2 ** 24 + below(2 ** 24 - 1) + 1;
}

/** Returns the incarnation of a directory that has lost data, and has no vote until admitted. */
export function generateReplacement(random: Random): OwnIncarnation {
  return { incarnation: generateIncarnation(random), isRejoining: true, isUpgraded: false };
}

/** Returns an incarnation or a history's number as it appears in files and messages. */
export function formatIncarnation(incarnation: Incarnation): string {
  return incarnation.toString(16).padStart(12, '0');
}
