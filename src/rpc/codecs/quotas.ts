/** The messages of quotas, rate limits and usage by prefix. */

import {
  KEY_BYTES_MAX,
  type Quota,
  QuotaAction,
  type QuotaChange,
  type QuotaReport,
  RATE_LIMIT_SCOPES,
  type RateLimit,
  USAGE_DEPTH_MAX,
  USAGE_ROWS_MAX,
} from '../../../include/kvstore.ts';
import * as f from './fields.ts';

const PREFIX = f.sized('prefix', 'Empty for all keys');
const LOG_ONLY = f.flag('log-only');
const level = (name: string): f.Field<number> => f.u64(name, '0 if not set');

const QUOTA = f.record<Quota>({
  prefix: PREFIX,
  hardKeys: level('hard keys'),
  hardBytes: level('hard bytes'),
  softKeys: level('soft keys'),
  softBytes: level('soft bytes'),
  isLogOnly: LOG_ONLY,
});

const SUBJECT = {
  scope: f.indexIn('scope', RATE_LIMIT_SCOPES),
  target: f.sized('target', 'The user name or prefix'),
};

const RATE_LIMIT = f.record<RateLimit>({
  ...SUBJECT,
  requestsPerSecond: level('requests per second'),
  bytesPerSecond: level('bytes per second'),
  watchesMax: level('watches'),
  isLogOnly: LOG_ONLY,
});

export const QUOTA_CHANGE = f.variant<QuotaChange, 'action'>('action', {
  [QuotaAction.SetQuota]: ['Set a quota', { quota: QUOTA }],
  [QuotaAction.DeleteQuota]: ['Delete a quota', { prefix: PREFIX }],
  [QuotaAction.SetLimit]: ['Set a rate limit', { limit: RATE_LIMIT }],
  [QuotaAction.DeleteLimit]: ['Delete a rate limit', { limit: f.record(SUBJECT) }],
});

export const QUOTA_ACTIVATE = f.record({
  id: f.u64('id', 'The index of the entry that created the quota'),
});

const QUOTA_USAGE = f.record({
  usedKeys: f.u64('used keys'),
  usedBytes: f.u64('used bytes'),
  isCounting: f.flag('counting', 'The quota is not enforced yet'),
  exceededCount: f.u64('exceeded', 'Writes above a hard level that this node has applied'),
});

const IDS = f.list(
  'ids',
  f.text('id', 'The id in metrics of each quota, and then of each rate limit'),
  'Absent without limits, and for a client of version 14',
  (count) => count === 0 && 'an empty list of ids must be absent',
);

const TRAILING_IDS: f.Field<Pick<QuotaReport, 'ids'>> = {
  rows: IDS.rows,
  bytesMin: 0,
  put: (writer, { ids = [] }) => {
    if (ids.length > 0) IDS.put(writer, ids);
  },
  read: (body) => (body.leftBytes > 0 ? { ids: IDS.read(body) } : {}),
};

export const QUOTA_LIST_REPLY = f.join(
  f.record({
    quotas: f.list('quotas', f.join(QUOTA, QUOTA_USAGE)),
    rateLimits: f.list('rate limits', RATE_LIMIT),
  }),
  TRAILING_IDS,
);

/** A cursor is a key with a short header. */
const CURSOR_BYTES_MAX = KEY_BYTES_MAX + 16;

export const USAGE = f.record({
  prefix: f.checked(PREFIX, ({ length }) => f.atMost(KEY_BYTES_MAX)(length)),
  depth: f.choice<number>('depth', USAGE_DEPTH_MAX, 'Levels below the prefix'),
  separator: f.u8('separator', 'The byte that ends a level'),
  largestCount: f.checked(f.u16('largest', 'How many keys to list'), f.atMost(USAGE_ROWS_MAX)),
  cursor: f.checked(f.sized('cursor', 'From the previous page; empty at first'), ({ length }) =>
    f.atMost(CURSOR_BYTES_MAX)(length),
  ),
});

const RUN = f.record({
  prefix: f.sized('prefix'),
  keys: f.u64('keys'),
  liveBytes: f.u64('live bytes'),
  historyBytes: f.u64('history bytes'),
});

export const USAGE_REPLY = f.record({
  runs: f.list('runs', RUN, 'Consecutive keys with the same deepest prefix'),
  largest: f.list('largest keys', f.record({ key: f.sized('key'), sizeBytes: f.u64('bytes') })),
  next: f.sized('cursor', 'Empty after the last page'),
});
