/**
 * The keys of a work queue, under `name/`:
 *
 *   jobs/ID       the job's value, until it is acknowledged or dead; IDs sort in queue order
 *   claims/ID     exists while a worker has the job; attached to that worker's lease
 *   delays/ID     exists while a failed job must not be delivered; attached to an expiring lease
 *   attempts/ID   written at each delivery, so its version counts them; names the worker's lease
 *   dead/ID       the value of a job that will not be delivered again
 *   reasons/ID    why, as text; written together with dead/ID. Older data may have only one of them
 *
 * A full quota admits the claim, delay and attempts of a job (kvstore/writes/job-markers.ts).
 */

import type { Operation } from '../../../include/client.ts';

/** The keys of one job, or with an empty ID, the prefixes of all jobs. */
export type JobKeys = Readonly<
  Record<'job' | 'claim' | 'delay' | 'attempts' | 'dead' | 'reason', string>
>;

/** Returns the keys of a job. */
export function jobKeys(name: string, id: string): JobKeys {
  return {
    job: `${name}/jobs/${id}`,
    claim: `${name}/claims/${id}`,
    delay: `${name}/delays/${id}`,
    attempts: `${name}/attempts/${id}`,
    dead: `${name}/dead/${id}`,
    reason: `${name}/reasons/${id}`,
  };
}

/** Returns the operations that remove a claimed job from the queue. */
export function removal(keys: JobKeys): Operation[] {
  return [{ delete: keys.job }, { delete: keys.claim }, { delete: keys.attempts }];
}
