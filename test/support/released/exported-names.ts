/** Lists what a TypeScript module exports, types included, by following its re-exports. */

import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';

const DECLARATION =
  /^export (?:async |abstract )?(?:type|interface|class|const|function\*?) (\w+)/gm;
const LIST = /^export (?:type )?\{([^}]*)\}/gm;
const EVERYTHING = /^export \* from '([^']+)'/gm;

/** Returns the exported names, sorted. */
export function exportedNames(path: string): string[] {
  const text = readFileSync(path, 'utf8');
  const all = (pattern: RegExp): string[] => [...text.matchAll(pattern)].map((found) => found[1]!);
  const names = [
    ...all(DECLARATION),
    ...all(LIST).flatMap((list) => list.match(/\w+(?=\s*(,|$))/g) ?? []),
    ...all(EVERYTHING).flatMap((other) => exportedNames(resolve(dirname(path), other))),
  ];
  return [...new Set(names)].sort();
}
