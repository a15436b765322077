/**
 * Collects etcd's settings from the command line and the environment (`--data-dir` is
 * ETCD_DATA_DIR), or from a YAML config file, which replaces both.
 */

import { parseGoDuration } from '../../base/go-duration.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import { parseBoolean } from '../line/flag-values.ts';
import { readConfigFile } from './config-file.ts';
import { ETCD_FLAGS } from './flags.ts';
import { checkValue, type GivenFlags, parseGoFlags } from './go-flags.ts';
import { isSecuritySetting, unknownSecuritySetting } from './security-settings.ts';

const PREFIX = 'ETCD_';

/** Variables that Kubernetes and Docker set for a service with a name such as `etcd-tls`. */
const SERVICE_LINK = /_(?:SERVICE_HOST$|PORT(?:_|$))/;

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
  const { given, rest } = parseGoFlags(args, ETCD_FLAGS);
  if (rest !== undefined)
    throw startupError(`'${rest}' is not a valid flag. See 'kvorum etcd --help'`);
  const configFile = given.get('config-file') ?? environment.ETCD_CONFIG_FILE;
  const options = configFile
    ? await readFileInstead(configFile, given, environment)
    : readEnvironment(given, environment);
  const { given: all, warnings } = options;
  return { given: all, warnings: [...warnings, ...checkUnsupportedFlags(all)] };
}

/** Returns a flag's value, or its default if it was not set. */
export function optionOf(given: Pick<GivenFlags, 'get'>, name: string): string {
  return given.get(name) ?? ETCD_FLAGS.get(name)?.initial ?? '';
}

/** Merges ETCD_* environment variables into the command-line flags. */
function readEnvironment(
  given: GivenFlags,
  environment: Readonly<Record<string, string | undefined>>,
): EtcdOptions {
  const all = new Map(given);
  const warnings: string[] = [];
  for (const [variable, value = ''] of Object.entries(environment)) {
    if (!variable.startsWith(PREFIX) || value === '') continue;
    const name = flagNameOf(variable);
    const flag = ETCD_FLAGS.get(name);
    if (flag === undefined || variable !== variable.toUpperCase()) {
      if (isSecuritySetting(name) && !SERVICE_LINK.test(variable)) {
        throw startupError(unknownSecuritySetting(`${variable} in the environment`));
      }
      warnings.push(`unrecognized environment variable ${variable}=${value}`);
      continue;
    }
    if (given.has(name)) {
      const reason = 'is shadowed by corresponding command-line flag';
      const remedy = 'either unset environment variable or disable flag';
      throw startupError(`conflicting environment variable "${variable}" ${reason} (${remedy})`);
    }
    all.set(name, checkValue(name, flag.kind, value));
  }
  return { given: all, warnings };
}

/** Reads the config file. As in etcd, flags and variables are then ignored. */
async function readFileInstead(
  path: string,
  flags: GivenFlags,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<EtcdOptions> {
  const { given, warnings } = await readConfigFile(path);
  const variables = Object.keys(environment).filter(
    (variable) => variable.startsWith(PREFIX) && environment[variable],
  );
  const ignored = [...new Set([...flags.keys(), ...variables.map(flagNameOf)])]
    .filter((name) => ETCD_FLAGS.has(name) && isSecuritySetting(name))
    .map((name) => `--${name} is ignored: with --config-file, only the settings in ${path} apply`);
  return { given, warnings: [...warnings, ...ignored] };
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
    if (fate === 'refused') throw startupError(`--${name}=${value} is refused: ${text}`);
    warnings.push(`--${name}=${value} is ignored: ${text}`);
  }
  return warnings;
}

function isSame(kind: string, value: string, initial: string): boolean {
  if (kind === 'boolean') return parseBoolean(value) === parseBoolean(initial);
  if (kind === 'integer') return Number(value) === Number(initial);
  if (kind === 'duration') return parseGoDuration(value) === parseGoDuration(initial);
  return value === initial;
}

/** Builds the error that stops the start-up. */
export function startupError(text: string): CommandError {
  return new CommandError(ExitCode.Error, text);
}
