/** Replaces src/base/thread.ts in the binary, where a worker thread's entry point is an asset. */

import { basename } from 'node:path';
import { getAsset } from 'node:sea';
import { Worker, type WorkerOptions } from 'node:worker_threads';

export function startThread(entry: URL, options: WorkerOptions): Worker {
  const name = basename(entry.pathname, '-thread.ts');
  const code = `${getAsset('loader.js', 'utf8')}\nstart('${name}-thread');`;
  return new Worker(code, { name, ...options, eval: true });
}
