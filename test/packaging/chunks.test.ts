/** The bundled chunks in the binary behave like the modules that they were built from. */

import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { runInThisContext } from 'node:vm';
import t from 'tap';
import { readArchive, writeArchive } from '../../scripts/package/archive.ts';
import { writeChunks } from '../../scripts/package/chunks.ts';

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

t.test('the socket addon is loaded from its asset', async (t) => {
  const require = createRequire(import.meta.url);
  const path = JSON.stringify(require.resolve('node-unix-socket'));
  const directory = t.testdir({
    'main.js': `export const open = () => import(${path});`,
    out: {},
  });
  const out = join(directory, 'out');
  const { names } = await writeChunks({ main: join(directory, 'main.js') }, out);
  const assets = new Map([['unix-socket.node', require.resolve('node-unix-socket-linux-x64-gnu')]]);
  const load = (name: string) => {
    if (name === 'node:sea')
      return { getRawAsset: (key: string) => readFileSync(assets.get(key)!) };
    if (!names.includes(name)) return require(name);
    const exports = {};
    runInThisContext(readFileSync(join(out, name), 'utf8'))(exports, load);
    return exports;
  };
  const { default: unix } = await load('main.js').open();
  t.doesNotThrow(() => new unix.DgramSocket().close());
});

t.test('the archive holds each chunk and code cache, and nothing else', async (t) => {
  const cache = Buffer.from([0, 255, 128]);
  const files = { 'a.js': 'chunk', 'empty.js': '', main: { 'a.js': cache }, 'lmdb.node': 'addon' };
  const find = readArchive(writeArchive(t.testdir(files)));
  t.strictSame(['a.js', 'empty.js', 'main/a.js'].map(find), [
    Buffer.from('chunk'),
    Buffer.of(),
    cache,
  ]);
  t.strictSame(['lmdb.node', 'node:fs', 'constructor'].filter(find), []);
});
