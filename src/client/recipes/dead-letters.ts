/** A work queue's dead letters, and the reasons that are stored beside them (job-keys.ts). */

import type { Client, Operation } from '../../../include/client.ts';
import type { Entry } from '../../../include/client-values.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import {
  DEAD_REASON_LENGTH_MAX,
  type DeadLetter,
  type DeadLetters,
} from '../../../include/work-queue.ts';
import { hasCode } from '../../base/errors.ts';
import { jsonCodec, TEXT_CODEC } from '../values/codecs.ts';
import { createCollection } from '../values/collection.ts';
import type { Claim } from './job-claim.ts';
import { jobKeys, removal } from './job-keys.ts';

/** Returns the dead letters of the queue with this name. */
export function createDeadLetters(client: Client, name: string): DeadLetters {
  const all = jobKeys(name, '');
  const letters = createCollection<unknown>(client, all.dead, jsonCodec(undefined));
  const reasons = createCollection(client, all.reason, TEXT_CODEC);
  return {
    ...letters,
    entry: async (id, options) => {
      const letter = await letters.entry(id, options);
      return letter && withReason(letter, await reasons.entry(id, options));
    },
    list: async (options) => {
      const { revision, entries } = await letters.list(options);
      const found = new Map<string, Entry<string>>();
      // The limit does not apply, because older data may have reasons without a letter.
      const listed = await reasons.list({ ...options, limit: 0 });
      for (const reason of listed.entries) found.set(reason.key, reason);
      return { revision, entries: entries.map((each) => withReason(each, found.get(each.key))) };
    },
    delete: async (id, options) => {
      const { key } = letters.at(id);
      const reason = { delete: reasons.at(id).key };
      const when = [{ key, operator: '>', createRevision: 0 }] as const;
      const transaction = { when, then: [{ delete: key }, reason], otherwise: [reason] };
      return (await client.txn(transaction, options)).succeeded;
    },
  };
}

/** Makes a claimed job a dead letter. @param commit runs operations if the claim is still held */
export async function bury(
  { keys, bytes }: Claim,
  reason: string,
  commit: (operations: readonly Operation[]) => Promise<unknown>,
): Promise<void> {
  const burial = [...removal(keys), { put: keys.dead, value: bytes }];
  try {
    await commit([...burial, { put: keys.reason, value: reason.slice(0, DEAD_REASON_LENGTH_MAX) }]);
  } catch (error) {
    // A job of almost the maximum size, or a full quota, leaves no space for the reason.
    const isTooLarge = hasCode(error, ErrorCode.RequestTooLarge);
    if (!isTooLarge && !hasCode(error, ErrorCode.QuotaExceeded)) throw error;
    await commit(burial);
  }
}

function withReason(letter: Entry<unknown>, reason: Entry<string> | undefined): DeadLetter {
  const isCurrent = reason !== undefined && reason.modRevision >= letter.createRevision;
  return isCurrent ? { ...letter, reason: reason.value } : letter;
}
