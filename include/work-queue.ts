/**
 * A work queue with acknowledgement and redelivery.
 *
 *   const mail = client.workQueue<{ to: string }>('mail');
 *   await mail.add({ to: 'ann@example.com' });
 *   await mail.work(async (job) => send(job.value), { concurrency: 4, signal });
 */

import type { CallOptions, GetOptions, Operation } from './client-data.ts';
import type { Collection, Entry, JsonOptions, ListOptions } from './client-values.ts';
import type { WaitOptions } from './recipes.ts';

/** Default number of deliveries after which a job becomes a dead letter. */
export const JOB_ATTEMPTS_MAX = 10;

/** Default seconds before `work` lets a job whose handler failed be delivered again. */
export const JOB_RETRY_DELAY_SECONDS = 5;

/** Maximum characters of a dead letter's reason. A longer one is truncated. */
export const DEAD_REASON_LENGTH_MAX = 1_000;

/** Options for a work queue. */
export type WorkQueueOptions<T> = JsonOptions<T> & {
  /** Seconds after which a crashed worker's job is delivered again. Default: RECIPE_TTL_SECONDS. */
  readonly ttlSeconds?: number;
  /** Maximum deliveries of a job; Infinity for no limit. Default: JOB_ATTEMPTS_MAX. */
  readonly attemptsMax?: number;
};

/** Options for adding a job. */
export type AddJobOptions = CallOptions & {
  /** 0, the most urgent and the default, to PRIORITY_MAX. */
  readonly priority?: number;
};

/** Options for acknowledging a job. */
export type AckOptions = WaitOptions & {
  /** Writes that take effect atomically with the acknowledgement, and therefore at most once. */
  readonly operations?: readonly Operation[];
};

/** Options for returning a job to its queue. */
export type NackOptions = WaitOptions & {
  /** Minimum whole seconds before the job is delivered again. Default: 0. */
  readonly delaySeconds?: number;
  /** Why the job failed. It is stored if the job becomes a dead letter. */
  readonly reason?: string;
};

/**
 * One delivery of a job. The client renews its claim until `ack` or `nack`, both of which wait
 * through an outage for as long as the claim lasts. Disposing of an unsettled job calls `nack`.
 */
export type Job<T> = AsyncDisposable & {
  /** The ID that `add` returned. It is the same in every delivery. */
  readonly id: string;
  readonly value: T;
  /** The number of this delivery, starting at 1. */
  readonly attempt: number;
  /** The key of the claim. Its createRevision is `token`. */
  readonly key: Buffer;
  /** The fencing token, which is higher than that of every earlier delivery. */
  readonly token: number;
  /** Aborted when the claim is or may be lost, so another worker may receive the job. */
  readonly lost: AbortSignal;
  /**
   * Removes the job from the queue.
   * @throws KvorumError NotHeld after `nack`, or if the claim was lost
   */
  readonly ack: (options?: AckOptions) => Promise<void>;
  /**
   * Returns the job to its place in the queue, or makes it a dead letter after its last attempt.
   * Does nothing if the job is settled or its claim was lost.
   */
  readonly nack: (options?: NackOptions) => Promise<void>;
};

/** Options for `work`. */
export type WorkOptions<T> = WaitOptions & {
  /** Maximum jobs in progress at once. Default: 1. */
  readonly concurrency?: number;
  /** Delay before a failed job is delivered again. Default: JOB_RETRY_DELAY_SECONDS. */
  readonly retryDelaySeconds?: number;
  /**
   * Called when a handler or an acknowledgement fails. If it throws or rejects, the worker emits a
   * process warning and continues. Default: emit a process warning.
   */
  readonly onError?: (error: unknown, job: Job<T>) => void;
};

/** A job that will not be delivered again. Its key is the job's ID. */
export type DeadLetter = Entry<unknown> & {
  /** Why its last attempt failed. Missing if there was no space for it. */
  readonly reason?: string;
};

/** The collection of a queue's dead letters, whose entries also have a reason. */
export type DeadLetters = Omit<Collection<unknown>, 'entry' | 'list'> & {
  readonly entry: (id: string, options?: GetOptions) => Promise<DeadLetter | undefined>;
  readonly list: (
    options?: ListOptions,
  ) => Promise<{ readonly revision: number; readonly entries: readonly DeadLetter[] }>;
};

/** The number of jobs in each state, at one revision. */
export type JobCounts = {
  /** Jobs that wait for a worker or for their retry delay. */
  readonly waiting: number;
  /** Jobs that a worker has claimed. */
  readonly active: number;
  readonly dead: number;
};

/**
 * A queue of JSON jobs with at-least-once delivery, ordered by priority and then FIFO. A job stays
 * in the queue until a worker acknowledges it. If the worker crashes or is partitioned, its claim
 * expires and the job is delivered again. At most one delivery of a job is acknowledged.
 */
export type WorkQueue<T, Input = never> = {
  /** Adds a job and resolves with its ID. */
  readonly add: (value: T | Input, options?: AddJobOptions) => Promise<string>;
  /** Claims the first available job. Waits for one, also through an outage. */
  readonly take: (options?: WaitOptions) => Promise<Job<T>>;
  /** Claims the first available job, or resolves with undefined if there is none. */
  readonly tryTake: (options?: CallOptions) => Promise<Job<T> | undefined>;
  /**
   * Runs `handler` for each job. Acknowledges the job if the handler returns, and retries it if the
   * handler throws. When `signal` aborts, takes no more jobs and resolves once those in progress
   * have finished.
   */
  readonly work: (handler: (job: Job<T>) => unknown, options?: WorkOptions<T>) => Promise<void>;
  readonly counts: (options?: CallOptions) => Promise<JobCounts>;
  /** Jobs that used all their attempts or did not match the schema, by ID, until deleted. */
  readonly deadLetters: DeadLetters;
};
