/**
 * Parses YAML as etcd's parser does: only the first document counts, merge keys (`<<`) are
 * resolved, and a repeated key replaces the earlier one.
 *
 * A setting's type decides what a scalar means, so every scalar but null is returned as text. A
 * number, which may be written as `0x10`, `10_000` or `1e4`, is returned in decimal.
 */

import type { ScalarTag } from 'yaml';
import { messageOf } from '../../base/errors.ts';
import { isObject, type UncheckedObject } from '../../base/objects.ts';
import { YAML_COMMENT } from '../../base/user-file.ts';
import { readUserFile } from '../../base/user-text.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { parseGoInteger } from './go-flags.ts';

/** The content of a file. */
export type YamlFile = {
  readonly map: UncheckedObject;
  /** Keys that a map has more than once. */
  readonly repeatedKeys: readonly string[];
};

const NUMBER: ScalarTag = {
  tag: 'tag:yaml.org,2002:int',
  default: true,
  test: /^[-+]?(?:0[xob][\da-f_]+|\d[\d_]*(?:\.\d*)?(?:e[-+]?\d+)?)$/i,
  resolve: (text) => {
    const value = parseGoInteger(text) ?? Number(text.replaceAll('_', ''));
    return Number.isNaN(value) ? text : String(value);
  },
};

/** Reads a file whose content is a map. @throws CommandError, UserFileError (as rejection) */
export async function readYamlFile(path: string): Promise<YamlFile> {
  const { isScalar, parseAllDocuments } = await import('yaml');
  const repeatedKeys: string[] = [];
  const noteRepeated = (a: unknown, b: unknown): boolean => {
    const isRepeated = isScalar(a) && isScalar(b) && a.value === b.value;
    if (isRepeated) repeatedKeys.push(String(a.value));
    return false;
  };
  const text = readUserFile(path, {
    what: 'the config file',
    remedy: 'check --config-file',
    comment: YAML_COMMENT,
  });
  let content: unknown;
  try {
    const [document] = parseAllDocuments(text, {
      schema: 'failsafe',
      customTags: ['null', NUMBER],
      merge: true,
      uniqueKeys: noteRepeated,
    });
    const [error] = document?.errors ?? [];
    if (error !== undefined) throw error;
    content = document?.toJS() ?? {};
  } catch (cause) {
    // The later lines quote the file, which may hold a password.
    const reason = messageOf(cause).replace(/:?\n.*/s, '');
    throw invalidFile(`cannot read ${path}: ${reason}`);
  }
  if (isObject(content)) return { map: content, repeatedKeys: [...new Set(repeatedKeys)] };
  throw invalidFile(`${path} is not a map of flags: expected lines "name: value"`);
}

function invalidFile(text: string): CommandError {
  return new CommandError(ExitCode.Error, `error verifying flags, ${text}`);
}
