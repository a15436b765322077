/**
 * Codecs for logins and for the AS envelope.
 * Byte tables: docs/internals/protocol.md#requests, #replies, #log-entries.
 *
 * The envelope precedes a request and names its principal, in a gateway's frames and in the log.
 */

import { CLUSTER, type Identity } from '../../../include/kvstore.ts';
import {
  type AsRequest,
  type ForwardedPrincipal,
  FrameType,
  LoginMethod,
  type LoginReply,
  type LoginRequest,
  type LoginResult,
  type ReplyHeader,
} from '../../../include/rpc.ts';
import { BodyReader, malformed } from '../frames/body-reader.ts';
import { encodeBody } from '../frames/encode-body.ts';
import { allocateEntryMemory } from '../frames/entry-memory.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { putName, readName } from './auth.ts';

/** How an envelope identifies the principal. */
const PrincipalKind = { Cluster: 0, User: 1, VouchedFor: 2, TokenBearer: 3, From: 4 } as const;

// ---- logins ----

/** Encodes the body of a LOGIN. */
export function putLoginRequest(writer: FrameWriter, login: LoginRequest): void {
  writer.u8(login.method);
  switch (login.method) {
    case LoginMethod.Password:
      writer.flag(login.wantsToken);
      putName(writer, login.user);
      putName(writer, login.password);
      return putName(writer, login.origin);
    case LoginMethod.Token:
      return putName(writer, login.token);
    case LoginMethod.Gateway:
      return writer.sized(login.secret);
    case LoginMethod.Joiner:
      putName(writer, login.address);
      return writer.u16(login.port);
  }
}

/** Reads the body of a LOGIN. @throws KvorumError FrameMalformed */
export function readLoginRequest(body: BodyReader): LoginRequest {
  const method = body.u8('method') as LoginMethod;
  switch (method) {
    case LoginMethod.Password: {
      const wantsToken = body.flag('wants a token');
      const user = readName(body, 'user');
      const password = readName(body, 'password');
      return { method, user, password, origin: readName(body, 'origin'), wantsToken };
    }
    case LoginMethod.Token:
      return { method, token: readName(body, 'token') };
    case LoginMethod.Gateway:
      return { method, secret: body.sized('secret') };
    case LoginMethod.Joiner:
      return { method, address: readName(body, 'address'), port: body.u16('port') };
    default:
      throw malformed('method', `${method} is unknown`);
  }
}

/** Encodes the reply to a LOGIN after its header. */
export function putLoginResult(writer: FrameWriter, result: LoginResult): void {
  writer.u64(result.authRevision);
  putName(writer, result.user);
  putName(writer, result.token);
  writer.sized(result.secret);
}

/** Reads the reply to a LOGIN after its header. @throws KvorumError FrameMalformed */
export function readLoginReply(body: BodyReader, header: ReplyHeader): LoginReply {
  const authRevision = body.u64('auth revision');
  const user = readName(body, 'user');
  const token = readName(body, 'token');
  return { ...header, authRevision, user, token, secret: body.sized('secret') };
}

// ---- the envelope ----

/** The principal on whose behalf a gateway sends a request, and the request's origin. */
type EnvelopeHeader = Pick<AsRequest, 'principal' | 'origin'>;

/** Encodes a principal. The type and body of its request follow. */
export function putPrincipal(writer: FrameWriter, principal: ForwardedPrincipal): void {
  if (principal === CLUSTER) return writer.u8(PrincipalKind.Cluster);
  if ('token' in principal) {
    writer.u8(PrincipalKind.TokenBearer);
    return putName(writer, principal.token);
  }
  writer.u8(principal.isVouchedFor ? PrincipalKind.VouchedFor : PrincipalKind.User);
  writer.u64(principal.authRevision);
  putName(writer, principal.user);
}

/** Encodes a request's origin, if it has one, and then its principal. */
export function putEnvelopeHeader(
  writer: FrameWriter,
  { principal, origin }: EnvelopeHeader,
): void {
  if (origin !== undefined) {
    writer.u8(PrincipalKind.From);
    putName(writer, origin);
  }
  putPrincipal(writer, principal);
}

/** Reads the origin and principal of an AS frame. @throws KvorumError FrameMalformed */
export function readEnvelopeHeader(body: BodyReader): EnvelopeHeader {
  const kind = body.choice('principal', PrincipalKind.From);
  if (kind !== PrincipalKind.From) return { principal: readPrincipalOfKind(body, kind) };
  const origin = readName(body, 'origin');
  return { origin, principal: readForwardedPrincipal(body) };
}

function readForwardedPrincipal(body: BodyReader): ForwardedPrincipal {
  return readPrincipalOfKind(body, body.choice('principal', PrincipalKind.TokenBearer));
}

function readPrincipalOfKind(body: BodyReader, kind: number): ForwardedPrincipal {
  if (kind === PrincipalKind.Cluster) return CLUSTER;
  if (kind === PrincipalKind.TokenBearer) return { token: readName(body, 'token') };
  const authRevision = body.u64('auth revision');
  const user = readName(body, 'user');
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
export type Envelope = EnvelopeHeader & {
  readonly type: number;
  readonly start: number;
};

const head = new BodyReader();

/** Decodes an AS frame's envelope, but not the inner request's body. @throws KvorumError */
export function openEnvelope(buffer: Buffer, start: number, end: number): Envelope {
  head.open(buffer, start, end);
  const envelopeHeader = readEnvelopeHeader(head);
  const type = head.u8('type of request');
  const bodyStart = end - head.leftBytes;
  head.rest();
  head.close();
  return { ...envelopeHeader, type, start: bodyStart };
}
