/** Replaces src/base/thread.ts in the binary, where a worker thread's entry point is an asset. */

import { basename } from 'node:path';
import { getAsset } from 'node:sea';
import { setFlagsFromString } from 'node:v8';
import { Worker, type WorkerOptions } from 'node:worker_threads';

export function startThread(entry: URL, options: WorkerOptions): Worker {
  const name = basename(entry.pathname, '-thread.ts');
  const code = `${getAsset('loader.js', 'utf8')}\nstart('${name}-thread');`;
  // The binary's flag is for the main thread, and would override `resourceLimits`.
  setFlagsFromString('--max-semi-space-size=0');
  return new Worker(code, { name, ...options, eval: true });
}
