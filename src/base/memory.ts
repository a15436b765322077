/** Sizes response and buffer limits from the memory that is available (include/memory.ts). */

import { totalmem } from 'node:os';
import { BACKUP_QUEUED_BYTES_MAX } from '../../include/backup.ts';
import { UNFINISHED_BYTES_MAX, UNREAD_BYTES_MAX } from '../../include/gateway.ts';
import { WATCHES_BYTES_MAX } from '../../include/kvstore.ts';
import type { Limits } from '../../include/limits.ts';
import {
  MEMORY_BASE_BYTES,
  MEMORY_PAIR_BYTES,
  MEMORY_SHARE_BYTES_MIN,
  MEMORY_SHARE_DIVISOR,
  type MemoryBudget,
  READS_BUFFERED_BYTES_MAX,
} from '../../include/memory.ts';
import { LOG_KEPT_BYTES_MAX, RANGE_BYTES_MAX, WAL_KEPT_BYTES_MAX } from '../../include/node.ts';
import { CLIENTS_QUEUED_BYTES_MAX } from '../../include/rpc.ts';
import { cgroupLimitBytes } from './cgroup-limit.ts';

/**
 * Returns the limits for `memoryBytes`, or for the detected memory if that is not set.
 * @param highBytes lowers the limits that pace work, but none that rejects a response or a watch
 */
export function memoryBudget(
  limits: Pick<Limits, 'memoryBytes'> | undefined,
  highBytes: number = detectHighBytes(),
): MemoryBudget {
  const memoryBytes = limits?.memoryBytes || detectMemoryBytes();
  const pacedBytes = Math.min(memoryBytes, highBytes);
  const hardShare = shareOf(memoryBytes);
  const upTo = (bytesMax: number, shareCount: number = 1): number =>
    Math.min(bytesMax, shareCount * shareOf(pacedBytes));
  return {
    memoryBytes,
    pacedBytes,
    responseBytesMax: Math.min(RANGE_BYTES_MAX, hardShare),
    responsePairsMax: Math.floor(hardShare / MEMORY_PAIR_BYTES),
    gatheredBytesMax: upTo(READS_BUFFERED_BYTES_MAX),
    clientsQueuedBytesMax: upTo(CLIENTS_QUEUED_BYTES_MAX, 2),
    unreadBytesMax: upTo(UNREAD_BYTES_MAX, 2),
    pooledBytesMax: upTo(UNREAD_BYTES_MAX, 2) / 4,
    unfinishedBytesMax: upTo(UNFINISHED_BYTES_MAX),
    watchesBytesMax: Math.min(WATCHES_BYTES_MAX, hardShare),
    logKeptBytesMax: upTo(LOG_KEPT_BYTES_MAX),
    backupQueuedBytesMax: upTo(BACKUP_QUEUED_BYTES_MAX),
    walKeptBytesMax: upTo(WAL_KEPT_BYTES_MAX, 3),
  };
}

/** Returns the limits without regard to `memory.high`. Only these may cut a client off. */
export function hardMemoryBudget(limits: Pick<Limits, 'memoryBytes'> | undefined): MemoryBudget {
  return memoryBudget(limits, Number.POSITIVE_INFINITY);
}

function shareOf(memoryBytes: number): number {
  const share = Math.floor((memoryBytes - MEMORY_BASE_BYTES) / MEMORY_SHARE_DIVISOR);
  return Math.max(MEMORY_SHARE_BYTES_MIN, share);
}

/** Read once, because the files cannot be opened while the process is out of descriptors. */
let detectedBytes: number | undefined;
let detectedHighBytes: number | undefined;

/** Returns the cgroup's hard limit or the machine's memory, whichever is less. */
export function detectMemoryBytes(): number {
  detectedBytes ??= Math.min(cgroupLimitBytes('max'), totalmem());
  return detectedBytes;
}

function detectHighBytes(): number {
  detectedHighBytes ??= cgroupLimitBytes('high');
  return detectedHighBytes;
}
