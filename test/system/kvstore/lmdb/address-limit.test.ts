/** Under a real address-space limit the store works, or fails with a message; it never crashes. */

import { spawnSync } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';
import { needs } from '../../../support/requirements.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const CHILD = join(import.meta.dirname, '../../../support/kvstore/lmdb/address-limit-child.ts');

/** Node strips types with WebAssembly, whose guard regions would take 10 GiB per thread. */
const NODE_FLAGS = ['--disable-wasm-trap-handler'];

const CASES = [
  ['a small map is enlarged when the file outgrows it', 48, 65_536, 0, /^written/],
  ['a flush that cannot enlarge the map fails', 48, 0, 1, /^cannot enlarge .*ulimit -v/],
  ['a store that cannot be mapped is not opened', 0, 0, 1, /^cannot open .*ulimit -v/],
] as const;

for (const [name, openMib, writeMib, status, stdout] of CASES) {
  t.test(name, needs('prlimit'), async (t) => {
    const args = [...NODE_FLAGS, CHILD, temporaryDirectory(t), `${openMib}`, `${writeMib}`];
    // With a single malloc arena, no thread takes 64 MiB of the spare address space.
    const env = { ...process.env, MALLOC_ARENA_MAX: '1' };
    const child = spawnSync(process.execPath, args, { encoding: 'utf8', env });
    t.equal(child.status, status, `signal ${child.signal}: ${child.stderr}`);
    t.match(child.stdout, stdout);
  });
}
