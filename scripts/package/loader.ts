/**
 * The module loader of the packaged binary. An asset of the executable holds the chunks, each a
 * script that evaluates to a function, and their V8 code caches, recorded at build time. Cached
 * code is neither compiled nor parsed again.
 *
 * The executable's main script is this code followed by `start('main')`. A worker thread's script
 * ends with its own name instead, such as `start('gateway-thread')`.
 */

import { getRawAsset } from 'node:sea';
import { Script } from 'node:vm';
import { ARCHIVE, readArchive } from './archive.ts';

type Exports = Record<string, unknown>;

/** Returns the exports of a chunk or of a Node built-in module. */
type Load = (name: string) => unknown;

type Chunk = (exports: Exports, load: Load) => void;

/** A thread without its own code cache for a chunk uses this thread's. */
const MAIN = 'main';

/** Runs the entry chunk of the main thread or of a worker thread. */
export function start(thread: string): void {
  const find = readArchive(Buffer.from(getRawAsset(ARCHIVE)));
  const loaded = new Map<string, Exports>();
  const load: Load = (name) => {
    const known = loaded.get(name);
    if (known !== undefined) return known;
    const source = find(name)?.toString('latin1');
    if (source === undefined) return require(name);
    const exports: Exports = {};
    loaded.set(name, exports);
    compile(name, source)(exports, load);
    return exports;
  };
  load(`${thread}.js`);

  function compile(name: string, source: string): Chunk {
    const filename = `${thread}/${name}`;
    const cachedData = find(filename) ?? find(`${MAIN}/${name}`);
    return new Script(source, { filename, ...(cachedData && { cachedData }) }).runInThisContext();
  }
}
