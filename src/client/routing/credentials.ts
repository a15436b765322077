/**
 * How a client proves who it is to each node that it connects to, before it asks anything there.
 *
 * Nodes of a cluster without users say so (AuthNotEnabled), and those of a release that knows none
 * are not asked: the client is served as it is.
 */

import { CLUSTER } from '../../../include/kvstore.ts';
import {
  type AsRequest,
  ErrorCode,
  FrameType,
  type KvorumError,
  LoginMethod,
  type LoginRequest,
  type LoginResult,
  type Request,
  type SpokenFor,
} from '../../../include/rpc.ts';
import { decodeError } from '../../rpc/codecs/connection.ts';
import { decodeReply } from '../../rpc/codecs/reply.ts';
import { writeRequest } from '../../rpc/codecs/request.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import type { Endpoint } from './endpoint.ts';
import { knows } from './older-nodes.ts';

/** The id of a login: no other request of a connection has it. */
export const LOGIN_ID = 0xffff_ffff;

/** What a client proves who it is with. */
export type Credentials = {
  /** What to log in with at a node; undefined when there is nothing, or not yet. */
  readonly loginAt: (endpoint: Endpoint) => LoginRequest | undefined;
  /** A node has taken it. */
  readonly onLogin: (endpoint: Endpoint, result: LoginResult) => void;
  /** Whether who was refused at a node may be served once logged in there, maybe anew. */
  readonly mayHelp: (endpoint: Endpoint) => boolean;
  /** Whether it asks for others, and says for whom. */
  readonly isGateway: boolean;
};

/** Those of a user, who has a password or a token. */
export function credentialsOf(login: LoginRequest): Credentials {
  return { loginAt: () => login, onLogin: () => {}, mayHelp: () => true, isGateway: false };
}

/**
 * Those of a gateway: its node knows the secret that it was started with, and tells it the one that
 * others know, once there is one.
 */
export function gatewayCredentials(own: Endpoint, ownSecret: Buffer): Credentials {
  let secret: Buffer | undefined;
  /** Names of the nodes that have taken it for a gateway: there others are refused, not it. */
  const proven = new Set<string>();
  const method = LoginMethod.Gateway;
  return {
    loginAt: ({ name }) => {
      if (name === own.name) return { method, secret: ownSecret };
      return secret === undefined ? undefined : { method, secret };
    },
    onLogin: ({ name }, result) => {
      proven.add(name);
      if (name === own.name && result.secret.length > 0) secret = Buffer.from(result.secret);
    },
    mayHelp: ({ name }) => !proven.has(name),
    isGateway: true,
  };
}

/** Logs in on a connection that is there; returns whether an answer is to be awaited. */
export function beginLogin(
  connection: Connection,
  credentials: Credentials | undefined,
  endpoint: Endpoint,
): boolean {
  const login = credentials?.loginAt(endpoint);
  if (login === undefined || !knows(connection, FrameType.Login)) return false;
  writeRequest(connection.writer, LOGIN_ID, { type: FrameType.Login, body: login });
  return true;
}

/**
 * Reads the answer to a login.
 *
 * @returns why it was refused; undefined when the client is served from here on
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

/** What a client asks on its own account: of a gateway, which is nobody's, the cluster does. */
export function ownRequest(
  credentials: Credentials | undefined,
  request: AsRequest['request'],
): Request {
  return madeFor(credentials?.isGateway === true ? CLUSTER : undefined, request);
}

/** A request as it is sent for somebody; as it is when nobody is named. */
export function madeFor(asker: SpokenFor | undefined, request: AsRequest['request']): Request {
  return asker === undefined ? request : { type: FrameType.As, asker, request };
}
