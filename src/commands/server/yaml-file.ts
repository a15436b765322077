/** Parses the YAML config files of `kvorum serve` and `kvorum etcd`. Each error names its line. */

import { type Document, isScalar, LineCounter, parseDocument, type SchemaOptions } from 'yaml';
import { readUserFile } from '../../base/user-text.ts';
import { startupError } from '../line/errors.ts';

/** A parsed file. */
export type YamlFile = {
  readonly document: Document.Parsed;
  /** Returns `path:line` for an offset in the text. */
  readonly lineAt: (offset?: number) => string;
  /** Keys that a map has more than once. */
  readonly repeatedKeys: ReadonlySet<string>;
};

/** A `#` outside quotes, at the start of a line or after a space. */
export const YAML_COMMENT = /^(?:[^"'#]|"[^"]*"|'[^']*'|(?<=\S)#)*(?<!\S)#/;

/**
 * Reads a config file.
 *
 * @param etcdSchema given for etcd's file. As in etcd, only its first document counts.
 * @throws CommandError, UserFileError
 */
export function readYamlFile(path: string, etcdSchema?: SchemaOptions): YamlFile {
  const isEtcd = etcdSchema !== undefined;
  const text = readUserFile(path, {
    what: 'the config file',
    remedy: isEtcd ? 'check --config-file' : 'check --config',
    comment: YAML_COMMENT,
  });
  const lineCounter = new LineCounter();
  const repeatedKeys = new Set<string>();
  const document = parseDocument(text, {
    lineCounter,
    // A pretty error quotes the file, which may hold a password.
    prettyErrors: false,
    uniqueKeys: (a, b) => {
      if (isScalar(a) && isScalar(b) && a.value === b.value) repeatedKeys.add(String(a.value));
      return false;
    },
    ...etcdSchema,
  });
  const lineAt = (offset = 0): string => `${path}:${lineCounter.linePos(offset).line}`;
  // YAML would take this space, which comes with text copied from a web page, as part of the key.
  const pasted = text.search(/^[\w-]+:\u00a0/m);
  if (pasted >= 0) {
    const reason = 'a no-break space follows the colon; type a normal space';
    throw startupError(`${lineAt(pasted)}: ${reason}`);
  }
  const [problem] = isEtcd
    ? document.errors.filter(({ code }) => code !== 'MULTIPLE_DOCS')
    : [...document.errors, ...document.warnings];
  if (problem !== undefined) {
    const isSecond = problem.code === 'MULTIPLE_DOCS';
    const reason = isSecond ? 'a second document starts here; remove the ---' : problem.message;
    const hint = problem.code === 'BAD_ALIAS' ? "; write '*' in quotes" : '';
    throw startupError(`${lineAt(problem.pos[0])}: invalid YAML: ${reason}${hint}`);
  }
  return { document, lineAt, repeatedKeys };
}
