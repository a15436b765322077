/** Maintenance flags: quota, auto-compaction and integrity checks. Values follow etcd's rules. */

import { QUOTA_BYTES, QUOTA_BYTES_MAX } from '../../../include/kvstore.ts';
import type { AutoCompaction } from '../../../include/node.ts';
import { parseGoDuration } from '../../base/go-duration.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { Flags } from '../line/settings.ts';

const HOUR_MS = 3_600_000;

/** The maintenance flags. */
export const MAINTENANCE_FLAGS = {
  'quota-bytes': {
    type: 'string',
    requiresArg: true,
    describe: 'bytes of the store in use above which it is full: 0 the default, negative none',
    defaultDescription: String(QUOTA_BYTES),
  },
  'auto-compaction-mode': {
    type: 'string',
    requiresArg: true,
    describe: 'periodic, or revision',
    defaultDescription: 'periodic',
  },
  'auto-compaction-retention': {
    type: 'string',
    requiresArg: true,
    describe: 'how old revisions are compacted (5m, or hours), or how many are left; 0: none',
    defaultDescription: '0',
  },
  'corrupt-check-time': {
    type: 'string',
    requiresArg: true,
    describe: 'how often the members compare their stores, and when one has come back; 0: never',
    defaultDescription: '1h',
  },
  'scrub-time': {
    type: 'string',
    requiresArg: true,
    describe: 'how often a node looks at all that its store has on disk; 0: never',
    defaultDescription: '24h',
  },
} as const satisfies Flags;

/** Parses a quota as etcd does: 0 is the default, and a negative value is the store's maximum. */
export function readQuota(name: string, text: string): number {
  const quotaBytes = Number(text);
  if (!/^-?\d{1,15}$/.test(text) || quotaBytes > QUOTA_BYTES_MAX) {
    throw flagError(`--${name} "${text}": expected bytes, at most ${QUOTA_BYTES_MAX}`);
  }
  if (quotaBytes < 0) return QUOTA_BYTES_MAX;
  return quotaBytes === 0 ? QUOTA_BYTES : quotaBytes;
}

/** Parses the auto-compaction flags. Returns undefined if it is off. @throws CommandError */
export function readAutoCompaction(mode: string, retention: string): AutoCompaction | undefined {
  if (mode !== 'periodic' && mode !== 'revision') {
    throw flagError(`--auto-compaction-mode "${mode}": expected periodic or revision`);
  }
  const isCount = /^\d{1,15}$/.test(retention);
  const what = `--auto-compaction-retention "${retention}"`;
  if (mode === 'revision') {
    if (!isCount) throw flagError(`${what}: expected how many revisions are left`);
    return Number(retention) === 0 ? undefined : { mode, retention: Number(retention) };
  }
  const retentionMs = isCount ? Number(retention) * HOUR_MS : readDuration(what, retention);
  return retentionMs === 0 ? undefined : { mode, retentionMs };
}

/** Parses a corruption check or scrub interval into milliseconds. @throws CommandError */
export function readCheckTime(name: string, text: string): number {
  return /^0+$/.test(text) ? 0 : readDuration(`--${name} "${text}"`, text);
}

function readDuration(what: string, text: string): number {
  try {
    const milliseconds = parseGoDuration(text);
    if (milliseconds >= 0) return milliseconds;
  } catch {
    // Reported below.
  }
  throw flagError(`${what}: expected a time such as 5m`);
}

function flagError(text: string): CommandError {
  return new CommandError(ExitCode.Error, text);
}
