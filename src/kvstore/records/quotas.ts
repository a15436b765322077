/**
 * Stores quotas and rate limits in one Meta record, which exists only while there are any.
 *
 *   format u8
 *   count u32, each: prefix | hard keys, hard bytes, soft keys, soft bytes u64 | log-only u8
 *                    | id u64 | active u8 | keys, bytes u64 | 0, or 1 and the first uncounted key
 *   count u32, each: scope u8 | target | requests, bytes, watches u64 | log-only u8
 *
 * A prefix, key or target is a length u32 and its bytes.
 */

import { type Quota, RATE_LIMIT_SCOPES, type RateLimit } from '../../../include/kvstore.ts';
import { assert } from '../../base/assert.ts';
import { ResponseReader, ResponseWriter } from './response-bytes.ts';

/** The key of the record in Meta. */
export const QUOTAS_KEY: Buffer = Buffer.from('quotas');

const FORMAT_VERSION = 1;

/** At least the fixed-size fields of a quota, of a rate limit, or of the record's header. */
const FIXED_BYTES_MAX = 80;

/** A number of keys and their bytes, or a change of both. */
export type Amount = { keys: number; bytes: number };

/** A quota with its counters. */
export type StoredQuota = Amount & {
  levels: Quota;
  /** The index of the entry that created it. */
  readonly id: number;
  isActive: boolean;
  /** The first key that this member has not counted; undefined once it has counted all. */
  uncounted: Buffer | undefined;
  /** As in QuotaStatus. Not persisted. */
  exceededCount: number;
};

/** The content of the record. */
export type QuotaRecord = {
  readonly quotas: readonly StoredQuota[];
  readonly rateLimits: readonly RateLimit[];
};

/** Returns whether there is any quota or rate limit. */
export function hasLimits({ quotas, rateLimits }: QuotaRecord): boolean {
  return quotas.length > 0 || rateLimits.length > 0;
}

/** Encodes the record. */
export function encodeQuotas({ quotas, rateLimits }: QuotaRecord): Buffer {
  const lengths = [
    ...quotas.map(({ levels, uncounted }) => levels.prefix.length + (uncounted?.length ?? 0)),
    ...rateLimits.map(({ target }) => target.length),
  ];
  const writer = new ResponseWriter(
    lengths.reduce((sum, length) => sum + length + FIXED_BYTES_MAX, FIXED_BYTES_MAX),
  );
  writer.byte(FORMAT_VERSION);
  writer.word(quotas.length);
  for (const quota of quotas) writeQuota(writer, quota);
  writer.word(rateLimits.length);
  for (const limit of rateLimits) writeLimit(writer, limit);
  assert(!writer.isFull, 'the quota record fits its buffer');
  return writer.copy();
}

/** Decodes the record. Returns undefined if it is malformed or has another format version. */
export function decodeQuotas(bytes: Buffer): QuotaRecord | undefined {
  const reader = new ResponseReader(Buffer.from(bytes));
  const quotas: StoredQuota[] = [];
  const rateLimits: RateLimit[] = [];
  try {
    if (reader.byte() !== FORMAT_VERSION) return undefined;
    for (let left = reader.word(); left > 0; left -= 1) quotas.push(readQuota(reader));
    for (let left = reader.word(); left > 0; left -= 1) rateLimits.push(readLimit(reader));
  } catch (cause) {
    if (cause instanceof RangeError) return undefined;
    throw cause;
  }
  // Encoding it again reveals invalid flags and trailing bytes.
  const record = { quotas, rateLimits };
  return encodeQuotas(record).equals(bytes) ? record : undefined;
}

function writeQuota(writer: ResponseWriter, quota: StoredQuota): void {
  const { prefix, hardKeys, hardBytes, softKeys, softBytes, isLogOnly } = quota.levels;
  writer.sized(prefix);
  for (const level of [hardKeys, hardBytes, softKeys, softBytes]) writer.counter(level);
  writer.byte(Number(isLogOnly));
  writer.counter(quota.id);
  writer.byte(Number(quota.isActive));
  writer.counter(quota.keys);
  writer.counter(quota.bytes);
  writer.byte(Number(quota.uncounted !== undefined));
  if (quota.uncounted !== undefined) writer.sized(quota.uncounted);
}

function readQuota(reader: ResponseReader): StoredQuota {
  return {
    levels: {
      prefix: reader.sized(),
      hardKeys: reader.counter(),
      hardBytes: reader.counter(),
      softKeys: reader.counter(),
      softBytes: reader.counter(),
      isLogOnly: reader.byte() === 1,
    },
    id: reader.counter(),
    isActive: reader.byte() === 1,
    keys: reader.counter(),
    bytes: reader.counter(),
    uncounted: reader.byte() === 1 ? reader.sized() : undefined,
    exceededCount: 0,
  };
}

function writeLimit(writer: ResponseWriter, limit: RateLimit): void {
  writer.byte(RATE_LIMIT_SCOPES.indexOf(limit.scope));
  writer.sized(limit.target);
  writer.counter(limit.requestsPerSecond);
  writer.counter(limit.bytesPerSecond);
  writer.counter(limit.watchesMax);
  writer.byte(Number(limit.isLogOnly));
}

function readLimit(reader: ResponseReader): RateLimit {
  const scope = RATE_LIMIT_SCOPES[reader.byte()];
  if (scope === undefined) throw new RangeError('unknown scope of a rate limit');
  return {
    scope,
    target: reader.sized(),
    requestsPerSecond: reader.counter(),
    bytesPerSecond: reader.counter(),
    watchesMax: reader.counter(),
    isLogOnly: reader.byte() === 1,
  };
}
