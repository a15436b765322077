/** Random messages of quotas, rate limits and usage. */

import {
  type Quota,
  QuotaAction,
  type QuotaChange,
  type RateLimit,
  type RateLimitSubject,
  type UsagePage,
  type UsageRequest,
} from '../../../../include/kvstore.ts';
import type { QuotaListReply, ReplyHeader } from '../../../../include/rpc.ts';
import type { Random } from '../../../../src/base/random.ts';
import { drawBytes, drawCounter, drawFlag, drawHeader, drawMany } from '../generate.ts';

function drawQuota(random: Random): Quota {
  return {
    prefix: drawBytes(random),
    hardKeys: drawCounter(random),
    hardBytes: drawCounter(random),
    softKeys: drawCounter(random),
    softBytes: drawCounter(random),
    isLogOnly: drawFlag(random),
  };
}

function drawSubject(random: Random): RateLimitSubject {
  return { scope: drawFlag(random) ? 'user' : 'prefix', target: drawBytes(random) };
}

function drawLimit(random: Random): RateLimit {
  return {
    ...drawSubject(random),
    requestsPerSecond: drawCounter(random),
    bytesPerSecond: drawCounter(random),
    watchesMax: drawCounter(random),
    isLogOnly: drawFlag(random),
  };
}

export function drawQuotaChange(random: Random): QuotaChange {
  const changes: QuotaChange[] = [
    { action: QuotaAction.SetQuota, quota: drawQuota(random) },
    { action: QuotaAction.DeleteQuota, prefix: drawBytes(random) },
    { action: QuotaAction.SetLimit, limit: drawLimit(random) },
    { action: QuotaAction.DeleteLimit, limit: drawSubject(random) },
  ];
  return changes[random.below(changes.length)]!;
}

export function drawQuotaListReply(random: Random): QuotaListReply {
  const quotas = drawMany(random, () => ({
    ...drawQuota(random),
    usedKeys: drawCounter(random),
    usedBytes: drawCounter(random),
    isCounting: drawFlag(random),
    exceededCount: drawCounter(random),
  }));
  const rateLimits = drawMany(random, drawLimit);
  const ids = [...quotas, ...rateLimits].map((_, at) => at.toString(16).padStart(12, 'a'));
  const hasIds = ids.length > 0 && drawFlag(random);
  return { ...drawHeader(random), quotas, rateLimits, ...(hasIds && { ids }) };
}

export function drawUsage(random: Random): UsageRequest {
  return {
    prefix: drawBytes(random),
    depth: random.below(5),
    separator: random.below(256),
    largestCount: random.below(20),
    cursor: drawBytes(random),
  };
}

export function drawUsageReply(random: Random): ReplyHeader & UsagePage {
  return {
    ...drawHeader(random),
    runs: drawMany(random, () => ({
      prefix: drawBytes(random),
      keys: drawCounter(random),
      liveBytes: drawCounter(random),
      historyBytes: drawCounter(random),
    })),
    largest: drawMany(random, () => ({ key: drawBytes(random), sizeBytes: drawCounter(random) })),
    next: drawBytes(random),
  };
}
