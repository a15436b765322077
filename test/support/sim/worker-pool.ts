/** A pool of worker threads, one per core, each of which runs one job at a time. */

import { availableParallelism } from 'node:os';
import { Worker } from 'node:worker_threads';

/** Most allocations of a run are short-lived, so a larger young generation means less copying. */
const RESOURCE_LIMITS = { maxYoungGenerationSizeMb: 96 };

/**
 * Runs all jobs and resolves when they are done.
 *
 * @param file the worker's entry point, which must reply to each job with one report
 * @param onReport called with each report, in order of arrival
 */
export async function runJobs<Report>(
  file: URL,
  jobs: readonly (number | string)[],
  onReport: (report: Report) => void,
): Promise<void> {
  const left = jobs.values();
  const run = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const worker = new Worker(file, { resourceLimits: RESOURCE_LIMITS });
      const sendNextJob = (): void => {
        const { value, done } = left.next();
        if (done) void worker.terminate().then(() => resolve());
        else worker.postMessage(value);
      };
      worker.on('error', reject);
      worker.on('message', (report: Report) => {
        onReport(report);
        sendNextJob();
      });
      sendNextJob();
    });
  await Promise.all(Array.from({ length: Math.min(jobs.length, availableParallelism()) }, run));
}
