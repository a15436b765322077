/** The start-up data of the backup thread, and the messages between it and the node's thread. */

import type {
  BackupConfig,
  BackupProgress,
  BackupSource,
  BackupTask,
} from '../../../include/backup.ts';
import type { Log, LogFields } from '../../../include/log.ts';

/** Start-up data for the backup thread. */
export type BackupWorkerData = {
  readonly config: BackupConfig;
  readonly dataDir: string;
  /** The member's share of BACKUP_QUEUED_BYTES_MAX. */
  readonly queuedBytesMax: number;
  /** The timeline that the data directory was restored from, or empty. */
  readonly restoredFrom: string;
  /** What the node's monotonic clock is ahead of `systemMs`. */
  readonly clockOffsetMs: number;
};

/** A call of a BackupSource method. */
export type SourceCall = {
  readonly kind: 'call';
  readonly id: number;
  readonly method: keyof BackupSource;
  readonly index: number;
};

/** Messages from the backup thread. */
export type FromBackupThread =
  | SourceCall
  | { readonly kind: 'progress'; readonly progress: BackupProgress | undefined }
  | { readonly kind: 'error'; readonly task: BackupTask; readonly error: string }
  | { readonly kind: 'event'; level: keyof Log; event: string; fields: LogFields };

/** Messages to the backup thread. */
export type ToBackupThread =
  | { readonly kind: 'result'; readonly id: number; readonly value: unknown }
  | { readonly kind: 'failure'; readonly id: number; readonly reason: string }
  | { readonly kind: 'stop' };
