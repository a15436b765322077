/**
 * The module loader of the packaged binary. The modules are assets of the executable: chunks, each
 * a script that evaluates to a function, and their V8 code caches, recorded at build time. Cached
 * code is neither compiled nor parsed again.
 *
 * The executable's main script is this code followed by `start('main')`. A worker thread's script
 * ends with its own name instead, such as `start('gateway-thread')`.
 */

import { getAssetKeys, getRawAsset } from 'node:sea';
import { Script } from 'node:vm';

type Exports = Record<string, unknown>;

/** Returns the exports of a chunk or of a Node built-in module. */
type Load = (name: string) => unknown;

type Chunk = (exports: Exports, load: Load) => void;

/** A thread without its own code cache for a chunk uses this thread's. */
const MAIN = 'main';

/** Runs the entry chunk of the main thread or of a worker thread. */
export function start(thread: string): void {
  const keys = new Set(getAssetKeys());
  const loaded = new Map<string, Exports>();
  const load: Load = (name) => {
    if (!keys.has(name)) return require(name);
    const known = loaded.get(name);
    if (known !== undefined) return known;
    const exports: Exports = {};
    loaded.set(name, exports);
    compile(name)(exports, load);
    return exports;
  };
  load(`${thread}.js`);

  function compile(name: string): Chunk {
    const filename = `${thread}/${name}`;
    const compiled = [filename, `${MAIN}/${name}`].find((key) => keys.has(key));
    const cachedData = compiled === undefined ? undefined : Buffer.from(getRawAsset(compiled));
    const source = Buffer.from(getRawAsset(name)).toString('latin1');
    return new Script(source, { filename, ...(cachedData && { cachedData }) }).runInThisContext();
  }
}
