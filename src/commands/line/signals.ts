/**
 * Lets a task handle a signal that would otherwise end the process.
 *
 * Node.js catches a signal at once, but dispatches it later, and drops it if the last listener has
 * been removed by then. The process's listener therefore stays after a task ends, until its signal
 * arrives. If no task handles that signal, it is sent again to take its default action. The price
 * is that synchronous work delays that action (see shared-pipes.ts).
 */

import { fstatSync, writeSync } from 'node:fs';

/** The handlers of each signal for which the process has our listener. */
const handlersByName = new Map<NodeJS.Signals, Set<() => void>>();

/** Calls `handler` on each of these signals. Returns a function that removes the handler. */
export function handleSignals<Name extends NodeJS.Signals>(
  names: readonly Name[],
  handler: (name: Name) => void,
): () => void {
  const removers = names.map((name) => {
    if (!handlersByName.has(name)) process.on(name, dispatch);
    const handlers = handlersByName.getOrInsert(name, new Set());
    const own = (): void => handler(name);
    handlers.add(own);
    return () => handlers.delete(own);
  });
  return () => {
    for (const remove of removers) remove();
  };
}

/** Sends a signal to this process, which ends at once unless the signal has a handler. */
export function raiseSignal(name: NodeJS.Signals): void {
  releaseIfUnhandled(name);
  if (name === 'SIGHUP' && !handlersByName.has(name)) explainHangup();
  process.kill(process.pid, name);
}

/** Makes a SIGHUP that no task handles end the process with an explanation. */
export function expectHangup(): void {
  if (logsToFile()) handleSignals(['SIGHUP'], () => {})();
}

/** Says why `nohup` has not worked: Node.js resets an ignored signal when it starts. */
export function explainHangup(): void {
  const text = 'kvorum ends on SIGHUP, even under nohup: to outlast the terminal, use setsid\n';
  try {
    if (logsToFile()) writeSync(2, text);
  } catch {
    // A full disk must not change the exit status.
  }
}

/** True for a file such as nohup.out. A terminal is gone after a hangup, and a pipe may block. */
function logsToFile(): boolean {
  return fstatSync(2).isFile();
}

function dispatch(name: NodeJS.Signals): void {
  const handlers = [...(handlersByName.get(name) ?? [])];
  if (handlers.length === 0) raiseSignal(name);
  for (const handler of handlers) handler();
  // After a handler that runs only once, the next signal must end even a process that is blocked.
  releaseIfUnhandled(name);
}

function releaseIfUnhandled(name: NodeJS.Signals): void {
  if (handlersByName.get(name)?.size !== 0) return;
  handlersByName.delete(name);
  process.off(name, dispatch);
}
