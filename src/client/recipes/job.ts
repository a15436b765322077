/**
 * One delivery of a job. See Job in include/work-queue.ts.
 *
 * Every write checks the claim's create revision, so a worker that has lost its claim changes
 * nothing.
 */

import type { Operation } from '../../../include/client.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import type { AckOptions, Job } from '../../../include/work-queue.ts';
import { withAnySignal } from '../../base/abort.ts';
import { pause } from '../operations/retry.ts';
import {
  checkCount,
  checkOptions,
  type Fields,
  invalidArgument,
  TYPES,
} from '../requests/argument-checks.ts';
import { NACK_FIELDS } from '../requests/option-fields.ts';
import { bury } from './dead-letters.ts';
import { Holding, notHeld } from './holding.ts';
import type { Claim } from './job-claim.ts';
import { removal } from './job-keys.ts';
import { awaitDeletion } from './watch-events.ts';

const ACK_FIELDS: Fields<AckOptions> = { operations: TYPES.array, signal: TYPES.signal };

/** Milliseconds before a claim is watched, from its creation on. A short job needs no watch. */
const WATCH_DELAY_MS = 100;

/** A job, and whether `ack` or `nack` has completed. */
export type Delivery<T> = { readonly job: Job<T>; readonly isSettled: () => boolean };

/** Creates the handle of a claimed job. */
export function deliver<T>(claim: Claim, value: T, isLastAttempt: boolean): Delivery<T> {
  const { id, keys, attempt, token } = claim;
  const { key, lost, settle, abandon } = holdClaim(claim);
  let outcome: 'acknowledged' | 'returned' | undefined;
  const ack: Job<T>['ack'] = async (options = {}) => {
    checkOptions('ack', options, ACK_FIELDS);
    const { operations = [], signal } = options;
    if (outcome === 'acknowledged') {
      if (operations.length === 0) return;
      throw invalidArgument('ack: the job is already acknowledged, so the operations cannot run');
    }
    if (outcome !== undefined) throw cannotAck(id, 'nack has already given it up');
    if (!(await settle([...operations, ...removal(keys)], signal))) {
      throw cannotAck(id, 'its claim was lost, so it may be delivered again', lost.reason);
    }
    outcome = 'acknowledged';
  };
  const nack: Job<T>['nack'] = async (options = {}) => {
    checkOptions('nack', options, NACK_FIELDS);
    const { delaySeconds = 0, reason, signal } = options;
    checkCount('delaySeconds', delaySeconds, 0);
    if (outcome !== undefined) return;
    const delay = delaySeconds === 0 ? [] : [{ put: keys.delay, ttlSeconds: delaySeconds }];
    try {
      const commit = (operations: readonly Operation[]) => settle(operations, signal);
      if (isLastAttempt)
        await bury(claim, reason ?? 'its last attempt was not acknowledged', commit);
      else await commit([{ delete: keys.claim }, ...delay]);
    } finally {
      abandon();
      outcome ??= 'returned';
    }
  };
  const job = { id, value, attempt, key, token, lost, ack, nack };
  return {
    job: { ...job, [Symbol.asyncDispose]: () => nack() },
    isSettled: () => outcome !== undefined,
  };
}

function cannotAck(id: string, reason: string, cause?: unknown): KvorumError {
  const message = `kvorum: cannot acknowledge job ${id}: ${reason}`;
  return new KvorumError(ErrorCode.NotHeld, message, cause === undefined ? {} : { cause });
}

/** A claim that is being renewed and watched. */
type HeldClaim = Pick<Holding, 'key' | 'lost' | 'abandon'> & {
  /** Runs operations if the claim is still held, then ends it. Returns false if it was lost. */
  readonly settle: (
    then: readonly Operation[],
    signal: AbortSignal | undefined,
  ) => Promise<boolean>;
};

function holdClaim({ client, keys, token, lease }: Claim): HeldClaim {
  const holding = new Holding(client, lease, Buffer.from(keys.claim));
  const { key, lost, ended } = holding;
  const created = { key, createRevision: token };
  let settling: Promise<unknown> | undefined;
  holding.loseAfter(
    pause(client, WATCH_DELAY_MS, ended)
      .then(() => awaitDeletion(client, created, token, ended))
      // The watch can report this worker's own deletion before the response does.
      .then(() => settling),
  );
  const commit: HeldClaim['settle'] = async (then, signal) => {
    try {
      const { succeeded } = await withAnySignal([lost, signal], (either) =>
        client.txn(
          { when: [created], then },
          { timeoutMs: Number.POSITIVE_INFINITY, signal: either },
        ),
      );
      if (succeeded) holding.abandon();
      else holding.lose(notHeld('its key was deleted'));
      return succeeded;
    } catch (error) {
      if (lost.aborted) return false;
      throw error;
    }
  };
  const settle: HeldClaim['settle'] = (then, signal) => {
    const result = commit(then, signal);
    settling = Promise.allSettled([settling, result]);
    return result;
  };
  return { key, lost, settle, abandon: () => holding.abandon() };
}
