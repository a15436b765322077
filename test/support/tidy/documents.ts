/** Checks that the files that the docs mention exist, and that their links resolve. */

import { posix } from 'node:path';
import { lineAt, type Source } from './source.ts';

/** Prefixes that a document may omit from a path. */
const ROOTS = ['', 'src/', 'src/kvstore/', 'src/gateway/', 'docs/'];

/** Matches the names that refer to one of the project's files or folders. */
const PATH = /^(?:include|src|test|docs|scripts|packaging|proto)\/|^[\w./-]+\.ts$/;

const CODE_BLOCK = /^ *```[\s\S]*?^ *```/gm;
const CODE_SPAN = /`([^`]+)`/g;

/** Captures the target of an inline link or image, or of a link definition. */
const LINK = /(?:\]\(|^\[[^\]\n]+\]: +)([^\s)]+)/gm;

const URL_SCHEME = /^[a-z][a-z0-9+.-]*:/i;

/** Removes every match, but keeps its line breaks so that line numbers stay valid. */
function without(text: string, pattern: RegExp): string {
  return text.replace(pattern, (match) => match.replace(/[^\n]/g, ''));
}

/**
 * Finds the files and folders that a document names in backticks but that do not exist. A bare file
 * name may be in any folder.
 */
export function findLostPaths(document: Source, paths: readonly string[]): string[] {
  const exists = (name: string): boolean =>
    paths.some(
      (path) =>
        ROOTS.some((root) => path === root + name || path.startsWith(folder(root + name))) ||
        (name.endsWith('.ts') && path.endsWith(`/${name}`)),
    );
  const prose = without(document.text, CODE_BLOCK);
  return [...prose.matchAll(CODE_SPAN)]
    .filter(([, name = '']) => PATH.test(name) && !/[*<>…\s]/.test(name) && !exists(name))
    .map(({ 1: name, index }) => `${document.path}:${lineAt(prose, index)}: there is no ${name}`);
}

function folder(name: string): string {
  return name.endsWith('/') ? name : `${name}/`;
}

/**
 * Finds the relative links whose file, or whose anchor in a Markdown file, does not exist. Both
 * callbacks take a path from the root of the repository.
 */
export function findBrokenLinks(
  document: Source,
  exists: (path: string) => boolean,
  read: (path: string) => Source,
): string[] {
  const prose = without(without(document.text, CODE_BLOCK), CODE_SPAN);
  // A reference page links to itself many hundreds of times.
  const anchorsByPath = new Map<string, Set<string>>();
  return [...prose.matchAll(LINK)].flatMap(({ 1: target = '', index }) => {
    if (URL_SCHEME.test(target)) return [];
    const [file = '', anchor] = target.split('#');
    const path = file === '' ? document.path : posix.join(posix.dirname(document.path), file);
    const place = (): string => `${document.path}:${lineAt(prose, index)}`;
    if (!exists(path)) return [`${place()}: there is no ${path}`];
    if (anchor === undefined || !path.endsWith('.md')) return [];
    const anchors = anchorsByPath.get(path) ?? anchorsOf(read(path));
    anchorsByPath.set(path, anchors);
    return anchors.has(anchor) ? [] : [`${place()}: ${path} has no anchor #${anchor}`];
  });
}

/** Returns a document's HTML anchors, and those that GitHub derives from its headings. */
function anchorsOf(document: Source): Set<string> {
  const prose = without(document.text, CODE_BLOCK);
  const anchors = new Set<string>();
  for (const [, heading = ''] of prose.matchAll(/^#{1,6} +(.*\S)/gm)) {
    const text = heading.replace(/\]\([^)]*\)/g, '').toLowerCase();
    const slug = text.replace(/[^\p{L}\p{N} _-]/gu, '').replaceAll(' ', '-');
    let anchor = slug;
    for (let repeat = 1; anchors.has(anchor); repeat += 1) anchor = `${slug}-${repeat}`;
    anchors.add(anchor);
  }
  for (const [, id = ''] of prose.matchAll(/<a (?:id|name)="([^"]+)"/g)) anchors.add(id);
  return anchors;
}
