/** Node globals that browsers lack. esbuild injects each one where it is used. */

export { Buffer } from './buffer.ts';
export { process, setImmediate } from './event-loop.ts';

/** SharedArrayBuffer needs a cross-origin isolated page, and the simulator shares no memory. */
const memory = ArrayBuffer;

export { memory as SharedArrayBuffer };
