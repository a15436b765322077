/** The bundled chunks in the binary behave like the modules that they were built from. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { runInThisContext } from 'node:vm';
import t from 'tap';
import { writeChunks } from '../../scripts/package-chunks.ts';

t.test('a dynamic import works in a module that declares its own load function', async (t) => {
  const directory = t.testdir({
    'main.js': `
      export async function ask() {
        const load = async (name) => name ? {} : (await import('./late.js')).answer;
        return load();
      }`,
    'late.js': "export const answer = 'late';",
    out: {},
  });
  const out = join(directory, 'out');
  await writeChunks({ main: join(directory, 'main.js') }, out);
  const load = (name: string): Record<string, () => unknown> => {
    const exports = {};
    runInThisContext(readFileSync(join(out, name), 'utf8'))(exports, load);
    return exports;
  };
  t.equal(await load('main.js').ask?.(), 'late');
});
