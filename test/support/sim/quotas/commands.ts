/** Random commands on a few keys, whose nested prefixes have tight quotas. */

import {
  CompareResult,
  CompareTarget,
  type DeleteRangeRequest,
  OpKind,
  type PutRequest,
  QuotaAction,
  type QuotaChange,
  type TxnOp,
  type TxnRequest,
} from '../../../../include/kvstore.ts';
import { type Command, FrameType } from '../../../../include/rpc.ts';
import type { Random } from '../../../../src/base/random.ts';
import { compareOf, deleteOf, putOf, txnOf } from '../../kvstore/store-requests.ts';

const FOLDERS = ['a/', 'a/jobs/', 'a/claims/', 'b/', '\xff'];
const PREFIXES = ['', 'a/', 'a/jobs/1', ...FOLDERS];

export function pick<T>(random: Random, choices: readonly T[]): T {
  return choices[random.below(choices.length)]!;
}

/** Returns a command. Its compaction, if it is one, is at or below `revision`. */
export function randomCommand(random: Random, revision: number): Command {
  const percent = random.below(100);
  const id = randomLease(random);
  if (percent < 52) return { type: FrameType.Put, body: randomPut(random) };
  if (percent < 77) return { type: FrameType.Txn, body: randomTxn(random, true) };
  if (percent < 83) return { type: FrameType.DeleteRange, body: randomDelete(random) };
  if (percent < 90) return { type: FrameType.LeaseGrant, body: { id, ttlSeconds: 1 } };
  if (percent < 91) return { type: FrameType.LeaseRevoke, body: { id } };
  if (percent < 92) return { type: FrameType.Compact, body: { revision, physical: false } };
  return { type: FrameType.QuotaChange, body: randomChange(random) };
}

const randomKey = (random: Random): string => pick(random, FOLDERS) + random.below(6);
const randomLease = (random: Random): bigint => pick(random, [1n, 2n]);

function randomPut(random: Random): PutRequest {
  if (random.below(15) === 0) return putOf(randomKey(random), '', { ignoreValue: true });
  const lease = random.below(3) === 0 ? randomLease(random) : 0n;
  return putOf(randomKey(random), 'v'.repeat(random.below(20)), { lease });
}

function randomDelete(random: Random): DeleteRangeRequest {
  const key = randomKey(random);
  return deleteOf(key, pick(random, ['', '', `${key.slice(0, -1)}~`, randomKey(random), '\0']));
}

function randomTxn(random: Random, mayNest: boolean): TxnRequest {
  const op = (): TxnOp => {
    const choice = random.below(6);
    if (choice === 0 && mayNest) return { kind: OpKind.Txn, request: randomTxn(random, false) };
    if (choice === 1) return { kind: OpKind.DeleteRange, request: randomDelete(random) };
    return { kind: OpKind.Put, request: randomPut(random) };
  };
  const branch = (): TxnOp[] => Array.from({ length: 1 + random.below(4) }, op);
  const exists = compareOf(randomKey(random), CompareTarget.Version, CompareResult.Greater, 0);
  return txnOf([exists], branch(), branch());
}

function randomChange(random: Random): QuotaChange {
  const prefix = Buffer.from(pick(random, PREFIXES), 'latin1');
  if (random.below(3) === 0) return { action: QuotaAction.DeleteQuota, prefix };
  const keysMax = prefix.length > 2 ? 5 : 14;
  const hardKeys = random.below(keysMax);
  const hardBytes = pick(random, [0, random.below(20 * keysMax)]);
  const isLogOnly = random.below(6) === 0;
  const quota = { prefix, hardKeys, hardBytes, softKeys: 1, softBytes: 0, isLogOnly };
  return { action: QuotaAction.SetQuota, quota };
}
