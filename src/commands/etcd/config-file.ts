/**
 * etcd's YAML config file, read as flags. Most keys are named like their flag; the others are
 * listed here. As in etcd, keys are case-insensitive, a boolean may be any word of YAML 1.1, and a
 * number is a duration in nanoseconds.
 *
 * Source: the JSON tags of etcd's embed.Config, 3.4 to 3.7.
 */

import type { Document, ScalarTag, SchemaOptions } from 'yaml';
import { messageOf } from '../../base/errors.ts';
import { isObject, type UncheckedObject } from '../../base/objects.ts';
import { startupError } from '../line/errors.ts';
import { ETCD_FLAGS, type FlagKind } from './flags.ts';
import { checkValue, type GivenFlags, parseGoInteger } from './go-flags.ts';
import { checkUnknownSetting, type UnknownSetting } from './security-settings.ts';

/** Sections whose keys are flags with a prefix, unless RENAMED_KEYS lists them. */
const SECTIONS: ReadonlyMap<string, string> = new Map([
  ['client-transport-security', ''],
  ['peer-transport-security', 'peer-'],
  ['socket-options', 'socket-'],
]);

/** Keys that list the names which a certificate may have. */
const NAME_LISTS: ReadonlyMap<string, string> = new Map([
  ['client-transport-security.allowed-cn', 'client-cert-allowed-cn'],
  ['client-transport-security.allowed-hostname', 'client-cert-allowed-hostname'],
  ['peer-transport-security.allowed-cn', 'peer-cert-allowed-cn'],
  ['peer-transport-security.allowed-hostname', 'peer-cert-allowed-hostname'],
]);

/** Keys whose flag has a different name. */
const RENAMED_KEYS: ReadonlyMap<string, string> = new Map([
  ...NAME_LISTS,
  ['experimental-snapshot-catch-up-entries', 'experimental-snapshot-catchup-entries'],
  ['discovery-config.token', 'discovery-token'],
  ['discovery-config.client.endpoints', 'discovery-endpoints'],
  ['discovery-config.client.dial-timeout', 'discovery-dial-timeout'],
  ['discovery-config.client.request-timeout', 'discovery-request-timeout'],
  ['discovery-config.client.keepalive-time', 'discovery-keepalive-time'],
  ['discovery-config.client.keepalive-timeout', 'discovery-keepalive-timeout'],
  ['discovery-config.client.secure.cert', 'discovery-cert'],
  ['discovery-config.client.secure.key', 'discovery-key'],
  ['discovery-config.client.secure.cacert', 'discovery-cacert'],
  ['discovery-config.client.secure.insecure-transport', 'discovery-insecure-transport'],
  ['discovery-config.client.secure.insecure-skip-tls-verify', 'discovery-insecure-skip-tls-verify'],
  ['discovery-config.client.auth.username', 'discovery-user'],
  ['discovery-config.client.auth.password', 'discovery-password'],
]);

/** Flags that etcd reads only from a section. It ignores a key with the flag's own name. */
const SECTION_FLAG =
  /^(?:peer-)?(?:(?:client-)?(?:cert|key)-file|client-cert-auth|trusted-ca-file|auto-tls)$/;

/** Flags that act on the program itself, and are not settings of the file. */
const COMMAND_LINE_ONLY = ['version', 'config-file', 'check-config'];

/** A key that is accepted but has no effect, and the reason. */
const WITHOUT_EFFECT = 'client-transport-security.skip-client-san-verification';
const NO_SAN_CHECK = "only a peer's certificate is checked against its address";

/** A number, which may be written as `0x10`, `10_000` or `1e4`, becomes decimal text. */
const NUMBER: ScalarTag = {
  tag: 'tag:yaml.org,2002:int',
  default: true,
  test: /^[-+]?(?:0[xob][\da-f_]+|\d[\d_]*(?:\.\d*)?(?:e[-+]?\d+)?)$/i,
  resolve: (text) => {
    const value = parseGoInteger(text) ?? Number(text.replaceAll('_', ''));
    return Number.isNaN(value) ? text : String(value);
  },
};

/** A setting's type decides what a scalar means, so every scalar but null is text. */
const SCHEMA: SchemaOptions = { schema: 'failsafe', customTags: ['null', NUMBER], merge: true };

/**
 * Reads the file.
 *
 * @throws CommandError if it is malformed or has a security setting that kvorum cannot enforce
 */
