/**
 * Rewrites each recorded code cache in the working directory for the binary's V8 flags, and checks
 * that V8 accepts it. A cache is specific to an architecture, so record.ts runs this script
 * on the runtime that goes into the binary.
 */

import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { Script } from 'node:vm';

for (const name of globSync('*/*.js')) {
  const source = readFileSync(basename(name), 'latin1');
  // V8 reuses a script of the same name and source without reading the cache.
  const load = (filename: string): Script => {
    const script = new Script(source, { filename, cachedData: readFileSync(name) });
    if (script.cachedDataRejected === false) return script;
    throw new Error(`V8 rejects the code cache ${filename}`);
  };
  setFlagsFromString('--no-flush-bytecode');
  const recorded = load(`${name} (recorded)`);
  setFlagsFromString('--flush-bytecode');
  writeFileSync(name, recorded.createCachedData());
  load(name);
}
