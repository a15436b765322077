/** Records whether kvorum's entry point has started this process, as opposed to a test's. */

let isOwn = false;

/** Call this only from kvorum's entry point. */
export function markOwnProcess(): void {
  isOwn = true;
}

/** Returns whether this process runs kvorum's entry point. */
export function isOwnProcess(): boolean {
  return isOwn;
}
