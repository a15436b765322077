/**
 * Interrupt handling for long-running commands. An interrupt is Ctrl-C inside `kvorum shell`, and a
 * process signal otherwise.
 */

import { ReportedFailure } from './errors.ts';
import { handleSignals, raiseSignal } from './signals.ts';

/** Exit code after Ctrl-C (128 + SIGINT), as a shell reports it. */
export const EXIT_INTERRUPTED = 130;

/** The part of a command's context that supplies interrupts. */
type Interruptible = { readonly interrupts?: Interrupts };

/** A source of interrupts. */
export type Interrupts = {
  /** Calls `listener` on each interrupt. Returns a function that removes the listener. */
  readonly listen: (listener: () => void) => () => void;
};

/** A source of interrupts that its owner triggers by calling `raise`. */
export type ManualInterrupts = Interrupts & {
  /** Notifies all listeners. Returns true if there were any. */
  readonly raise: () => boolean;
};

/** The reasons to end a job, which is a user's command with the processes that it has started. */
export type JobStop = {
  /** The job must end, and may take its time. */
  readonly requested: AbortSignal;
  /** The job must end, and is killed if it takes too long. */
  readonly urgent: AbortSignal;
  /** This process has received SIGHUP, and does not survive it. */
  readonly hungUp?: AbortSignal;
};

/** Signals within this many milliseconds count as one: `timeout` and a hangup each send two. */
const SAME_REQUEST_MS = 1_000;

const NEVER: AbortSignal = new AbortController().signal;

const PROCESS_INTERRUPTS: Interrupts = {
  listen: (listener) => handleSignals(['SIGINT', 'SIGTERM'], listener),
};

/** The signals that are sent to end a process, with their numbers. */
const ENDING_SIGNALS = { SIGHUP: 1, SIGINT: 2, SIGQUIT: 3, SIGTERM: 15 } as const;

type EndingSignal = keyof typeof ENDING_SIGNALS;

/**
 * Makes signals end the first process of a container as they end any other process. The kernel
 * drops a signal for which that process has no handler. Call this before any listener is added.
 */
export function endOnUnhandledSignals(): void {
  if (process.pid !== 1) return;
  for (const [name, number] of Object.entries(ENDING_SIGNALS)) {
    process.on(name, () => {
      if (process.listenerCount(name) === 1) process.exit(128 + number);
    });
  }
}

/** Creates a source of interrupts that is triggered by calling `raise`. */
export function createInterrupts(): ManualInterrupts {
  const listeners = new Set<() => void>();
  return {
    listen: (listener) => {
      listeners.add(listener);
      return () => listeners.delete(listener);
    },
    raise: () => {
      const hasListeners = listeners.size > 0;
      for (const listener of [...listeners]) listener();
      return hasListeners;
    },
  };
}

/**
 * Runs a task that needs no cleanup. In a standalone process, a signal kills it, as it does
 * etcdctl. In a shell, `signal` aborts.
 */
export function untilInterrupted<T>(
  context: Interruptible,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { interrupts } = context;
  return interrupts === undefined ? run(NEVER) : runInterruptible(interrupts, run);
}

/**
 * Runs a task that needs cleanup. `signal` aborts on the first interrupt, and a second one kills
 * the process.
 */
export function withInterruptCleanup<T>(
  context: Interruptible,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return runInterruptible(context.interrupts ?? PROCESS_INTERRUPTS, run);
}

/**
 * Runs a task that has a job. SIGTERM, SIGHUP, SIGQUIT and an interrupt in a shell request the
 * job's end, and a second one makes it urgent. Such a signal ends this process only after the task.
 *
 * @param handled the signals that do not end this process, except in a shell. Of these, only
 *   SIGTERM stops the job.
 */
export async function whileJobRuns<T>(
  { interrupts }: Interruptible,
  handled: readonly NodeJS.Signals[],
  run: (stop: JobStop) => Promise<T>,
): Promise<T> {
  const requested = new AbortController();
  const urgent = new AbortController();
  const hungUp = new AbortController();
  const survived = interrupts === undefined ? handled : [];
  let firstMs: number | undefined;
  let fatal: EndingSignal | undefined;
  const request = (): void => {
    firstMs ??= performance.now();
    requested.abort(new ReportedFailure(EXIT_INTERRUPTED));
    if (performance.now() - firstMs >= SAME_REQUEST_MS) urgent.abort();
  };
  const onSignal = (name: EndingSignal): void => {
    if (!survived.includes(name)) fatal ??= name;
    if (name === 'SIGHUP' && !survived.includes(name)) hungUp.abort();
    if (name === 'SIGTERM' || !survived.includes(name)) request();
  };
  // The terminal sends Ctrl-C to the job too, so an unhandled one may end this process at once.
  const names = (Object.keys(ENDING_SIGNALS) as EndingSignal[]).filter(
    (name) => name !== 'SIGINT' || survived.includes(name),
  );
  const stopHandling = handleSignals(names, onSignal);
  const stopListening = interrupts?.listen(request);
  const stop = {
    requested: requested.signal,
    urgent: urgent.signal,
    hungUp: hungUp.signal,
  };
  return run(stop).finally(() => {
    stopListening?.();
    stopHandling();
    if (fatal === undefined) return;
    raiseSignal(fatal);
    // Another listener, such as that of a second job, delays the end.
    throw new ReportedFailure(128 + ENDING_SIGNALS[fatal]);
  });
}

async function runInterruptible<T>(
  interrupts: Interrupts,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const controller = new AbortController();
  const stop = interrupts.listen(() => {
    stop();
    controller.abort(new ReportedFailure(EXIT_INTERRUPTED));
  });
  try {
    return await run(controller.signal);
  } finally {
    stop();
  }
}

/** Resolves when the signal aborts. */
export function whenAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    if (signal.aborted) resolve();
    else signal.addEventListener('abort', () => resolve(), { once: true });
  });
}
