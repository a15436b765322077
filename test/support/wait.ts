/** How tests wait. Every wait has a deadline, and its error says what it waited for. */

import { setImmediate as immediate, setTimeout as sleep } from 'node:timers/promises';

/** Only bounds a hang, and is not a speed target. */
const WAIT_MS = 180_000;

const TICK_MS = 5;
const POLL_MS = 40;

/** What a wait is for. A function is called at the deadline, so it can add the latest state. */
type Subject = string | (() => string);

const pending = new Set<() => string>();

/** Prints what the unfinished waits are for. A test can time out before its wait does. */
export function reportPendingWaits(): void {
  for (const describe of pending) console.error(`still waiting for ${describe()}`);
  pending.clear();
}

/** Options of `until`. */
export type WaitOptions = {
  /** Defaults to the source code of the probe. */
  readonly what?: Subject;
  /** Awaited between two probes: an event or a delay. Defaults to a few milliseconds. */
  readonly pause?: (probeCount: number) => Promise<unknown>;
  readonly timeoutMs?: number;
};

/** Calls `probe` until it returns a truthy value, and returns that. An error ends the wait. */
export async function until<T>(
  probe: () => T | Promise<T>,
  options: WaitOptions = {},
): Promise<Exclude<T, false | null | undefined>> {
  const { what = () => String(probe).replace(/\s+/g, ' '), timeoutMs } = options;
  const { pause = (probeCount) => sleep(Math.min(probeCount, TICK_MS)) } = options;
  let isOver = false;
  const poll = async (): Promise<unknown> => {
    for (let probeCount = 1; !isOver; probeCount += 1) {
      const result = probe();
      // Without an await, no event can slip between a synchronous probe and the pause.
      const found = result instanceof Promise ? await result : result;
      if (found) return found;
      await pause(probeCount);
    }
    return undefined;
  };
  try {
    return (await inTime(poll(), what, timeoutMs)) as never;
  } finally {
    isOver = true;
  }
}

/** Awaits a promise, or rejects at the deadline. The deadline keeps no process alive. */
export async function inTime<T>(promise: Promise<T>, what: Subject, timeoutMs = WAIT_MS) {
  const describe = (): string => (typeof what === 'string' ? what : what());
  const late = Promise.withResolvers<undefined>();
  const timer = setTimeout(() => late.resolve(undefined), timeoutMs).unref();
  pending.add(describe);
  const result = await Promise.race([promise.then((value) => ({ value })), late.promise]).finally(
    () => {
      clearTimeout(timer);
      pending.delete(describe);
    },
  );
  if (result === undefined) throw new Error(`waited ${timeoutMs / 1_000} s for ${describe()}`);
  return result.value;
}

/** Lets other work run for a few milliseconds. */
export async function nextTick(): Promise<void> {
  // On a busy machine, the timer alone can fire before the immediates that are already pending.
  await immediate();
  await sleep(TICK_MS);
}

/** The pause between two polls of other processes, each of which costs CPU time on both sides. */
export function nextPoll(): Promise<void> {
  return sleep(POLL_MS);
}
