/**
 * `kvorum etcdctl …` and `kvorum etcdutl …`, also reached through a link with either name.
 * Translates their arguments and environment variables into kvorum's. printers/etcdctl-printer.ts
 * adapts the output.
 */

import { ETCD_VERSION } from '../../../include/gateway.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { TypedLine } from '../line/job-flags.ts';
import { checkClientVariables } from '../line/misspelt-variables.ts';
import { environmentName, type Flags, GLOBAL_FLAGS } from '../line/settings.ts';
import { translateV2, typedV2 } from './v2-line.ts';
import {
  commandFirst,
  positionalPlaces,
  rewriteFlags,
  type TakenFlags,
  takeFlags,
} from './words.ts';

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
  'no-descriptions': { type: 'boolean' },
} as const satisfies Flags;

/** etcdutl's wait for a file lock. kvorum fails at once if a directory is in use. */
const ETCDUTL_IGNORED_FLAGS = { timeout: { type: 'string' } } as const satisfies Flags;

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
  | {
      readonly args: readonly string[];
      readonly environment: Environment;
      readonly isV2: boolean;
      readonly typed: TypedLine;
    }
  | { readonly answer: string };

/**
 * Translates an etcdctl or etcdutl command line.
 *
 * @param args the program name followed by its arguments
 * @throws CommandError if kvorum does not support the command
 */
export async function readEtcdctl(
  [program = '', ...given]: readonly string[],
  environment: Environment,
): Promise<EtcdctlLine> {
  const isV2 = program === 'etcdctl' && environment.ETCDCTL_API === '2';
  // Go's flag parser lets a value follow a shorthand flag directly: `-wjson`.
  const spelled = rewriteFlags(given, (word) => word.replace(/^-w=?(?=.)/, '--write-out='));
  const words = isV2 ? translateV2(given, environment) : spelled;
  const flags = {
    ...IGNORED_FLAGS,
    ...(program === 'etcdutl' && ETCDUTL_IGNORED_FLAGS),
    ...DISCOVERY_FLAGS,
    endpoints: GLOBAL_FLAGS.endpoints,
  };
  const { rest, values } = takeFlags(words, flags);
  const args = await commandFirst(rest);
  const [place = -1, nextPlace = -1] = positionalPlaces(args);
  const command = args[place] ?? '';
  if (command === 'version') {
    const api = isV2 ? '2' : ETCD_VERSION.split('.').slice(0, 2).join('.');
    return { answer: `${program} version: ${ETCD_VERSION}\nAPI version: ${api}\n` };
  }
  if (command === 'completion') {
    const { completionScript } = await import('../tools/completion.ts');
    return { answer: completionScript(args.slice(place + 1), program) };
  }
  if (program === 'etcdutl' && command === 'migrate') {
    const reason = "not supported, because kvorum does not use etcd's storage versions";
    throw new CommandError(ExitCode.BadFeature, `migrate: ${reason}`);
  }
  const subcommand = `${command} ${args[nextPlace]}`;
  const unsupportedReason =
    UNSUPPORTED_COMMANDS.get(command) ?? UNSUPPORTED_COMMANDS.get(subcommand);
  if (unsupportedReason !== undefined)
    throw new CommandError(ExitCode.BadFeature, `${command}: ${unsupportedReason}`);

  if (program === 'etcdctl' && !isV2) checkClientVariables(environment, words, 'ETCDCTL');
  const line = [...args];
  // The file may be restored by etcd's own etcdutl. A later --format overrides this one.
  if (subcommand === 'snapshot save') line.splice(nextPlace + 1, 0, '--format=etcd');
  if (place >= 0) line.splice(place, 1, ...(RENAMED_COMMANDS.get(command) ?? [command]));
  const endpoints = values.get('endpoints'); // each occurrence adds to the list
  return {
    args: endpoints === undefined ? line : [`--endpoints=${endpoints.join()}`, ...line],
    environment: {
      ...environment,
      ...variables(environment),
      ...(await discovered(values, environment)),
    },
    isV2,
    typed: isV2 ? typedV2(given, flags) : { words, flags },
  };
}

/** Resolves KVORUM_ENDPOINTS from DNS SRV records, if a flag or variable names a domain. */
async function discovered(
  flags: TakenFlags['values'],
  environment: Environment,
): Promise<Environment> {
  const domain = flags.get('discovery-srv')?.at(-1) ?? environment.ETCDCTL_DISCOVERY_SRV ?? '';
  if (domain === '') return {};
  const service = flags.get('discovery-srv-name')?.at(-1) ?? environment.ETCDCTL_DISCOVERY_SRV_NAME;
  const { findClientEndpoints } = await import('../line/client-records.ts');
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
