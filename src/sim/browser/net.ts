/** Browser shim for `node:net`. Simulated nodes communicate over the simulated network instead. */

/** Always returns 0: simulated hosts have names, never IP addresses. */
export function isIP(): number {
  return 0;
}

/** Returns a server that never listens. */
export function createServer(): object {
  return { on: () => {}, close: () => {} };
}

/** A placeholder class with no instances. */
export class Socket {}
