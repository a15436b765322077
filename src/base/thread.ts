/**
 * Starts worker threads. Each thread has its own entry file, which imports only what the thread
 * needs. The packaged binary embeds those files, so it replaces this module with
 * scripts/package/thread.ts.
 */

import { basename, extname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { Worker, type WorkerOptions } from 'node:worker_threads';

/**
 * Starts a worker thread, named after its entry file for tools such as `top -H`.
 *
 * @param body the entry file: `new URL('./x-thread.ts', import.meta.url)`
 */
export function startThread(body: URL, options: WorkerOptions): Worker {
  // In a compiled build, the entry file has the same JavaScript extension as this file.
  const path = fileURLToPath(body).replace(/\.ts$/, extname(import.meta.filename));
  return new Worker(path, { name: basename(body.pathname, '-thread.ts'), ...options });
}
