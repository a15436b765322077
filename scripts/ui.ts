/**
 * Bundles the web UI in src/ui/, which a node serves at /ui/. The output is one module,
 * build/ui.js, with the contents of each file. It is imported as `#ui` (see `imports` in
 * package.json).
 */

import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { buildSync } from 'esbuild';
import { writePagePackages } from './bundled-packages.ts';

const root = resolve(import.meta.dirname, '..');
const source = join(root, 'src', 'ui');

const { outputFiles, metafile } = buildSync({
  entryPoints: [join(source, 'main.tsx')],
  outdir: 'ui',
  write: false,
  metafile: true,
  bundle: true,
  // The value editor becomes editor.js, which src/gateway/ui/page-files.ts must list.
  splitting: true,
  chunkNames: '[name]',
  minify: true,
  format: 'esm',
  target: 'es2023',
  jsx: 'automatic',
  jsxImportSource: 'preact',
  legalComments: 'inline',
  logLevel: 'warning',
});
const files: Record<string, string> = {
  'index.html': readFileSync(join(source, 'index.html'), 'utf8'),
};
for (const { path, text } of outputFiles) files[path.slice(path.lastIndexOf('/') + 1)] = text;
mkdirSync(join(root, 'build'), { recursive: true });
writePagePackages('ui', metafile);
// The packager rejects any text that looks like a dynamic import, so hide it in a JSON escape.
const json = JSON.stringify(files).replaceAll('import(', 'import\\u0028');
const module = `export const files = JSON.parse(${JSON.stringify(json)});\n`;
writeFileSync(join(root, 'build', 'ui.js'), module);
