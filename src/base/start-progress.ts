/**
 * Tells the owner of the process that a long step of a server's start has advanced. Many such steps
 * block the event loop, so no timer could observe them. Waiting and retrying are not progress.
 */

let listener: (() => void) | undefined;

/** Sets this thread's listener, or removes it. It is called often, and must not throw. */
export function observeStartProgress(next: (() => void) | undefined): void {
  listener = next;
}

/** Reports that some data was read, checked or written. Without a listener, it does nothing. */
export function reportStartProgress(): void {
  listener?.();
}
