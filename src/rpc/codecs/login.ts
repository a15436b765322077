/**
 * Codecs for logins and for the AS envelope.
 * Byte tables: docs/internals/protocol.md#requests, peer-protocol.md#log-entries.
 *
 * The envelope precedes a request and names its principal, in a gateway's frames and in the log.
 */

import { CLUSTER, type Identity } from '../../../include/kvstore.ts';
import {
  ANONYMOUS,
  type AsRequest,
  type ForwardedPrincipal,
  FrameType,
  LoginMethod,
  type LoginRequest,
} from '../../../include/rpc.ts';
import { BodyReader, malformed } from '../frames/body-reader.ts';
import { encodeBody } from '../frames/encode-body.ts';
import { allocateEntryMemory } from '../frames/entry-memory.ts';
import type { FrameWriter } from '../frames/writer.ts';
import * as f from './fields.ts';

/** How an envelope identifies the principal. */
const PrincipalKind = {
  Cluster: 0,
  User: 1,
  VouchedFor: 2,
  TokenBearer: 3,
  From: 4,
  Connection: 5,
  AnonymousConnection: 6,
} as const;

// ---- logins ----

const USER = f.longText('user');
const TOKEN = f.longText('token');
const ORIGIN = f.longText(
  'origin',
  "From a gateway, its client's address, so that failed logins throttle only that client",
);

export const LOGIN = f.variant<LoginRequest, 'method'>('method', {
  [LoginMethod.Password]: [
    'Password',
    {
      wantsToken: f.flag('wants a token', "Return one, and keep the connection's principal"),
      user: USER,
      password: f.longText('password', 'At most 72 bytes. No other frame carries it unhashed.'),
      origin: ORIGIN,
    },
  ],
  [LoginMethod.Token]: ['Token', { token: TOKEN }],
  [LoginMethod.Gateway]: [
    'Gateway',
    { secret: f.sized('secret', "A node's secret for its own gateways, or the cluster secret") },
  ],
  [LoginMethod.Joiner]: [
    'Joining server',
    { address: f.longText('address', 'The host of its peer address'), port: f.u16('port') },
  ],
});

export const LOGIN_REPLY = f.record({
  authRevision: f.u64('auth revision', 'The revision at which the credentials were verified'),
  user: f.longText('user', 'Empty for a gateway'),
  token: f.longText('token', 'Empty unless requested'),
  secret: f.sized(
    'secret',
    "The cluster secret, for a gateway that logged in with the node's secret; otherwise empty",
  ),
});

// ---- the envelope ----

/** The principal on whose behalf a gateway sends a request, and the request's origin. */
type EnvelopeHeader = Pick<AsRequest, 'principal' | 'origin' | 'connectionId'>;

/** Encodes a principal. The type and body of its request follow. */
export function putPrincipal(writer: FrameWriter, principal: ForwardedPrincipal): void {
  if (principal === CLUSTER) return writer.u8(PrincipalKind.Cluster);
  if ('token' in principal) {
    writer.u8(PrincipalKind.TokenBearer);
    return TOKEN.put(writer, principal.token);
  }
  writer.u8(principal.isVouchedFor ? PrincipalKind.VouchedFor : PrincipalKind.User);
  writer.u64(principal.authRevision);
  USER.put(writer, principal.user);
}

/** Encodes a request's connection and origin, if it has them, and then its principal. */
export function putEnvelopeHeader(
  writer: FrameWriter,
  { principal, origin, connectionId }: EnvelopeHeader,
): void {
  if (connectionId !== undefined) {
    const isAnonymous = principal === ANONYMOUS && origin === undefined;
    writer.u8(isAnonymous ? PrincipalKind.AnonymousConnection : PrincipalKind.Connection);
    writer.u32(connectionId);
    if (isAnonymous) return;
  }
  if (origin !== undefined) {
    writer.u8(PrincipalKind.From);
    ORIGIN.put(writer, origin);
  }
  putPrincipal(writer, principal);
}

/** Reads what precedes the request in an AS frame. @throws KvorumError FrameMalformed */
export function readEnvelopeHeader(body: BodyReader): EnvelopeHeader {
  const kind = body.choice('principal', PrincipalKind.AnonymousConnection);
  if (kind < PrincipalKind.Connection) return readOriginAndPrincipal(body, kind);
  const connectionId = body.u32('connection');
  if (kind === PrincipalKind.AnonymousConnection) return { principal: ANONYMOUS, connectionId };
  const { principal, origin } = readOriginAndPrincipal(
    body,
    body.choice('principal', PrincipalKind.From),
  );
  return origin === undefined ? { principal, connectionId } : { principal, origin, connectionId };
}

function readOriginAndPrincipal(body: BodyReader, kind: number): EnvelopeHeader {
  if (kind !== PrincipalKind.From) return { principal: readPrincipalOfKind(body, kind) };
  const origin = ORIGIN.read(body);
  return { origin, principal: readForwardedPrincipal(body) };
}

function readForwardedPrincipal(body: BodyReader): ForwardedPrincipal {
  return readPrincipalOfKind(body, body.choice('principal', PrincipalKind.TokenBearer));
}

function readPrincipalOfKind(body: BodyReader, kind: number): ForwardedPrincipal {
  if (kind === PrincipalKind.Cluster) return CLUSTER;
  if (kind === PrincipalKind.TokenBearer) return { token: TOKEN.read(body) };
  const authRevision = body.u64('auth revision');
  const user = USER.read(body);
  return { user, authRevision, isVouchedFor: kind === PrincipalKind.VouchedFor };
}

/** Reads a log entry's principal, which cannot be a token. @throws KvorumError FrameMalformed */
export function readLoggedPrincipal(body: BodyReader): Identity | typeof CLUSTER {
  const principal = readForwardedPrincipal(body);
  if (principal !== CLUSTER && 'token' in principal)
    throw malformed('principal', 'a log entry cannot contain a token');
  return principal;
}

/**
 * Returns entry data that wraps a write in an AS envelope naming its principal.
 *
 * @param data the unwrapped entry data (the write's type and body); copied
 */
export function wrapInEnvelope(principal: Identity | typeof CLUSTER, data: Buffer): Buffer {
  return encodeBody((writer) => {
    writer.u8(FrameType.As);
    putPrincipal(writer, principal);
    writer.bytes(data);
  }, allocateEntryMemory);
}

/** A decoded AS envelope, with the type of the inner request and the offset of its body. */
export type Envelope = {
  readonly principal: ForwardedPrincipal;
  readonly origin: string | undefined;
  readonly connectionId: number | undefined;
  readonly type: number;
  readonly start: number;
};

const head = new BodyReader();

/** Decodes an AS frame's envelope, but not the inner request's body. @throws KvorumError */
export function openEnvelope(buffer: Buffer, start: number, end: number): Envelope {
  head.open(buffer, start, end);
  const { principal, origin, connectionId } = readEnvelopeHeader(head);
  const type = head.u8('type of request');
  const bodyStart = end - head.leftBytes;
  head.abandon();
  return { principal, origin, connectionId, type, start: bodyStart };
}
