/**
 * CPU profiles of this thread and of the workers that it starts. A thread pauses while V8 indexes
 * its code, and then runs while it is sampled. At most one profile is in progress.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { startCpuProfile } from 'node:v8';
import type { Worker } from 'node:worker_threads';
import { PROFILE_GRACE_MS, type ThreadProfile } from '../../../include/debug.ts';

/** Profiles every thread for a time. Rejects while another profile is in progress. */
export type ProfileThreads = (durationMs: number) => Promise<ThreadProfile[]>;

/** 200 samples per second, which cost little and show whatever takes 1 % of ten seconds. */
const SAMPLING = { sampleInterval: 5 };

/** A profile must not delay the end of the process. */
const UNREFERENCED = { ref: false };

/** Returns the profiler of this thread. Call it before the thread starts any worker. */
export function createThreadProfiler(): ProfileThreads {
  const workers = new Set<Worker>();
  process.on('worker', (worker: Worker) => {
    workers.add(worker);
    worker.once('exit', () => workers.delete(worker));
  });
  let isRunning = false;
  return async (durationMs) => {
    if (isRunning) {
      throw new Error('the member is recording another CPU profile; try again when it has ended');
    }
    isRunning = true;
    const own = record({ startCpuProfile }, durationMs).catch(() => '');
    // A thread that waits for a hung disk responds only when that returns. Overload delays the
    // start of every profile, so the others' time counts from the end of this thread's.
    const overdue = own.then(() => sleep(PROFILE_GRACE_MS, '', UNREFERENCED));
    const named = async (thread: string, recording: Promise<string>): Promise<ThreadProfile> => {
      const text = await Promise.race([recording.catch(() => ''), overdue]);
      return { thread, profile: Buffer.from(text) };
    };
    const profiles = await Promise.all([
      named('node', own),
      ...[...workers].map((each) =>
        named(`${each.threadName}-${each.threadId}`, record(each, durationMs)),
      ),
    ]);
    isRunning = false;
    return profiles;
  };
}

type Profiled = Pick<Worker, 'startCpuProfile'> | { startCpuProfile: typeof startCpuProfile };

async function record(target: Profiled, durationMs: number): Promise<string> {
  const handle = await target.startCpuProfile(SAMPLING);
  await sleep(durationMs, undefined, UNREFERENCED);
  return handle.stop();
}
