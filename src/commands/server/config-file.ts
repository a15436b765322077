/**
 * Reads the YAML file of `kvorum serve --config`: a flat map whose keys are the names of settings.
 * Every key and value is checked, even one that a flag overrides, and each error names its line.
 */

import { isAlias, isMap, isNode, isScalar, isSeq, type Scalar } from 'yaml';
import { closestMatch } from '../../base/suggestions.ts';
import { type GivenSetting, parseSetting } from '../../server/settings/settings.ts';
import {
  isSettingName,
  SETTING_NAMES,
  type SettingName,
  settingOf,
} from '../../server/settings/table.ts';
import { type CommandError, startupError } from '../line/errors.ts';
import type { FileSettings } from './flags.ts';
import { readYamlFile } from './yaml-file.ts';

/** The booleans of YAML 1.1, which many people and tools still write. */
const OLDER_BOOLEANS = new Map([
  ['yes', 'true'],
  ['on', 'true'],
  ['no', 'false'],
  ['off', 'false'],
]);

/** Reads a config file. @throws CommandError, ServerError, KvorumError, UserFileError */
export function readConfigFile(path: string): FileSettings {
  const { document, lineAt } = readYamlFile(path);
  const { contents } = document;
  const settings = new Map<SettingName, GivenSetting>();
  if (contents === null || isEmpty(contents)) return settings;
  if (!isMap(contents)) {
    const expected = 'expected lines such as "data-dir: /var/lib/kvorum"';
    throw startupError(`${lineAt(contents.range[0])}: ${expected}; a nodes.conf goes with --conf`);
  }
  const seen = new Map<SettingName, string>();
  for (const { key, value } of contents.items) {
    const line = lineAt(isNode(key) ? key.range[0] : undefined);
    const name = String(key);
    if (!isSettingName(name)) throw startupError(`${line}: ${describeUnknown(name)}`);
    const first = seen.get(name);
    if (first !== undefined)
      throw startupError(`${line}: ${name} is already set at ${first}; keep one`);
    seen.set(name, line);
    const origin = `${line}: ${name}`;
    const given = { text: textOf(name, value, origin), origin };
    if (given.text === '') continue;
    parseSetting(name, given);
    settings.set(name, given);
  }
  return settings;
}

/** Returns a value as the text of the equivalent flag, or '' if the key has no value. */
function textOf(name: SettingName, value: unknown, origin: string): string {
  const { type, default: initial } = settingOf(name);
  const wrongType = (found: string): CommandError =>
    startupError(`${origin} is ${found}: expected ${type.expected}`);
  const scalarText = (node: unknown): string => {
    if (isAlias(node)) throw wrongType('an alias without an anchor (quote a leading *)');
    if (!isScalar(node)) throw wrongType(isSeq(node) ? 'a list' : 'a map');
    if (typeof node.value === 'boolean' && type.kind !== 'boolean') throw wrongType('a boolean');
    const text = sourceOf(node);
    if (!text.isWellFormed()) throw startupError(`${origin} is not valid UTF-8: save it as UTF-8`);
    return type.kind === 'boolean' ? (OLDER_BOOLEANS.get(text.toLowerCase()) ?? text) : text;
  };
  if (value === null || isEmpty(value)) return '';
  if (!isSeq(value) || type.kind !== 'list') return scalarText(value);
  const items = value.items.map(scalarText);
  const text = items.filter((item) => item !== '').join(',');
  // Falling back to the default would replace the user's empty list with another one.
  if (text === '' && initial !== undefined) throw wrongType('an empty list');
  return text;
}

/** Returns a scalar as it was written, so that a name such as `007` or `1.10` stays unchanged. */
function sourceOf({ value, source }: Scalar): string {
  if (value === null) return '';
  return typeof value === 'string' ? value.trim() : (source ?? String(value));
}

function isEmpty(node: unknown): boolean {
  return isScalar(node) && node.value === null;
}

/** Also recognizes `dataDir`, `data_dir`, `--data-dir` and `KVORUM_DATA_DIR`. */
function describeUnknown(key: string): string {
  const plain = key
    .replace(/^(--|KVORUM_)/, '')
    .replaceAll(/(?<=[a-z])(?=[A-Z])|[_ ]/g, '-')
    .toLowerCase();
  const near =
    closestMatch(plain, SETTING_NAMES) ??
    SETTING_NAMES.find((name) => name.startsWith(`${plain}-`));
  const hint = near === undefined ? "see 'kvorum serve --help'" : `did you mean ${near}?`;
  return `unknown setting ${JSON.stringify(key)}; ${hint}`;
}
