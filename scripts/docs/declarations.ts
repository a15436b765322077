/**
 * Lists the exports of a module from the declaration files that tsc emits. TypeDoc cannot do this,
 * because it needs the compiler API of TypeScript 6 or older.
 *
 * No parser is needed: tsc starts each top-level statement and docstring in the first column.
 */

import { readFileSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { docstringText } from './markdown.ts';

/** One declaration of an exported name. An enumeration has two: a constant and a type. */
export type Declaration = {
  readonly kind: string;
  readonly docstring: string;
  readonly text: string;
};

/** Declarations by exported name, in source order. */
export type Exports = Map<string, readonly Declaration[]>;

/** Captures the docstring and the text of a top-level export statement. */
const STATEMENT = /^(\/\*\*(?:(?!\*\/)[\s\S])*\*\/\n)?(export .*(?:\n[ })\]>].*)*)/gm;
const DECLARATION = /^export (?:declare )?((function|class|const|type|interface) (\w+)[\s\S]*)/;
const RE_EXPORT = /^export (?:type )?(?:\*|\{(.*)\}) from '(.+)\.[jt]s';$/;

/** Returns the exports of a declaration file, including those that it re-exports. */
export function readExports(path: string): Exports {
  const own: Exports = new Map();
  const inherited: Exports = new Map();
  for (const [, comment = '', statement = ''] of readFileSync(path, 'utf8').matchAll(STATEMENT)) {
    const [, text = '', kind = '', name] = DECLARATION.exec(statement) ?? [];
    if (name !== undefined) {
      own.getOrInsert(name, []).push({ kind, docstring: docstringText(comment), text });
    } else if (statement !== 'export {};') {
      for (const entry of readReExport(path, statement)) inherited.set(...entry);
    }
  }
  return new Map([...inherited, ...own]);
}

function readReExport(path: string, statement: string): Exports {
  const [, list, target] = RE_EXPORT.exec(statement) ?? [];
  if (target === undefined) throw new Error(`${path}: unsupported export: ${statement}`);
  const all = readExports(resolve(dirname(path), `${target}.d.ts`));
  if (list === undefined) return all;
  const items = list.split(',').map((item) => item.trim().replace(/^type /, ''));
  return new Map(
    items
      .filter((item) => item !== '')
      .map((item) => {
        const [name = '', alias = name] = item.split(' as ');
        const declarations = all.get(name);
        if (declarations === undefined) throw new Error(`${target} does not export ${name}`);
        return [alias, declarations];
      }),
  );
}
