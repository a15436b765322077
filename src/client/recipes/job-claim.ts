/**
 * Claims a job, and undoes a claim that never reached a handler.
 *
 * Claiming counts an attempt in the version of attempts/ID.
 * A version cannot be lowered, so the undo deletes the key and writes it one time fewer.
 */

import type { CallOptions, Client, HeldLease } from '../../../include/client.ts';
import { cleanUp } from '../operations/clean-up.ts';
import { persist } from '../operations/retry.ts';
import type { JobKeys } from './job-keys.ts';
import { rangeResultAt } from './txn-results.ts';

/** The highest attempt that is undone, because that costs one write per earlier attempt. */
const UNDONE_ATTEMPT_MAX = 100;

/** A job that a worker tries to claim with a lease. */
export type Candidate = {
  readonly client: Client;
  readonly id: string;
  readonly keys: JobKeys;
  readonly lease: HeldLease;
};

/** A job that this client has claimed. */
export type Claim = Candidate & {
  readonly bytes: Buffer;
  readonly attempt: number;
  readonly token: number;
};

/** Claims a job if it is still available, and counts the attempt. */
export async function tryClaim(
  candidate: Candidate,
  call: CallOptions,
): Promise<Claim | undefined> {
  const { client, keys, lease } = candidate;
  const when = [
    { key: keys.job, operator: '>', createRevision: 0 },
    { key: keys.claim, createRevision: 0 },
    { key: keys.delay, createRevision: 0 },
  ] as const;
  const then = [
    { put: keys.claim, lease: lease.id },
    { put: keys.attempts, value: lease.id.toString(16) },
    { get: keys.attempts },
    { get: keys.job },
  ];
  const reply = await client.txn({ when, then }, call);
  if (!reply.succeeded) return undefined;
  const attempt = rangeResultAt(reply, 2).kvs[0]!.version;
  const bytes = rangeResultAt(reply, 3).kvs[0]!.value;
  return { ...candidate, bytes, attempt, token: reply.revision };
}

/** Undoes a claim in the background, whether or not it took effect, and revokes its lease. */
export function undoClaim(candidate: Candidate, history: AbortSignal): Promise<void> {
  const { client, lease } = candidate;
  lease.stop();
  return cleanUp(client, [history], async (call) => {
    try {
      await persist(client, call.signal, () => uncount(candidate, call));
    } finally {
      await client.revokeLease(lease.id, call);
    }
  });
}

/** Stops early if another worker claims the job meanwhile, which leaves it with spare attempts. */
async function uncount({ client, keys, lease }: Candidate, call: CallOptions): Promise<void> {
  const key = keys.attempts;
  const isOurs = [
    { key, value: lease.id.toString(16) },
    { key, operator: '<', version: UNDONE_ATTEMPT_MAX + 1 },
  ] as const;
  const reply = await client.txn({ when: isOurs, then: [{ get: key }, { delete: key }] }, call);
  if (!reply.succeeded) return;
  const earlierCount = rangeResultAt(reply, 0).kvs[0]!.version - 1;
  for (let version = 0; version < earlierCount; version += 1) {
    const when = [
      { key, version },
      { key: keys.job, operator: '>', createRevision: 0 },
    ] as const;
    if (!(await client.txn({ when, then: [{ put: key }] }, call)).succeeded) return;
  }
}
