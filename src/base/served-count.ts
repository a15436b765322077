/** Counts this thread's work for clients, so that housekeeping can tell whom it would delay. */

let count = 0;

/** Counts a request, an applied entry or a delivery. */
export function countServed(): void {
  count += 1;
}

/** Returns the count so far. */
export function servedCount(): number {
  return count;
}
