/**
 * `kvorum etcdctl …` and `kvorum etcdutl …`, also reached through a link with either name.
 * Translates their arguments and environment variables into kvorum's. The output formats already
 * match.
 */

import { ETCD_VERSION } from '../../include/gateway.ts';
import { CommandError, ExitCode } from './line/errors.ts';
import { flagTakesValue } from './line/parser-configuration.ts';
import { environmentName, type Flags, GLOBAL_FLAGS } from './line/settings.ts';
import { V2_SUBCOMMANDS } from './v2/subcommands.ts';

/** etcdctl's default endpoint. */
const ENDPOINT = '127.0.0.1:2379';

/** Flags for finding endpoints through DNS SRV records. */
export const DISCOVERY_FLAGS = {
  'discovery-srv': { alias: 'd', type: 'string' },
  'discovery-srv-name': { type: 'string' },
} as const satisfies Flags;

/** Flags that are accepted and ignored: connection and memory tuning, or existing behaviour. */
export const IGNORED_FLAGS = {
  'keepalive-time': { type: 'string' },
  'keepalive-timeout': { type: 'string' },
  'insecure-discovery': { type: 'boolean' },
  debug: { type: 'boolean' },
  'max-recv-bytes': { type: 'string' },
  'initial-memory-map-size': { type: 'string' },
  'wal-dir': { type: 'string' },
  'no-descriptions': { type: 'boolean' },
} as const satisfies Flags;

/** etcdctl and etcdutl commands that have a different name in kvorum. */
export const RENAMED_COMMANDS: ReadonlyMap<string, readonly string[]> = new Map([
  ['downgrade', ['downgrade', '--etcd']],
  ['hashkv', ['snapshot', 'hashkv']],
  ['options', ['--help']],
]);

/** Unsupported commands that work on etcd's data directory, each with its error message. */
export const UNSUPPORTED_COMMANDS: ReadonlyMap<string, string> = new Map([
  ['backup', 'not supported; back up a running member with `etcdctl snapshot save`'],
  ['check v2store', 'not needed, because kvorum keeps supporting v2 keys'],
]);

type Environment = Readonly<Record<string, string | undefined>>;

/** A translated command line: kvorum arguments and environment, or text to print directly. */
export type EtcdctlLine =
  | { readonly args: readonly string[]; readonly environment: Environment }
  | { readonly answer: string };

/**
 * Translates an etcdctl or etcdutl command line.
 *
 * @param args the program name followed by its arguments
 * @throws CommandError if kvorum does not support the command
 */
export async function readEtcdctl(
  [program = '', ...words]: readonly string[],
  environment: Environment,
): Promise<EtcdctlLine> {
  const used = takeFlags(words, IGNORED_FLAGS).rest;
  const { rest: args, values } = takeFlags(used, DISCOVERY_FLAGS);
  const place = args.findIndex((word, at) => {
    return !word.startsWith('-') && !flagTakesValue(args[at - 1] ?? '', GLOBAL_FLAGS);
  });
  const command = args[place] ?? '';
  if (command === 'version') {
    const api = ETCD_VERSION.split('.').slice(0, 2).join('.');
    return { answer: `${program} version: ${ETCD_VERSION}\nAPI version: ${api}\n` };
  }
  if (command === 'completion') {
    const { completionScript } = await import('./completion.ts');
    return { answer: completionScript(args.slice(place + 1), program) };
  }
  const unsupportedReason =
    UNSUPPORTED_COMMANDS.get(command) ?? UNSUPPORTED_COMMANDS.get(`${command} ${args[place + 1]}`);
  if (unsupportedReason !== undefined)
    throw new CommandError(ExitCode.BadFeature, `${command}: ${unsupportedReason}`);

  const isV2 = environment.ETCDCTL_API === '2' && Object.hasOwn(V2_SUBCOMMANDS, command);
  const translated = isV2 ? ['v2', command] : (RENAMED_COMMANDS.get(command) ?? [command]);
  return {
    args: place < 0 ? args : args.toSpliced(place, 1, ...translated),
    environment: {
      ...environment,
      ...variables(environment),
      ...(await discovered(values, environment)),
    },
  };
}

/** Extracts the given flags from `words`. Returns their values and the remaining arguments. */
function takeFlags(words: readonly string[], flags: Flags) {
  const values = new Map<string, string>();
  const rest: string[] = [];
  let awaited: string | undefined;
  for (const word of words) {
    const [given = '', ...value] = word.split('=');
    const found = Object.entries(flags).find(
      ([name, { alias }]) => given === `--${name}` || given === `-${alias}`,
    );
    if (awaited !== undefined) {
      values.set(awaited, word);
      awaited = undefined;
    } else if (found === undefined) rest.push(word);
    else if (value.length > 0) values.set(found[0], value.join('='));
    else if (found[1].type !== 'boolean') awaited = found[0];
  }
  return { rest, values };
}

/** Resolves KVORUM_ENDPOINTS from DNS SRV records, if a flag or variable names a domain. */
async function discovered(
  flags: ReadonlyMap<string, string>,
  environment: Environment,
): Promise<Environment> {
  const domain = flags.get('discovery-srv') ?? environment.ETCDCTL_DISCOVERY_SRV ?? '';
  if (domain === '') return {};
  const service = flags.get('discovery-srv-name') ?? environment.ETCDCTL_DISCOVERY_SRV_NAME;
  const { findClientEndpoints } = await import('./line/client-records.ts');
  return { KVORUM_ENDPOINTS: (await findClientEndpoints(domain, service)).join() };
}

/** Maps ETCDCTL_* variables to their KVORUM_* names, overriding any that are already set. */
function variables(environment: Environment): Environment {
  const pairs = Object.keys(GLOBAL_FLAGS).map((name) => {
    const variable = environmentName(name);
    return [variable, environment[variable.replace('KVORUM', 'ETCDCTL')]] as const;
  });
  return {
    ...Object.fromEntries(pairs),
    KVORUM_ENDPOINTS: environment.ETCDCTL_ENDPOINTS || ENDPOINT,
  };
}
