/** Entry point of the backup thread, which compresses, encrypts and uploads. */

import { parentPort, workerData } from 'node:worker_threads';
import type { BackupSource } from '../../../include/backup.ts';
import { openTarget } from '../../backup/target/open-target.ts';
import { runUploader } from '../../backup/upload/uploader.ts';
import { createSystemClock, systemMs } from '../../base/clock.ts';
import { createRandom, generateSeed } from '../../base/random.ts';
import { createThreadLog } from '../threads/frontend-thread.ts';
import type { BackupWorkerData, FromBackupThread, ToBackupThread } from './messages.ts';

const stopping = new AbortController();
const calls = new Map<number, (reply: Exclude<ToBackupThread, { kind: 'stop' }>) => void>();
let callCount = 0;

parentPort?.on('message', (message: ToBackupThread) => {
  if (message.kind === 'stop') return stopping.abort();
  calls.get(message.id)?.(message);
  calls.delete(message.id);
});

void run(workerData as BackupWorkerData);

async function run({
  config,
  dataDir,
  restoredFrom,
  clockOffsetMs,
  queuedBytesMax,
}: BackupWorkerData): Promise<void> {
  await runUploader({
    config,
    dataDir,
    queuedBytesMax,
    // Few retries, so that a lasting failure is reported soon. The uploader then repeats its step.
    target: await openTarget(config, process.env, { retryCount: 2 }),
    source: {
      describe: () => call('describe'),
      fingerprintAt: (index) => call('fingerprintAt', index),
      readChanges: (index) => call('readChanges', index),
      openSnapshot: () => call('openSnapshot'),
      readSnapshot: () => call('readSnapshot'),
      closeSnapshot: () => call('closeSnapshot'),
    },
    restoredFrom,
    clock: { ...createSystemClock(), nowMs: () => systemMs() + clockOffsetMs },
    random: createRandom(generateSeed()),
    log: createThreadLog(),
    stop: stopping.signal,
    onProgress: (progress) => post({ kind: 'progress', progress }),
    onError: (task, error) => post({ kind: 'error', task, error }),
  });
  // Ends this thread only, with any snapshot upload that is still in progress.
  process.exit(0);
}

function call<T>(method: keyof BackupSource, index = 0): Promise<T> {
  callCount += 1;
  post({ kind: 'call', id: callCount, method, index });
  return new Promise((resolve, reject) => {
    calls.set(callCount, (reply) =>
      reply.kind === 'result' ? resolve(reply.value as T) : reject(new Error(reply.reason)),
    );
  });
}

function post(message: FromBackupThread): void {
  parentPort?.postMessage(message);
}
