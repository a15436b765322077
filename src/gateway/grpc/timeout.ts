/** Parses the `grpc-timeout` header: up to eight digits and a unit. */

const UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 0.001,
  n: 0.000_001,
};

/** Deadlines are rounded up to a multiple of this. The client enforces the exact deadline. */
const GRANULARITY_MS = 50;

/** The longest delay that a Node.js timer supports. */
const TIMER_MS_MAX = 2 ** 31 - 1;

const TIMEOUT = /^(\d{1,8})([HMSmun])$/;

/** Returns true for a valid `grpc-timeout` value. */
export function isTimeout(timeout: string): boolean {
  return TIMEOUT.test(timeout);
}

/** Returns the milliseconds until a call's deadline, or undefined if it has none. */
export function deadlineMs(timeout: string | undefined): number | undefined {
  if (timeout === undefined) return undefined;
  const match = TIMEOUT.exec(timeout);
  if (match === null) return undefined;
  const ms = Number(match[1]) * UNIT_MS[match[2]!]!;
  return Math.min(Math.ceil(ms / GRANULARITY_MS) * GRANULARITY_MS, TIMER_MS_MAX);
}
