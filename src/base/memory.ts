/** Sizes response and buffer limits from the memory that is available (include/memory.ts). */

import { totalmem } from 'node:os';
import { BACKUP_QUEUED_BYTES_MAX } from '../../include/backup.ts';
import { UNFINISHED_BYTES_MAX, UNREAD_BYTES_MAX } from '../../include/gateway.ts';
import { WATCHES_BYTES_MAX } from '../../include/kvstore.ts';
import type { Limits } from '../../include/limits.ts';
import {
  GATEWAY_THREAD_BYTES,
  LEASES_BYTES_MAX,
  MEMORY_BASE_BYTES,
  MEMORY_BYTES_MIN,
  MEMORY_PAIR_BYTES,
  MEMORY_RUNTIME_BYTES,
  MEMORY_SHARE_DIVISOR,
  MEMORY_THREADS_BYTES,
  MEMORY_WEIGHTS,
  type MemoryBudget,
  READS_BUFFERED_BYTES_MAX,
  REQUESTS_BYTES_MAX,
  REQUESTS_QUEUED_BYTES_MAX,
  SESSIONS_BYTES_MAX,
} from '../../include/memory.ts';
import { LOG_KEPT_BYTES_MAX, RANGE_BYTES_MAX, WAL_KEPT_BYTES_MAX } from '../../include/node.ts';
import { CLIENTS_QUEUED_BYTES_MAX } from '../../include/rpc.ts';
import { cgroupLimitBytes } from './cgroup-limit.ts';
import { anonymousBytes } from './memory-use.ts';

const WEIGHTS_TOTAL = Object.values(MEMORY_WEIGHTS).reduce((sum, weight) => sum + weight, 0);

/**
 * Returns the limits for `memoryBytes`, or for the detected memory if that is not set.
 * @param highBytes lowers the limits that pace work, but none that rejects a request for good
 */
export function memoryBudget(
  limits: Pick<Limits, 'memoryBytes'> | undefined,
  highBytes: number = detectHighBytes(),
): MemoryBudget {
  const memoryBytes = limits?.memoryBytes || detectMemoryBytes();
  const pacedBytes = Math.min(memoryBytes, highBytes);
  const hard = divide(memoryBytes);
  const { threads, response, rest } = divide(pacedBytes);
  const partOf = (name: keyof typeof MEMORY_WEIGHTS, bytesMax: number, restBytes = rest): number =>
    Math.min(bytesMax, MEMORY_WEIGHTS[name] * Math.floor(restBytes / WEIGHTS_TOTAL));
  return {
    memoryBytes,
    pacedBytes,
    gatewayThreadsMax: 1 + Math.floor(threads / GATEWAY_THREAD_BYTES),
    responseBytesMax: Math.min(RANGE_BYTES_MAX, hard.response),
    responsePairsMax: Math.floor(hard.response / MEMORY_PAIR_BYTES),
    watchesBytesMax: Math.min(WATCHES_BYTES_MAX, hard.watches),
    unreadBytesMax: partOf('unread', Math.min(UNREAD_BYTES_MAX, 2 * response)),
    clientsQueuedBytesMax: partOf('clientsQueued', CLIENTS_QUEUED_BYTES_MAX),
    queuedBytesMax: partOf('queued', Number.POSITIVE_INFINITY),
    unfinishedBytesMax: partOf('unfinished', UNFINISHED_BYTES_MAX),
    requestsBytesMax: partOf('requests', REQUESTS_BYTES_MAX),
    sessionsBytesMax: partOf('sessions', SESSIONS_BYTES_MAX, hard.rest),
    leasesBytesMax: partOf('leases', LEASES_BYTES_MAX, hard.rest),
    gatheredBytesMax: partOf('gathered', READS_BUFFERED_BYTES_MAX),
    logKeptBytesMax: partOf('logKept', LOG_KEPT_BYTES_MAX),
    // Half is the node's, and half its gateways'.
    pooledBytesMax: partOf('pooled', UNREAD_BYTES_MAX / 2) / 2,
    backupQueuedBytesMax: partOf('backupQueued', BACKUP_QUEUED_BYTES_MAX),
    // On disk, and so outside the sum.
    walKeptBytesMax: Math.min(WAL_KEPT_BYTES_MAX, 3 * response),
  };
}

/** Returns the limits without regard to `memory.high`. Only these may cut a client off. */
export function hardMemoryBudget(limits: Pick<Limits, 'memoryBytes'> | undefined): MemoryBudget {
  return memoryBudget(limits, Number.POSITIVE_INFINITY);
}

/** Returns one gateway thread's limit on waiting requests. A connection has only one thread. */
export function queuedBytesPerThread(budget: MemoryBudget, threadCount: number): number {
  return Math.min(REQUESTS_QUEUED_BYTES_MAX, budget.queuedBytesMax / threadCount);
}

/**
 * Returns the bytes of writes at which a node's queue to the log, or to the leader, rejects more.
 * Native clients are paused long before, so only gateways and other members can fill it.
 */
export function heldWritesBytesMax(limits: Pick<Limits, 'memoryBytes'> | undefined): number {
  return 2 * hardMemoryBudget(limits).requestsBytesMax;
}

/** Divides the memory into the terms of the sum, in bytes. */
function divide(memoryBytes: number): Record<'threads' | 'response' | 'watches' | 'rest', number> {
  const totalBytes = Math.max(memoryBytes, MEMORY_BYTES_MIN);
  const shareAbove = (bytes: number): number =>
    Math.floor(Math.max(0, totalBytes - bytes) / MEMORY_SHARE_DIVISOR);
  const threads = shareAbove(MEMORY_THREADS_BYTES);
  const response = shareAbove(MEMORY_BASE_BYTES);
  const watches = shareAbove(MEMORY_BASE_BYTES);
  const rest = totalBytes - MEMORY_RUNTIME_BYTES - threads - response - watches;
  return { threads, response, watches, rest };
}

/** Read once, because the files cannot be opened while the process is out of descriptors. */
let detectedBytes: number | undefined;
let detectedHighBytes: number | undefined;

/** Returns the cgroup's hard limit or the machine's memory, whichever is less. */
export function detectMemoryBytes(): number {
  detectedBytes ??= Math.min(cgroupLimitBytes('max'), totalmem());
  return detectedBytes;
}

/**
 * Returns the free memory: how far the process may still grow. It may be negative.
 * @param limitBytes counts only if it is below the detected memory
 * @param usedBytes an earlier result of `anonymousBytes`
 */
export function freeMemoryBytes(
  limitBytes: number = Number.POSITIVE_INFINITY,
  usedBytes: number = anonymousBytes(),
): number {
  return Math.min(limitBytes, detectMemoryBytes()) - usedBytes;
}

function detectHighBytes(): number {
  detectedHighBytes ??= cgroupLimitBytes('high');
  return detectedHighBytes;
}
