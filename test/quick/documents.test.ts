/** The files and folders that the docs mention must exist, and their links must resolve. */

import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import t from 'tap';
import { findBrokenLinks, findLostPaths } from '../support/tidy/documents.ts';
import { createSource, type Source } from '../support/tidy/source.ts';

const root = resolve(import.meta.dirname, '../..');
const read = (path: string): Source =>
  createSource(path, readFileSync(resolve(root, path), 'utf8'));
const files = ['docs', 'include', 'packaging', 'proto', 'scripts', 'src', 'test'].flatMap(
  (folder) =>
    readdirSync(resolve(root, folder), { recursive: true, encoding: 'utf8' }).map(
      (name) => `${folder}/${name}`,
    ),
);
const documents = [
  ...readdirSync(root).filter((name) => name.endsWith('.md')),
  ...files.filter((name) => /^docs\/.*\.md$/.test(name)),
].map(read);

t.test('every file and folder that the docs mention exists', async (t) => {
  t.ok(documents.some(({ path }) => path === 'docs/internals/architecture.md'));
  t.strictSame(
    documents.flatMap((document) => findLostPaths(document, files)),
    [],
  );
});

t.test('every relative link and anchor in the docs resolves', async (t) => {
  const exists = (path: string): boolean => existsSync(resolve(root, path));
  t.strictSame(
    documents.flatMap((document) => findBrokenLinks(document, exists, read)),
    [],
  );
});

t.test('canary: missing files and folders are found', async (t) => {
  const paths = ['src/rpc/frames/frame.ts'];
  const text = '`src/rpc/` `rpc/frames/frame.ts` `frame.ts`\n`src/attic/` `box.ts`';
  t.strictSame(findLostPaths(createSource('a.md', text), paths), [
    'a.md:2: there is no src/attic/',
    'a.md:2: there is no box.ts',
  ]);
});

t.test('canary: links to missing files and anchors are found', async (t) => {
  const headings = '# The `a_b` flag, v2.0\n## Same\n## Same\n```\n# Comment\n```\n<a id="x"></a>';
  const lines = [
    '# Top',
    '[a](../b.md) [b](../b.md#the-a_b-flag-v20) [c](../b.md#same-1) [d](../b.md#x) [e](#top)',
    '[f](https://example.com/gone.md) `[g](gone.md)`',
    '[h](b.md) ![i](gone.png "Title")',
    '[j](../b.md#comment) [k](#bottom)',
    '[l]: gone.md',
  ];
  const page = createSource('docs/a.md', lines.join('\n'));
  const exists = (path: string): boolean => path === 'b.md' || path === page.path;
  const readPage = (path: string): Source =>
    path === page.path ? page : createSource(path, headings);
  t.strictSame(findBrokenLinks(page, exists, readPage), [
    'docs/a.md:4: there is no docs/b.md',
    'docs/a.md:4: there is no docs/gone.png',
    'docs/a.md:5: b.md has no anchor #comment',
    'docs/a.md:5: docs/a.md has no anchor #bottom',
    'docs/a.md:6: there is no docs/gone.md',
  ]);
});
