/**
 * Records the code that V8 compiles while record.ts runs the program. This script runs
 * before the loader in every thread. It reads assets from the working directory, and writes the
 * code cache of each script when the thread exits. The cache of an earlier run is extended.
 */

import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { dirname } from 'node:path';
import sea from 'node:sea';
import v8 from 'node:v8';
import vm, { type ScriptOptions } from 'node:vm';
import { isMainThread, threadId } from 'node:worker_threads';
import { ARCHIVE, writeArchive } from './archive.ts';

// V8's flags are shared by all threads, and a cache is valid only under the flags that it was
// written with. So this is the only change of a flag. Without it, V8 discards code that ran once.
if (isMainThread) v8.setFlagsFromString('--no-flush-bytecode');

class RecordedScript extends vm.Script {
  constructor(source: string, options: ScriptOptions & { readonly filename: string }) {
    super(source, options);
    const { filename } = options;
    process.setMaxListeners(0);
    process.once('exit', () => {
      // Several threads can write the same cache, and a thread can be terminated while it writes.
      const temporary = `${filename}.${process.pid}.${threadId}`;
      mkdirSync(dirname(filename), { recursive: true });
      writeFileSync(temporary, this.createCachedData());
      renameSync(temporary, filename);
    });
  }
}

function getRawAsset(key: string): ArrayBuffer {
  return new Uint8Array(key === ARCHIVE ? writeArchive('.') : readFileSync(key)).buffer;
}

// A server changes V8 flags soon after its start, which would invalidate the caches.
Object.assign(v8, { setFlagsFromString: () => {} });
Object.assign(vm, { Script: RecordedScript });
Object.assign(sea, {
  getAsset: (key: string) => readFileSync(key, 'utf8'),
  getRawAsset,
});