export async function readConfigFile(
  path: string,
): Promise<{ readonly given: GivenFlags; readonly warnings: readonly string[] }> {
  const { readYamlFile } = await import('../server/yaml-file.ts');
  const { document, repeatedKeys } = readYamlFile(path, SCHEMA);
  const map = mapOf(document, path);
  const warnings = [...repeatedKeys].map(
    (key) => `${key} is repeated in ${path}: the last one applies`,
  );
  const given = new Map<string, string>();
  const misplaced = new Map<string, string>();
  const unknown: UnknownSetting[] = [];
  for (const [written, value] of flatten(map)) {
    const key = written.toLowerCase();
    if (SECTIONS.has(key) && isUnset(value)) continue;
    const where = `${written} in ${path}`;
    if (key === WITHOUT_EFFECT) {
      if (/^(?:true|y|yes|on)$/i.test(String(value)))
        warnings.push(`${where} is ignored: ${NO_SAN_CHECK}`);
      continue;
    }
    const name = flagOf(key);
    const flag = COMMAND_LINE_ONLY.includes(name) ? undefined : ETCD_FLAGS.get(name);
    if (flag === undefined) {
      const text = typeof value === 'object' && value !== null ? 'a list' : String(value ?? '');
      unknown.push({ name: key.replaceAll('_', '-'), flag: name, value: text, where });
      warnings.push(`unknown key ${where}`);
    } else if (!isUnset(value)) {
      if (NAME_LISTS.has(key)) checkNames(where, value);
      const isMisplaced = SECTION_FLAG.test(name) && key.split('.').at(-1) === name;
      const isInPlace = !isMisplaced || key === `client-transport-security.${name}`;
      (isInPlace ? given : misplaced).set(name, flagValueOf(value, flag.kind, where));
      if (!isInPlace) warnings.push(misplacedWarning(where, name));
    }
  }
  const all = new Map([...misplaced, ...given]);
  for (const setting of unknown) checkUnknownSetting(setting, all);
  return { given: all, warnings };
}

/** A repeated key replaces the earlier one. @throws CommandError */
function mapOf(document: Document, path: string): UncheckedObject {
  let content: unknown;
  try {
    content = document.toJS() ?? {};
  } catch (cause) {
    throw startupError(`${path}: invalid YAML: ${messageOf(cause)}`);
  }
  if (isObject(content)) return content;
  throw startupError(`${path} is not a map of flags: expected lines "name: value"`);
}

/** Yields each value that is not a map, with the dotted path of its key. */
function* flatten(
  map: UncheckedObject,
  path: readonly string[] = [],
): Generator<[string, unknown]> {
  for (const [key, value] of Object.entries(map)) {
    if (isObject(value)) yield* flatten(value, [...path, key]);
    else yield [[...path, key].join('.'), value];
  }
}

/** Returns the flag name that corresponds to a key. The flag may not exist. */
function flagOf(key: string): string {
  const [section = '', ...rest] = key.split('.');
  const prefix = SECTIONS.get(section);
  const inner = rest.join('.');
  if (prefix === undefined || inner === '') return RENAMED_KEYS.get(key) ?? key;
  return RENAMED_KEYS.get(key) ?? (inner.startsWith(prefix) ? inner : `${prefix}${inner}`);
}

/** Converts a value to the text that its flag takes. @throws CommandError */
function flagValueOf(value: unknown, kind: FlagKind, where: string): string {
  const items: readonly unknown[] = Array.isArray(value) ? value : [value];
  if (items.some((item) => typeof item !== 'string'))
    throw startupError(`invalid value for ${where}: expected a value or a list of values`);
  const text = items.join(',');
  if (kind === 'boolean' && /^(?:y|yes|on)$/i.test(text)) return 'true';
  if (kind === 'boolean' && /^(?:n|no|off)$/i.test(text)) return 'false';
  const unit = kind === 'duration' && /^-?\d+$/.test(text) ? 'ns' : '';
  return checkValue(where, kind, `${text}${unit}`);
}

function misplacedWarning(where: string, flag: string): string {
  const section = flag.startsWith('peer-') ? 'peer' : 'client';
  const key = `${section}-transport-security.${flag.replace(/^peer-/, '')}`;
  return `etcd ignores ${where}: kvorum reads it as ${key}, unless that is set`;
}

/** Rejects names that would change when the flag value is split at commas and trimmed. */
function checkNames(where: string, value: unknown): void {
  const names: readonly unknown[] = Array.isArray(value) ? value : [value];
  for (const name of names) {
    if (typeof name === 'string' && /^(?!\s)[^,]+(?<!\s)$/.test(name)) continue;
    const expected = 'expected a list of non-empty names without commas or surrounding spaces';
    throw startupError(`invalid name ${JSON.stringify(name)} for ${where}: ${expected}`);
  }
}

function isUnset(value: unknown): boolean {
  return value === null || value === '' || (Array.isArray(value) && value.length === 0);
}
