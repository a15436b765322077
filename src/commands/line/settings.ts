/**
 * The global flags and their environment variables: `--command-timeout` is also
 * KVORUM_COMMAND_TIMEOUT. A flag overrides the environment.
 */

import type { Options } from 'yargs';
import { DIAL_TIMEOUT_MS, ENDPOINT_DEFAULT } from '../../../include/client.ts';
import { REQUEST_BYTES_MAX } from '../../../include/kvstore.ts';
import { REQUEST_TIMEOUT_MS } from '../../../include/rpc.ts';
import type { TlsClientSettings } from '../../../include/tls.ts';
import { parseGoBoolean } from '../../base/go-boolean.ts';
import { splitList } from '../../base/quantities.ts';
import { checkEndpointList } from '../../client/routing/endpoint.ts';
import { CommandError, ExitCode } from './errors.ts';
import { byteSizeFlag, ownFlag, TAKES, timeoutFlag } from './flag-values.ts';
import { readTls, TLS_FLAGS } from './tls-flags.ts';

/** A flag's definition, as yargs takes it. Commands parse the values themselves, from strings. */
export type Flag = Options & {
  /** The type of the value as help shows it, such as `duration`. Default: `string`. */
  readonly valueType?: string;
};

/** Flags by name. */
export type Flags = { readonly [name: string]: Flag };

/** The file, in the working directory, that lists a cluster's initial members. */
export const NODES_CONF_DEFAULT = 'nodes.conf';

/** The output formats. */
export const FORMATS = ['simple', 'json', 'fields', 'table', 'protobuf'] as const;
/** One of FORMATS. */
export type Format = (typeof FORMATS)[number];

/** Returns the error for a format that a command's output does not have. */
export function unsupportedFormat(format: Format): CommandError {
  return new CommandError(ExitCode.BadFeature, `${format} not supported as output format`);
}

/** Validates the format for output that has no etcd message. @throws CommandError for protobuf */
export function textFormat(format: Format): Exclude<Format, 'protobuf'> {
  if (format === 'protobuf') throw unsupportedFormat(format);
  return format;
}

const MAX_REQUEST_BYTES_FLAG = 'max-request-bytes';

/** The flags that every command has. Values are read by `readSettings`. */
export const GLOBAL_FLAGS = {
  endpoints: {
    ...TAKES.list,
    describe: 'addresses (host:port) of the nodes to connect to, comma-separated',
    defaultDescription: `${ENDPOINT_DEFAULT}; if it is down, the members in ./nodes.conf`,
  },
  'write-out': {
    ...TAKES.text,
    alias: 'w',
    describe: 'output format: simple, json, fields, table or protobuf',
    defaultDescription: 'simple',
  },
  hex: { type: 'boolean', describe: 'print keys and values in hexadecimal' },
  'dial-timeout': {
    ...TAKES.duration,
    describe: 'timeout for establishing a connection; 0 leaves only --command-timeout',
    defaultDescription: '2s',
  },
  'command-timeout': {
    ...TAKES.duration,
    describe: 'timeout for a request, including retries',
    defaultDescription: '5s',
  },
  [MAX_REQUEST_BYTES_FLAG]: {
    ...TAKES.size,
    describe: 'maximum size of a write request; use the value that the servers have',
    defaultDescription: String(REQUEST_BYTES_MAX),
  },
  ...TLS_FLAGS,
  user: {
    ...TAKES.text,
    describe: 'user to authenticate as: name[:password]; prompts if no password is given',
  },
  password: {
    ...TAKES.text,
    describe: 'password of the user; visible to others in the process list',
  },
  'auth-jwt-token': {
    ...TAKES.text,
    describe: 'token to authenticate with, instead of a user and password',
  },
  verbose: {
    alias: 'v',
    type: 'boolean',
    describe: 'print redirects and retries to stderr',
  },
} as const satisfies Flags;

/** The global flags and `--help`, which has no variable. */
export const COMMON_FLAGS: Flags = {
  ...GLOBAL_FLAGS,
  help: { alias: 'h', type: 'boolean', describe: 'show help' },
};

/** Settings from the global flags and the environment. */
export type Settings = {
  readonly endpoints: readonly string[];
  /** True if neither a flag nor a variable gives the endpoints. */
  readonly hasDefaultEndpoints: boolean;
  readonly format: Format;
  readonly hex: boolean;
  readonly dialTimeoutMs: number;
  readonly requestTimeoutMs: number;
  /** True if neither a flag nor a variable gives the request timeout. */
  readonly hasDefaultTimeout: boolean;
  readonly requestBytesMax: number;
  /** Undefined if no flag enables TLS. */
  readonly tls: TlsClientSettings | undefined;
  readonly verbose: boolean;
  /** The user to authenticate as; undefined for anonymous access. */
  readonly login: Login | undefined;
  /** Auth token to use instead of a login, if any. */
  readonly token: string | undefined;
};

/** A user name and password. If the password is undefined, the user is prompted for it. */
export type Login = { readonly user: string; readonly password: string | undefined };

