/**
 * Collects etcd's settings from the command line and the environment (`--data-dir` is
 * ETCD_DATA_DIR), or from a YAML config file, which replaces both.
 */

import { parseSignedGoDuration } from '../../base/go-duration.ts';
import { hideUserInfo } from '../../base/url-credentials.ts';
import { startupError } from '../line/errors.ts';
import { parseBoolean } from '../line/flag-values.ts';
import { environmentName } from '../line/settings.ts';
import { adjustValues } from './adjust-values.ts';
import { readConfigFile } from './config-file.ts';
import { ETCD_FLAGS, OBSOLETE_FLAGS } from './flags.ts';
import { checkValue, type GivenFlags, parseGoFlags } from './go-flags.ts';
import {
  checkUnknownSetting,
  isSecuritySetting,
  requestsProtection,
  type UnknownSetting,
} from './security-settings.ts';

const PREFIX = 'ETCD_';

/** Variables that Kubernetes and Docker set for a service with a name such as `etcd-tls`. */
const SERVICE_LINK = /_(?:SERVICE_HOST$|PORT(?:_|$))/;

/** Variables that container images and clients define for themselves, such as ETCD_SSL_DIR. */
const OTHER_PROGRAM = /_(?:DIR|FLAGS)$|^ETCD_(?:CA_?CERT(?:_FILE)?|CERT|KEY)$/;

/** A misspelled ETCD_DATA_DIR would start an empty member elsewhere. */
const DATA_DIR = /^ETCD_D[AT]{1,4}_DIR$/;

/** The flags that were set, and warnings about them. */
export type EtcdOptions = {
  readonly given: GivenFlags;
  readonly warnings: readonly string[];
};

/**
 * Reads etcd's settings from flags and environment variables, or from the config file.
 *
 * @throws CommandError with etcd's wording
 */
export async function readOptions(
  args: readonly string[],
  environment: Readonly<Record<string, string | undefined>>,
): Promise<EtcdOptions> {
  const { given: parsed, rest } = parseGoFlags(args, ETCD_FLAGS, OBSOLETE_FLAGS);
  if (rest !== undefined)
    throw startupError(`'${rest}' is not a valid flag. See 'kvorum etcd --help'`);
  const flags = new Map([...parsed].filter(([name]) => ETCD_FLAGS.has(name)));
  if (parseBoolean(optionOf(flags, 'version'))) return { given: flags, warnings: [] };
  const configFile = flags.get('config-file') || environment.ETCD_CONFIG_FILE;
  const read = configFile
    ? await readFileInstead(configFile, flags, environment)
    : readEnvironment(flags, environment);
  const { given, warnings } = adjustValues(read.given);
  checkServeVariables(environment, given);
  const obsolete = OBSOLETE_FLAGS.filter((name) => parsed.has(name)).map(
    (name) => `--${name} is ignored: etcd no longer uses it either`,
  );
  return {
    given,
    warnings: [...read.warnings, ...obsolete, ...warnings, ...checkUnsupportedFlags(given)],
  };
}

/** Returns a flag's value, or its default if it was not set. */
export function optionOf(given: Pick<GivenFlags, 'get'>, name: string): string {
  return given.get(name) ?? ETCD_FLAGS.get(name)?.initial ?? '';
}

/** Returns the data directory, which by default is named after the member. */
export function dataDirOf(given: Pick<GivenFlags, 'get'>): string {
  return optionOf(given, 'data-dir') || `${optionOf(given, 'name')}.etcd`;
}

