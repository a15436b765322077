/** Turns the arguments of `connect` and the KVORUM_* variables into ClientOptions. */

import {
  type ClientOptions,
  type ConnectOptions,
  ENDPOINT_DEFAULT,
  type Endpoints,
  type TlsClientSettings,
} from '../../../include/client.ts';
import { parseGoBoolean } from '../../base/go-boolean.ts';
import { parseByteSize, parseDuration } from '../../base/quantities.ts';
import { misspeltVariables } from '../../base/suggestions.ts';
import {
  checkFields,
  checkType,
  type Fields,
  type FieldType,
  invalidArgument,
  knownOptions,
  TYPES,
} from '../requests/argument-checks.ts';
import { checkEndpointList } from '../routing/endpoint.ts';

const { array, boolean, number, object, string } = TYPES;

/** The environment variables. */
export type Variables = Readonly<Record<string, string | undefined>>;

/** Options that may include the endpoints. */
export type GivenOptions = ConnectOptions & { readonly endpoints?: Endpoints | undefined };

const ENDPOINTS: FieldType = {
  expected: 'a string or an array of strings',
  accepts: (value) => [value].flat().every(string.accepts),
};

/** The options of `connect`. */
const CONNECT_FIELDS: Fields<ClientOptions> = {
  endpoints: ENDPOINTS,
  tls: object,
  requestTimeoutMs: number,
  dialTimeoutMs: number,
  requestBytesMax: number,
  sessions: boolean,
  zone: string,
  user: string,
  password: string,
  token: string,
  refreshToken: TYPES.function,
  onEvent: TYPES.function,
};

const TLS_FIELDS: Fields<TlsClientSettings> = {
  trustedCaFile: string,
  certFile: string,
  keyFile: string,
  crlFile: string,
  serverName: string,
  skipVerify: boolean,
  minVersion: string,
  maxVersion: string,
  cipherSuites: array,
};

/** The variables that `connect` reads. */
const VARIABLE_NAMES: readonly string[] = [
  'KVORUM_ENDPOINTS',
  'KVORUM_CACERT',
  'KVORUM_CERT',
  'KVORUM_KEY',
  'KVORUM_INSECURE_SKIP_TLS_VERIFY',
  'KVORUM_INSECURE_TRANSPORT',
  'KVORUM_ZONE',
  'KVORUM_COMMAND_TIMEOUT',
  'KVORUM_DIAL_TIMEOUT',
  'KVORUM_MAX_REQUEST_BYTES',
  'KVORUM_AUTH_JWT_TOKEN',
  'KVORUM_USER',
  'KVORUM_PASSWORD',
];

/** Checks the options, and returns those that are set. @throws KvorumError FrameMalformed */
export function givenOptions(options: GivenOptions): GivenOptions {
  const given = knownOptions('connect', options, CONNECT_FIELDS);
  // Null endpoints do not count as omitted, which would select the cluster of the variables.
  if (options.endpoints !== undefined)
    checkType('connect: endpoints', ENDPOINTS, options.endpoints);
  return given;
}

/**
 * Checks the options and completes them. The variables are read only if there are no endpoints, so
 * that credentials for one cluster are never sent to another.
 *
 * @throws KvorumError FrameMalformed
 */
export function resolveOptions(options: GivenOptions, variables: Variables): ClientOptions {
  const given = givenOptions(options);
  checkFields('connect: options.tls', given.tls ?? {}, TLS_FIELDS);
  const { endpoints } = given;
  if (endpoints !== undefined) return { ...given, endpoints: listOf(endpoints) };
  for (const [name, meant] of misspeltVariables(variables, VARIABLE_NAMES)) {
    // Beside the right one, the variable is the application's own.
    if (variables[meant]) continue;
    throw invalidArgument(`connect: unknown variable ${name}; did you mean ${meant}?`);
  }
  const hasIdentity = given.user !== undefined || given.token !== undefined;
  const identity = hasIdentity ? { password: variables.KVORUM_PASSWORD } : readIdentity(variables);
  const merged = { ...readConnection(variables), ...identity, ...given };
  // An option that is undefined has its default.
  return merged as ClientOptions;
}

function listOf(endpoints: Endpoints): readonly string[] {
  if (typeof endpoints !== 'string') return endpoints;
  return checkEndpointList(endpoints)
    .split(',')
    .filter((endpoint) => endpoint.trim() !== '');
}

function readConnection(variables: Variables): Partial<Record<keyof ClientOptions, unknown>> {
  const read = <T>(name: string, parse: (text: string) => T | undefined, expected: string) => {
    const text = variables[name];
    if (!text) return undefined;
    const value = parse(text);
    if (value !== undefined) return value;
    throw invalidArgument(`${name} must be ${expected}, but is ${JSON.stringify(text)}`);
  };
  const duration = (name: string) => read(name, parseDuration, 'a duration such as 500ms or 5s');
  const flag = (name: string) => read(name, parseGoBoolean, 'true or false');
  const tls = {
    trustedCaFile: variables.KVORUM_CACERT || undefined,
    certFile: variables.KVORUM_CERT || undefined,
    keyFile: variables.KVORUM_KEY || undefined,
    skipVerify: flag('KVORUM_INSECURE_SKIP_TLS_VERIFY'),
  };
  const usesTls = flag('KVORUM_INSECURE_TRANSPORT') === false || Object.values(tls).some(Boolean);
  return {
    endpoints: listOf(variables.KVORUM_ENDPOINTS || ENDPOINT_DEFAULT),
    tls: usesTls ? tls : undefined,
    ...(variables.KVORUM_ZONE && { zone: variables.KVORUM_ZONE }),
    requestTimeoutMs: duration('KVORUM_COMMAND_TIMEOUT'),
    dialTimeoutMs: duration('KVORUM_DIAL_TIMEOUT'),
    requestBytesMax: read('KVORUM_MAX_REQUEST_BYTES', parseByteSize, 'a size such as 4MiB'),
  };
}

/** As on the command line, KVORUM_USER is split as `name:password` if no other password is set. */
function readIdentity(variables: Variables): Partial<Record<keyof ClientOptions, unknown>> {
  const { KVORUM_AUTH_JWT_TOKEN: token, KVORUM_USER: user, KVORUM_PASSWORD: password } = variables;
  if (token) return { token };
  if (!user) return {};
  const colon = password ? -1 : user.indexOf(':');
  if (colon < 0) return { user, password: password || undefined };
  return { user: user.slice(0, colon), password: user.slice(colon + 1) };
}
