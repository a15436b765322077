/**
 * Bundles the laboratory: the page in src/ui/lab, and a web worker that contains the simulator
 * (src/sim) and the production code. By default it writes `build/lab.js`, which holds the contents
 * of each file for a node to serve. Given a directory as its argument, it writes the files there
 * for any static web server.
 */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join, resolve } from 'node:path';
import { build, type Plugin } from 'esbuild';
import { scripts } from '../src/sim/lab/scripts.ts';
import { browserNode, globals } from './browser-node.ts';
import { writePagePackages } from './bundled-packages.ts';

const root = resolve(import.meta.dirname, '..');
const source = join(root, 'src', 'ui', 'lab');
const [folder] = process.argv.slice(2);

/** Inlines the interaction scripts at build time, without their expected output. */
const scenes: Plugin = {
  name: 'scenes',
  setup({ onLoad }) {
    const bare = Object.entries(scripts).map(([name, text]) => {
      return [name, text.replace(/^----\n(?:.+\n)*/gm, '')];
    });
    const contents = `export const scripts = ${JSON.stringify(Object.fromEntries(bare))};`;
    onLoad({ filter: /\/src\/sim\/lab\/scripts\.ts$/ }, () => ({ contents }));
  },
};

const settings = {
  write: false,
  metafile: true,
  bundle: true,
  minify: true,
  format: 'esm',
  target: 'es2023',
  legalComments: 'inline',
  logLevel: 'warning',
} as const;

const page = await build({
  ...settings,
  entryPoints: [join(source, 'main.tsx')],
  outdir: 'lab',
  jsx: 'automatic',
  jsxImportSource: 'preact',
});
const thread = await build({
  ...settings,
  entryPoints: { simulator: join(root, 'src/sim/browser/thread.ts') },
  outdir: 'lab',
  inject: [globals],
  // `import.meta` is only needed to start threads and open files, which the simulator never does.
  // It also has to go because the binary embeds this text in a script.
  define: {
    global: 'globalThis',
    'import.meta.url': '"file:///simulator"',
    'import.meta.filename': '"simulator"',
  },
  plugins: [browserNode, scenes],
});

const files: Record<string, string> = {
  'index.html': readFileSync(join(source, 'index.html'), 'utf8'),
};
for (const { path, text } of [...page.outputFiles, ...thread.outputFiles]) {
  files[basename(path)] = text;
}
if (folder === undefined) {
  mkdirSync(join(root, 'build'), { recursive: true });
  writePagePackages('lab', page.metafile, thread.metafile);
  writeFileSync(join(root, 'build', 'lab.js'), `export const files = ${JSON.stringify(files)};\n`);
} else {
  mkdirSync(folder, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
}
for (const [name, text] of Object.entries(files)) {
  console.log(`${name.padEnd(14)} ${Math.ceil(Buffer.byteLength(text) / 1_000)} kB`);
}
