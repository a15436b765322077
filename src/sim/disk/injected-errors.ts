/** Distinguishes the errors that the simulator injected from real bugs. */

/** Returns whether an error, or any error in its cause chain, was injected by the simulator. */
export function isInjected(cause: unknown): boolean {
  for (let error = cause; error instanceof Error; error = error.cause) {
    if (error.message.startsWith('injected fault')) return true;
    if (error.name === 'DiskStopped' || error.message.startsWith('ENOSPC')) return true;
  }
  return false;
}
