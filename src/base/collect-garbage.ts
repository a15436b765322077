/** Full garbage collections on request. */

import { runInNewContext } from 'node:vm';

/** Collects this thread's garbage, and blocks it meanwhile. Does nothing without `--expose-gc`. */
export function collectGarbage(): void {
  // A server that owns its process sets the flag while it runs, which affects only new contexts.
  runInNewContext('globalThis.gc?.()');
}
