/**
 * Emulates the parts of Node's event loop that the simulator depends on, in a web worker.
 * Immediates run one at a time. After each, all ticks run and then all promise jobs, until neither
 * remains. The order matches Node's, so a seed gives the same run in both.
 *
 * A browser runs promise jobs between two messages, so each iteration is a message to this worker.
 */

type Task = () => void;
type UncaughtEvent = 'uncaughtException' | 'unhandledRejection';

const immediates: Task[] = [];
let ticks: Task[] = [];
let isIterationScheduled = false;
const { port1: here, port2: there } = new MessageChannel();
here.addEventListener('message', runIteration);
here.start();

const listeners: Map<UncaughtEvent, Set<(cause: unknown) => void>> = new Map([
  ['uncaughtException', new Set()],
  ['unhandledRejection', new Set()],
]);

/** The parts of Node's `process` that the simulator uses. */
export const process = {
  env: {},
  nextTick: (run: (...args: unknown[]) => void, ...args: unknown[]): void => {
    ticks.push(() => run(...args));
    scheduleIteration();
  },
  on: (event: UncaughtEvent, listen: (cause: unknown) => void): void => {
    listeners.get(event)?.add(listen);
  },
  off: (event: UncaughtEvent, listen: (cause: unknown) => void): void => {
    listeners.get(event)?.delete(listen);
  },
};

export function setImmediate(run: Task): void {
  immediates.push(run);
  scheduleIteration();
}

/** Reports an uncaught exception or unhandled rejection to its listeners. */
export function reportUncaught(event: UncaughtEvent, cause: unknown): void {
  for (const listen of listeners.get(event) ?? []) listen(cause);
}

function scheduleIteration(): void {
  if (isIterationScheduled) return;
  isIterationScheduled = true;
  there.postMessage(undefined);
}

function runIteration(): void {
  isIterationScheduled = false;
  // Ticks scheduled by promise jobs run before the next immediate.
  if (ticks.length === 0) attempt(immediates.shift());
  while (ticks.length > 0) {
    const due = ticks;
    ticks = [];
    for (const run of due) attempt(run);
  }
  if (immediates.length > 0) scheduleIteration();
}

function attempt(run: Task | undefined): void {
  try {
    run?.();
  } catch (cause) {
    reportUncaught('uncaughtException', cause);
  }
}
