/**
 * Authenticates the client on each new connection, before it sends any other request.
 *
 * With authentication disabled, a node responds AuthNotEnabled, and the client continues
 * anonymously.
 */

import type { ClientOptions } from '../../../include/client.ts';
import { CLUSTER } from '../../../include/kvstore.ts';
import {
  ANONYMOUS,
  type AsRequest,
  ErrorCode,
  type ForwardedPrincipal,
  FrameType,
  KvorumError,
  LoginMethod,
  type LoginRequest,
  type LoginResult,
  type Request,
} from '../../../include/rpc.ts';
import { decodeError } from '../../rpc/codecs/connection.ts';
import { decodeReply } from '../../rpc/codecs/reply.ts';
import { writeRequest } from '../../rpc/codecs/request.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import type { Endpoint } from './endpoint.ts';

/** The request ID reserved for the login on each connection. */
export const LOGIN_ID = 0xffff_ffff;

/** The credentials that a client logs in with. */
export type Credentials = {
  /** Returns the login request for a node, or undefined if there is none (yet). */
  readonly loginAt: (endpoint: Endpoint) => LoginRequest | undefined;
  /** Called when a node accepts the login. */
  readonly onLogin: (endpoint: Endpoint, result: LoginResult) => void;
  /** Returns true if logging in (again) at this node may resolve an authentication error. */
  readonly mayRetryLogin: (endpoint: Endpoint) => boolean;
  /** Called before a login is repeated, to fetch what the next one needs. */
  readonly renew?: () => void;
  /** True for a gateway, which sends requests on behalf of other principals. */
  readonly isGateway: boolean;
  /** True for a token, which may expire while it is not used. */
  readonly isToken?: boolean;
  /** Replaces a rejected token. Rejects with KvorumError InvalidAuthToken. */
  readonly refresh?: (() => Promise<void>) | undefined;
};

/** Returns the credentials of a user with a password. */
export function credentialsOf(login: LoginRequest): Credentials {
  return { loginAt: () => login, onLogin: () => {}, mayRetryLogin: () => true, isGateway: false };
}

/** Returns the credentials of a user with a token. Concurrent refreshes share one request. */
export function tokenCredentials(
  initial: string,
  refreshToken: ClientOptions['refreshToken'],
): Credentials {
  const login = { method: LoginMethod.Token, token: initial };
  let refreshing: Promise<void> | undefined;
  const replace = async (): Promise<void> => {
    try {
      const token = await refreshToken?.();
      if (typeof token !== 'string') throw new TypeError('it must return a string');
      login.token = token;
    } catch (cause) {
      const reason = `the cluster rejected the auth token, and refreshToken failed: ${cause}`;
      throw new KvorumError(ErrorCode.InvalidAuthToken, reason, { cause });
    }
  };
  const refresh = (): Promise<void> => {
    refreshing ??= replace().finally(() => {
      refreshing = undefined;
    });
    return refreshing;
  };
  return { ...credentialsOf(login), isToken: true, refresh: refreshToken ? refresh : undefined };
}

/**
 * Returns a gateway's credentials. The gateway logs in to its own node with its startup secret.
 * That node returns the secret for the other nodes, once one exists.
 */
export function gatewayCredentials(own: Endpoint, ownSecret: Buffer): Credentials {
  let secret: Buffer | undefined;
  /** Nodes that accepted the gateway's login. Their auth errors concern the gateway's users. */
  const authenticated = new Set<string>();
  const method = LoginMethod.Gateway;
  return {
    loginAt: ({ name }) => {
      if (name === own.name) return { method, secret: ownSecret };
      return secret === undefined ? undefined : { method, secret };
    },
    onLogin: ({ name }, result) => {
      authenticated.add(name);
      if (name === own.name && result.secret.length > 0) secret = Buffer.from(result.secret);
    },
    mayRetryLogin: ({ name }) => !authenticated.has(name),
    isGateway: true,
  };
}

/** Sends a login on an open connection, if possible. Returns true if a response is expected. */
export function beginLogin(
  connection: Connection,
  credentials: Credentials | undefined,
  endpoint: Endpoint,
): boolean {
  const login = credentials?.loginAt(endpoint);
  if (login === undefined) return false;
  writeRequest(connection.writer, LOGIN_ID, { type: FrameType.Login, body: login });
  return true;
}

/**
 * Handles the response to a login.
 *
 * @returns the node's error, or undefined if the client can now send requests
 * @throws KvorumError FrameMalformed
 */
export function endLogin(
  credentials: Credentials | undefined,
  endpoint: Endpoint,
  type: number,
  buffer: Buffer,
  start: number,
  end: number,
): KvorumError | undefined {
  if (type !== FrameType.Error) {
    credentials?.onLogin(endpoint, decodeReply(FrameType.Login, buffer, start, end).body);
    return undefined;
  }
  const error = decodeError(buffer, start, end);
  return error.code === ErrorCode.AuthNotEnabled ? undefined : error;
}

/** Prepares an internal request. A gateway has no user, so it sends it as the cluster. */
export function internalRequest(
  credentials: Credentials | undefined,
  request: AsRequest['request'],
): Request {
  return withPrincipal(credentials?.isGateway === true ? CLUSTER : undefined, request);
}

/** Wraps a request with its principal and client connection, unless it has neither. */
export function withPrincipal(
  principal: ForwardedPrincipal | undefined,
  request: AsRequest['request'],
  connectionId?: number,
): Request {
  if (connectionId !== undefined) {
    return { type: FrameType.As, principal: principal ?? ANONYMOUS, connectionId, request };
  }
  return principal === undefined ? request : { type: FrameType.As, principal, request };
}
