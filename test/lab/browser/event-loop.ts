/**
 * Node's event loop, as far as the simulator sees it, in a browser's worker: immediates one by one,
 * behind each all its ticks and then all its promises, until neither is left. In the same order as
 * in Node, so that a seed gives the same run.
 *
 * A browser runs promises between two messages: so each turn is a message to oneself.
 */

type Task = () => void;
type StrayEvent = 'uncaughtException' | 'unhandledRejection';

const immediates: Task[] = [];
let ticks: Task[] = [];
let isTurnDue = false;
const { port1: here, port2: there } = new MessageChannel();
here.addEventListener('message', turn);
here.start();

const listeners: Map<StrayEvent, Set<(cause: unknown) => void>> = new Map([
  ['uncaughtException', new Set()],
  ['unhandledRejection', new Set()],
]);

/** What of Node's `process` is used. */
export const process = {
  env: {},
  constrainedMemory: (): number => 0,
  nextTick: (run: (...args: unknown[]) => void, ...args: unknown[]): void => {
    ticks.push(() => run(...args));
    askForTurn();
  },
  on: (event: StrayEvent, listen: (cause: unknown) => void): void => {
    listeners.get(event)?.add(listen);
  },
  off: (event: StrayEvent, listen: (cause: unknown) => void): void => {
    listeners.get(event)?.delete(listen);
  },
};

export function setImmediate(run: Task): void {
  immediates.push(run);
  askForTurn();
}

/** Tells who listens for what nobody caught. */
export function tellStray(event: StrayEvent, cause: unknown): void {
  for (const listen of listeners.get(event) ?? []) listen(cause);
}

function askForTurn(): void {
  if (isTurnDue) return;
  isTurnDue = true;
  there.postMessage(undefined);
}

function turn(): void {
  isTurnDue = false;
  // Ticks that promises asked for come before the next immediate.
  if (ticks.length === 0) attempt(immediates.shift());
  while (ticks.length > 0) {
    const due = ticks;
    ticks = [];
    for (const run of due) attempt(run);
  }
  if (immediates.length > 0) askForTurn();
}

function attempt(run: Task | undefined): void {
  try {
    run?.();
  } catch (cause) {
    tellStray('uncaughtException', cause);
  }
}