/** Merges ETCD_* environment variables into the command-line flags. */
function readEnvironment(
  given: GivenFlags,
  environment: Readonly<Record<string, string | undefined>>,
): EtcdOptions {
  const all = new Map(given);
  const warnings: string[] = [];
  const unknown: UnknownSetting[] = [];
  for (const [variable, value = ''] of Object.entries(environment)) {
    if (!variable.startsWith(PREFIX) || value === '') continue;
    const name = flagNameOf(variable);
    // Many images keep the installed release in ETCD_VERSION. --check-config has no variable.
    const flag = name === 'version' || name === 'check-config' ? undefined : ETCD_FLAGS.get(name);
    const where = `${variable} in the environment`;
    if (flag === undefined || variable !== variable.toUpperCase()) {
      const isForeign = SERVICE_LINK.test(variable) || OTHER_PROGRAM.test(variable);
      if (!isForeign || DATA_DIR.test(variable)) unknown.push({ name, flag: name, value, where });
      // The value is left out, because it may be a password.
      warnings.push(`unrecognized environment variable ${variable}`);
      continue;
    }
    if (given.has(name)) {
      const reason = 'is shadowed by corresponding command-line flag';
      const remedy = 'either unset environment variable or disable flag';
      throw startupError(`conflicting environment variable "${variable}" ${reason} (${remedy})`);
    }
    all.set(name, checkValue(where, flag.kind, value));
  }
  for (const setting of unknown) checkUnknownSetting(setting, all);
  return { given: all, warnings };
}

/** Rejects a protection that is set only under the name that `kvorum serve` reads. */
function checkServeVariables(
  environment: Readonly<Record<string, string | undefined>>,
  given: GivenFlags,
): void {
  for (const name of ETCD_FLAGS.keys()) {
    const variable = environmentName(name);
    if (given.has(name) || !requestsProtection(name, environment[variable] ?? '')) continue;
    throw startupError(`kvorum etcd does not read ${variable}: set --${name} instead, or unset it`);
  }
}

/**
 * Reads the config file. As in etcd, flags and variables are then ignored.
 *
 * @throws CommandError if one of them asks for a protection that the file leaves off
 */
async function readFileInstead(
  path: string,
  flags: GivenFlags,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<EtcdOptions> {
  const file = await readConfigFile(path);
  const given = new Map(file.given);
  if (flags.has('check-config')) given.set('check-config', optionOf(flags, 'check-config'));
  // Only the command line requires this flag along with --listen-client-urls.
  given.set('advertise-client-urls', optionOf(given, 'advertise-client-urls'));
  const variables = Object.entries(environment)
    .filter(([variable]) => variable.startsWith(PREFIX))
    .map(([variable, value = '']) => [flagNameOf(variable), value] as const);
  const warnings = [...file.warnings];
  for (const [name, value] of new Map([...variables, ...flags])) {
    const flag = ETCD_FLAGS.get(name);
    const isBackup = name === 'backup-target';
    if (flag === undefined || value === '' || !(isSecuritySetting(name) || isBackup)) continue;
    const what = `--${name} is ignored: with --config-file, only the settings in ${path} apply`;
    const isOn = (text = ''): boolean => (isBackup ? text !== '' : requestsProtection(name, text));
    const isLenient = isSame(flag.kind, value, flag.initial) || flag.turnsNothingOn;
    if (isOn(value) && !isOn(given.get(name)) && !isLenient) {
      throw startupError(`${what}; move it into that file, or remove the flag and its variable`);
    }
    warnings.push(what);
  }
  return { given, warnings };
}

function flagNameOf(variable: string): string {
  return variable.slice(PREFIX.length).toLowerCase().replaceAll('_', '-');
}

/** Returns warnings for ignored flags. @throws CommandError if a refused flag is set */
function checkUnsupportedFlags(given: GivenFlags): string[] {
  const warnings: string[] = [];
  for (const [name, value] of given) {
    const { kind, initial, fate, text } = ETCD_FLAGS.get(name)!;
    if (fate === 'used' || isSame(kind, value, initial)) continue;
    // The proxy for discovery matters only to a member that uses discovery.
    const isIdle = name === 'discovery-proxy' && !given.get('discovery');
    // A proxy's URL may hold a password, which must stay out of the log.
    const flag = `--${name}=${hideUserInfo(value)}`;
    if (fate === 'refused' && !isIdle) throw startupError(`${flag} is refused: ${text}`);
    warnings.push(`${flag} is ignored: ${text}`);
  }
  return warnings;
}

function isSame(kind: string, value: string, initial: string): boolean {
  if (kind === 'boolean') return parseBoolean(value) === parseBoolean(initial);
  if (kind === 'integer') return Number(value) === Number(initial);
  if (kind === 'duration') return parseSignedGoDuration(value) === parseSignedGoDuration(initial);
  return value === initial;
}
