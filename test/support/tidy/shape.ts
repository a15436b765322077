/** Checks file names, sizes, docstrings in include/, and markers of unfinished work. */

import { basename, dirname } from 'node:path';
import { lineAt, type Source } from './source.ts';

export const COLUMNS_MAX = 100;
export const FUNCTION_LINES_MAX = 70;

const VAGUE_NAMES = ['util', 'utils', 'helper', 'helpers', 'common', 'misc', 'index'];

/** Markers of unfinished work. They are hyphenated because this file is checked too. */
export const PROMISES = ['TO-DO', 'FIX-ME', 'XX-X', 'HA-CK'].map((word) => word.replace('-', ''));

export function findNames(sources: readonly Source[]): string[] {
  return sources.flatMap(({ path }) => {
    const folders = path.split('/').slice(0, -1);
    const name = basename(path).replace(/(\.test)?\.tsx?$/, '');
    const words = [...folders, name];
    return [
      ...words.filter((word) => !/^[a-z0-9]+(-[a-z0-9]+)*$/.test(word)).map(() => 'not kebab-case'),
      ...words.filter((word) => VAGUE_NAMES.includes(word)).map((word) => `${word} names nothing`),
    ].map((why) => `${path}: ${why}`);
  });
}

/** Finds tests of a module in a folder that src/ lacks. Other folders of a suite span modules. */
export function findStrayTests(sources: readonly Source[]): string[] {
  const hasFolder = (folder: string): boolean =>
    sources.some(({ path }) => path.startsWith(`${folder}/`));
  return sources.flatMap(({ path }) => {
    if (!path.endsWith('.test.ts')) return [];
    const mirror = dirname(path).replace(/^test\/[^/]+/, 'src');
    const isStray = hasFolder(mirror.split('/', 2).join('/')) && !hasFolder(mirror);
    return isStray ? [`${path}: there is no ${mirror}/`] : [];
  });
}

export function findSizes(sources: readonly Source[]): string[] {
  return sources.flatMap(({ path, text }) => {
    const lines = text.replace(/\n$/, '').split('\n');
    return lines.flatMap((line, slot) => {
      const columns = [...line].length;
      return columns > COLUMNS_MAX ? [`${path}:${slot + 1}: ${columns} columns`] : [];
    });
  });
}

const FUNCTION_START = /^(?:export )?(?:default )?(?:async )?function\b\*?\s*(\w*)/;
const CLASS_START = /^(?:export )?(?:default )?(?:abstract )?class\b/;
const METHOD_START =
  /^ {2}(?:(?:private|protected|public|static|override|async|get|set) )*(#?\w+)[(<]/;

/** Functions and methods that are too long. Biome's format says where each ends. */
export function findLongFunctions(sources: readonly Source[]): string[] {
  return sources.flatMap(({ path, code }) => {
    const lines = code.split('\n');
    let isInClass = false;
    return lines.flatMap((line, slot) => {
      if (CLASS_START.test(line)) isInClass = true;
      else if (line.startsWith('}')) isInClass = false;

      const start = FUNCTION_START.exec(line) ?? (isInClass ? METHOD_START.exec(line) : null);
      if (start === null) return [];
      const indent = /^ */.exec(line)![0];
      const end = /[;}]$/.test(line) ? slot : lines.indexOf(`${indent}}`, slot);
      const count = end - slot + 1;
      return count > FUNCTION_LINES_MAX ? [`${path}:${slot + 1}: ${start[1]}: ${count} lines`] : [];
    });
  });
}

export function findPromises(sources: readonly Source[]): string[] {
  const pattern = new RegExp(`\\b(?:${PROMISES.join('|')})\\b`, 'g');
  return sources.flatMap(({ path, text }) =>
    [...text.matchAll(pattern)].map(
      ({ 0: word, index }) => `${path}:${lineAt(text, index)}: ${word}: do it or drop it`,
    ),
  );
}

const EXPORT = /^export (?:declare )?(?:abstract )?(\w+) (\w+)/;

/** Finds exports in include/ that have no docstring. */
export function findUndocumented(sources: readonly Source[]): string[] {
  return sources
    .filter(({ path }) => path.startsWith('include/'))
    .flatMap(({ path, text }) => {
      const lines = text.split('\n');
      const documented = new Set<string>();
      return lines.flatMap((line, slot) => {
        const match = EXPORT.exec(line);
        if (match === null) return [];
        const [, kind, name] = match as unknown as [string, string, string];
        // `type X = (typeof X)[keyof typeof X]` is the other half of the constant X.
        if (kind === 'type' && documented.has(name)) return [];
        if (!lines[slot - 1]?.trimEnd().endsWith('*/')) {
          return [`${path}:${slot + 1}: ${name} has no docstring`];
        }
        documented.add(name);
        return [];
      });
    });
}
