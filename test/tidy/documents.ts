/** Checks that everything the docs mention exists, and that lists of terms are sorted. */

import type { Source } from './source.ts';

/** Folders that documents leave out where it is clear which one is meant. */
const ROOTS = ['', 'src/', 'src/kvstore/', 'src/gateway/', 'docs/'];

/** What a path in a document may end with to count as one of the project's files or folders. */
const PATH = /^(?:include|src|test|docs|scripts|packaging|proto)\/|^[\w./-]+\.ts$/;

/** A test that a document names. */
export type NamedTest = { readonly path: string; readonly name: string };

/** Names in backticks, outside of blocks of code, each with its line. */
function namesIn(text: string): { readonly name: string; readonly line: number }[] {
  const prose = text.replace(/^```[\s\S]*?^```/gm, (block) => block.replace(/[^\n]/g, ''));
  return [...prose.matchAll(/`([^`]+)`/g)].map(({ 1: name = '', index }) => ({
    name,
    line: prose.slice(0, index).split('\n').length,
  }));
}

/**
 * Files and folders that a document names and that are not there. A file's name alone is enough
 * where some folder has it.
 */
export function findLostPaths(document: Source, paths: readonly string[]): string[] {
  const there = (name: string): boolean =>
    paths.some(
      (path) =>
        ROOTS.some((root) => path === root + name || path.startsWith(folder(root + name))) ||
        (name.endsWith('.ts') && path.endsWith(`/${name}`)),
    );
  return namesIn(document.text)
    .filter(({ name }) => PATH.test(name) && !/[*<>…\s]/.test(name) && !there(name))
    .map(({ name, line }) => `${document.path}:${line}: there is no ${name}`);
}

/** Files that the map names in the row of a room (`| `room/` | …`) and that are not in it. */
export function findStrays(map: Source, paths: readonly string[]): string[] {
  return map.text.split('\n').flatMap((row, at) => {
    const room = /^\| `([\w/-]+)\/` \|/.exec(row)?.[1];
    if (room === undefined) return [];
    return [...row.matchAll(/`([\w-]+\.ts)`/g)]
      .filter(([, name]) => !paths.includes(`src/${room}/${name}`))
      .map(([, name]) => `${map.path}:${at + 1}: ${name} is not in ${room}`);
  });
}

function folder(name: string): string {
  return name.endsWith('/') ? name : `${name}/`;
}

/** Tests that a table names (`| what | `file` | name of the test |`), as its rows. */
export function testsIn(document: Source): readonly NamedTest[] {
  const rows = document.text.matchAll(/^\| .+ \| `(test\/[^`]+)` \| (.+) \|$/gm);
  return [...rows].map(([, path = '', name = '']) => ({ path, name }));
}

/** Those of them that are not there. @param read the text of a file */
export function findLostTests(document: Source, read: (path: string) => string): string[] {
  return testsIn(document)
    .filter(({ path, name }) => !read(path).includes(`'${name}'`))
    .map(({ path, name }) => `${document.path}: ${path} has no test '${name}'`);
}

/** Names of code in a document, such as `LogIndex`, that no source has. */
export function findLostNames(document: Source, sources: readonly Source[]): string[] {
  const words = new Set(sources.flatMap(({ code }) => code.match(/[A-Za-z_]\w*/g) ?? []));
  return namesIn(document.text)
    .filter(({ name }) => /^[A-Za-z_]\w*$/.test(name) && !words.has(name))
    .map(({ name, line }) => `${document.path}:${line}: no code has ${name}`);
}

/** Terms (`- **term**: …`) that do not stand behind the one before; each heading begins a list. */
export function findDisorder(document: Source): string[] {
  const findings: string[] = [];
  let before = '';
  for (const [at, line] of document.text.split('\n').entries()) {
    if (line.startsWith('#')) before = '';
    const term = /^- \*\*(.+?)\*\*: /.exec(line)?.[1]?.toLowerCase();
    if (term === undefined) continue;
    if (term <= before) findings.push(`${document.path}:${at + 1}: ${term} behind ${before}`);
    before = term;
  }
  return findings;
}