/**
 * Reads the global flags.
 *
 * @param argv what yargs parsed
 * @throws CommandError for an invalid value
 */
export function readSettings(
  argv: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): Settings {
  const text = (name: keyof typeof GLOBAL_FLAGS): string | undefined => {
    const flag = argv[name];
    if (typeof flag === 'string') return flag;
    const fromEnvironment = environment[environmentName(name)];
    return fromEnvironment === '' ? undefined : fromEnvironment;
  };
  const boolean = (name: 'hex' | 'verbose'): boolean => {
    const flag = argv[name];
    if (typeof flag === 'boolean') return flag;
    const fromEnvironment = text(name);
    if (fromEnvironment === undefined) return false;
    return ownFlag(name, parseGoBoolean, 'true or false')(fromEnvironment);
  };
  const duration = (name: 'dial-timeout' | 'command-timeout', defaultMs: number): number => {
    const given = text(name);
    return given === undefined ? defaultMs : timeoutFlag(name)(given);
  };
  const requestTimeoutMs = duration('command-timeout', REQUEST_TIMEOUT_MS);
  const given = text(MAX_REQUEST_BYTES_FLAG);

  return {
    endpoints: readEndpoints(text('endpoints') ?? ENDPOINT_DEFAULT),
    hasDefaultEndpoints: text('endpoints') === undefined,
    format: readFormat(text('write-out') ?? 'simple'),
    hex: boolean('hex'),
    dialTimeoutMs: duration('dial-timeout', DIAL_TIMEOUT_MS) || requestTimeoutMs,
    requestTimeoutMs,
    hasDefaultTimeout: text('command-timeout') === undefined,
    // Servers read the same variable, so it may have a unit.
    requestBytesMax:
      given === undefined ? REQUEST_BYTES_MAX : byteSizeFlag(MAX_REQUEST_BYTES_FLAG)(given),
    tls: readTls((name) => {
      const flag = argv[name];
      if (typeof flag === 'string' || typeof flag === 'boolean') return flag;
      const variable = environmentName(name);
      return environment[variable] ?? environment[variable.replace('KVORUM', 'ETCDCTL')];
    }),
    verbose: boolean('verbose'),
    login: readLogin(argv, environment),
    token: text('auth-jwt-token'),
  };
}

/** etcdctl's login variables, which also apply here because both APIs share the same users. */
const ETCDCTL = { user: 'ETCDCTL_USER', password: 'ETCDCTL_PASSWORD' } as const;

/** Reads the login. Like etcdctl, splits `name:password` only if no other password is given. */
export function readLogin(
  argv: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): Login | undefined {
  const flag = (name: 'user' | 'password'): string => String(argv[name] ?? '');
  const variable = (name: 'user' | 'password'): string =>
    environment[environmentName(name)] || environment[ETCDCTL[name]] || '';
  const given = flag('user') || variable('user');
  const colon = given.indexOf(':');
  // `--user name:password` overrides a password in the environment.
  const isWhole = flag('user') !== '' && colon >= 0;
  const password = flag('password') || (isWhole ? '' : variable('password'));
  const [user, resolvedPassword] =
    password === '' && colon >= 0
      ? [given.slice(0, colon), given.slice(colon + 1)]
      : [given, password === '' ? undefined : password];
  return user === '' ? undefined : { user, password: resolvedPassword };
}

/** Returns the name of the environment variable for a flag. */
export function environmentName(flag: string): string {
  return `KVORUM_${flag.toUpperCase().replaceAll('-', '_')}`;
}

/** Returns the value of a flag or its environment variable, or undefined if neither is set. */
export type FlagReader = (name: string) => string | undefined;

/** Creates a FlagReader over parsed arguments and an environment. An empty value is unset. */
export function flagReader(
  argv: Readonly<Record<string, unknown>>,
  environment: Readonly<Record<string, string | undefined>>,
): FlagReader {
  return (name) => {
    const flag = argv[name];
    return (typeof flag === 'string' ? flag : environment[environmentName(name)]) || undefined;
  };
}

/** Returns the environment variables that pass a login to nested commands. */
export function loginVariables(login: Login | undefined): Readonly<Record<string, string>> {
  const { user = '', password = '' } = login ?? {};
  // Use `user:password` if unambiguous, so that another --user does not inherit the password.
  const isOne = password !== '' && !user.includes(':');
  return {
    [environmentName('user')]: isOne ? `${user}:${password}` : user,
    [environmentName('password')]: isOne ? '' : password,
    [ETCDCTL.user]: '',
    [ETCDCTL.password]: '',
  };
}

function readEndpoints(text: string): string[] {
  const endpoints = splitList(checkEndpointList(text));
  if (endpoints.length === 0) {
    throw new CommandError(ExitCode.BadConnection, 'no endpoints are given: set --endpoints');
  }
  return endpoints;
}

function readFormat(text: string): Format {
  const format = FORMATS.find((each) => each === text);
  if (format !== undefined) return format;
  throw new CommandError(ExitCode.BadFeature, 'unsupported output format');
}
