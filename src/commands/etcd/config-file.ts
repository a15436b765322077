/**
 * etcd's YAML config file, read as flags. Most keys are named like their flag; the nested ones are
 * listed here. As in etcd, keys are case-insensitive and YAML merge keys (`<<`) are resolved.
 */

import { readFileSync } from 'node:fs';
import { CommandError, ExitCode } from '../line/errors.ts';
import { ETCD_FLAGS } from './flags.ts';
import { checkValue, type GivenFlags } from './go-flags.ts';
import { isSecuritySetting, unknownSecuritySetting } from './security-settings.ts';

type YamlMap = Readonly<Record<string, unknown>>;

/** Sections whose keys are flags with a prefix, unless NESTED_KEYS lists them. */
const SECTIONS: ReadonlyMap<string, string> = new Map([
  ['client-transport-security', ''],
  ['peer-transport-security', 'peer-'],
]);

/** Keys that list the names which a certificate may have. */
const NAME_LISTS: ReadonlyMap<string, string> = new Map([
  ['client-transport-security.allowed-cn', 'client-cert-allowed-cn'],
  ['client-transport-security.allowed-hostname', 'client-cert-allowed-hostname'],
  ['peer-transport-security.allowed-cn', 'peer-cert-allowed-cn'],
  ['peer-transport-security.allowed-hostname', 'peer-cert-allowed-hostname'],
]);

/** Keys whose flag has a different name. */
const NESTED_KEYS: ReadonlyMap<string, string> = new Map([
  ...NAME_LISTS,
  ['discovery-config.token', 'discovery-token'],
  ['discovery-config.client.endpoints', 'discovery-endpoints'],
  ['discovery-config.client.dial-timeout', 'discovery-dial-timeout'],
  ['discovery-config.client.request-timeout', 'discovery-request-timeout'],
  ['discovery-config.client.secure.cert', 'discovery-cert'],
  ['discovery-config.client.secure.key', 'discovery-key'],
  ['discovery-config.client.secure.cacert', 'discovery-cacert'],
  ['discovery-config.client.secure.insecure-transport', 'discovery-insecure-transport'],
  ['discovery-config.client.secure.insecure-skip-tls-verify', 'discovery-insecure-skip-tls-verify'],
  ['discovery-config.client.auth.username', 'discovery-user'],
  ['discovery-config.client.auth.password', 'discovery-password'],
]);

/** Accepted but without effect: only a peer's certificate is checked against its address. */
const WITHOUT_EFFECT = 'client-transport-security.skip-client-san-verification';

/** Maximum nesting depth. etcd's file has four levels; the limit stops a circular YAML alias. */
const DEPTH_MAX = 8;

/**
 * Reads the file.
 *
 * @throws CommandError if it is malformed or has a security setting that kvorum cannot enforce
 */
export async function readConfigFile(
  path: string,
): Promise<{ readonly given: GivenFlags; readonly warnings: readonly string[] }> {
  const given = new Map<string, string>();
  const warnings: string[] = [];
  for (const [written, value] of flatten(await parseFile(path))) {
    const key = written.toLowerCase();
    if (key === WITHOUT_EFFECT || (SECTIONS.has(key) && isUnset(value))) continue;
    const name = flagOf(key);
    const flag = ETCD_FLAGS.get(name);
    if (flag === undefined) {
      if (!isUnset(value) && isSecuritySetting(key.replaceAll('_', '-'))) {
        throw fileError(unknownSecuritySetting(`${written} in ${path}`));
      }
      warnings.push(`unknown key ${written} in ${path}`);
    } else if (!isUnset(value)) {
      const values: readonly unknown[] = Array.isArray(value) ? value : [value];
      if (NAME_LISTS.has(key)) checkNames(`${written} in ${path}`, values);
      // etcd's file has durations as nanoseconds.
      const unit = flag.kind === 'duration' && typeof value === 'number' ? 'ns' : '';
      given.set(name, checkValue(name, flag.kind, `${values.join(',')}${unit}`));
    }
  }
  return { given, warnings };
}

/** Yields each value that is not a map, with the dotted path of its key. */
function* flatten(map: YamlMap, path: readonly string[] = []): Generator<[string, unknown]> {
  for (const [key, value] of Object.entries(map)) {
    if (isMap(value) && path.length < DEPTH_MAX) yield* flatten(value, [...path, key]);
    else yield [[...path, key].join('.'), value];
  }
}

/** Returns the flag name that corresponds to a key. The flag may not exist. */
function flagOf(key: string): string {
  const [section = '', ...inner] = key.split('.');
  const prefix = SECTIONS.get(section);
  return NESTED_KEYS.get(key) ?? (prefix === undefined ? key : `${prefix}${inner.join('.')}`);
}

/** Rejects names that would change when the flag value is split at commas and trimmed. */
function checkNames(setting: string, names: readonly unknown[]): void {
  for (const name of names) {
    if (typeof name !== 'object' && /^(?!\s)[^,]+(?<!\s)$/.test(String(name))) continue;
    const expected = 'expected a list of non-empty names without commas or surrounding spaces';
    throw fileError(`invalid name ${JSON.stringify(name)} for ${setting}: ${expected}`);
  }
}

async function parseFile(path: string): Promise<YamlMap> {
  const { parse } = await import('yaml');
  let document: unknown;
  try {
    document = parse(readFileSync(path, 'utf8'), { merge: true }) ?? {};
  } catch (cause) {
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw fileError(`error verifying flags, cannot read ${path}: ${reason}`);
  }
  if (isMap(document)) return document;
  throw fileError(
    `error verifying flags, ${path} is not a map of flags: expected lines "name: value"`,
  );
}

function isMap(value: unknown): value is YamlMap {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

function isUnset(value: unknown): boolean {
  return value === null || value === '';
}

function fileError(text: string): CommandError {
  return new CommandError(ExitCode.Error, text);
}
