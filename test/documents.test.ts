/** The files, folders, identifiers and tests that the docs mention must exist. */

import { readdirSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import t from 'tap';
import {
  findDisorder,
  findLostNames,
  findLostPaths,
  findLostTests,
  findStrays,
  testsIn,
} from './tidy/documents.ts';
import { createSource, readSources, type Source } from './tidy/source.ts';

const root = resolve(import.meta.dirname, '..');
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
  t.ok(documents.some(({ path }) => path === 'docs/ARCHITECTURE.md'));
  t.strictSame(
    documents.flatMap((document) => findLostPaths(document, files)),
    [],
  );
});

t.test('every file in ARCHITECTURE.md is in the folder that lists it', async (t) => {
  t.strictSame(findStrays(read('docs/ARCHITECTURE.md'), files), []);
});

t.test('the glossary is sorted, and its identifiers exist in the code', async (t) => {
  const glossary = read('docs/GLOSSARY.md');
  t.ok(glossary.text.split('\n- **').length > 40);
  t.strictSame(findDisorder(glossary), []);
  t.strictSame(findLostNames(glossary, readSources(root, ['include', 'src'])), []);
});

t.test('every test that the docs cite exists', async (t) => {
  const readText = (path: string): string => read(path).text;
  t.equal(testsIn(read('docs/CORRECTNESS.md')).length, 15, 'all that the list has');
  t.equal(testsIn(read('docs/SECURITY.md')).length, 9, 'six holes, three of them at two ports');
  t.strictSame(
    documents.flatMap((document) => findLostTests(document, readText)),
    [],
  );
});

t.test('canary: missing paths, names and tests, and unsorted terms are found', async (t) => {
  const paths = ['src/rpc/frames/frame.ts'];
  const text = '`src/rpc/` `rpc/frames/frame.ts` `frame.ts`\n`src/attic/` `box.ts`';
  t.strictSame(findLostPaths(createSource('a.md', text), paths), [
    'a.md:2: there is no src/attic/',
    'a.md:2: there is no box.ts',
  ]);
  const row = '| `rpc/frames/` | `frame.ts`, `box.ts` |';
  t.strictSame(findStrays(createSource('a.md', row), paths), [
    'a.md:1: box.ts is not in rpc/frames',
  ]);
  const code = [createSource('src/a.ts', 'type Term = number; // Vote')];
  t.strictSame(findLostNames(createSource('a.md', '`Term`\n`Vote`'), code), [
    'a.md:2: no code has Vote',
  ]);
  const rows = '| x | `test/a.test.ts` | it is so |\n| y | `test/a.test.ts` | it is not |';
  t.strictSame(
    findLostTests(createSource('a.md', rows), () => "t.test('it is so', "),
    ["a.md: test/a.test.ts has no test 'it is not'"],
  );
  const list = '# One\n- **b**: x\n- **a**: x\n# Two\n- **a**: x';
  t.strictSame(findDisorder(createSource('a.md', list)), ['a.md:3: a behind b']);
});
