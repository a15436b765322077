/**
 * Interrupt handling for long-running commands. An interrupt is Ctrl-C inside `kvorum shell`, and a
 * process signal otherwise.
 */

import { ReportedFailure } from './errors.ts';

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

const NEVER: AbortSignal = new AbortController().signal;

const PROCESS_INTERRUPTS: Interrupts = {
  listen: (listener) => {
    process.on('SIGINT', listener).on('SIGTERM', listener);
    return () => process.off('SIGINT', listener).off('SIGTERM', listener);
  },
};

/** Reports only SIGTERM. The terminal also sends Ctrl-C to the child, which handles it. */
const PROCESS_TERMINATIONS: Interrupts = {
  listen: (listener) => {
    const ignore = (): void => {};
    process.on('SIGINT', ignore).on('SIGTERM', listener);
    return () => process.off('SIGINT', ignore).off('SIGTERM', listener);
  },
};

/** The signals that are sent to end a process, with their numbers. */
const ENDING_SIGNALS = { SIGHUP: 1, SIGINT: 2, SIGQUIT: 3, SIGTERM: 15 } as const;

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
 * Runs a task that starts a child process. `signal` aborts when the child must be stopped: on any
 * interrupt in a shell, and otherwise only on SIGTERM, since Ctrl-C reaches the child directly.
 */
export function whileChildRuns<T>(
  context: Interruptible,
  run: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  return runInterruptible(context.interrupts ?? PROCESS_TERMINATIONS, run);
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
