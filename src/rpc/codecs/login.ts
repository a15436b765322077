/**
 * Who asks: logins, and the envelope AS. Byte tables: docs/PROTOCOL.md 5, 6 and 11.
 *
 * The envelope stands before what is asked: in a frame of a gateway, and in the log.
 */

import { CLUSTER, type Identity } from '../../../include/kvstore.ts';
import {
  type AsRequest,
  FrameType,
  LoginMethod,
  type LoginReply,
  type LoginRequest,
  type LoginResult,
  type ReplyHeader,
  type SpokenFor,
} from '../../../include/rpc.ts';
import { BodyReader, malformed } from '../frames/body-reader.ts';
import { encodeBody } from '../frames/encode-body.ts';
import { takeEntryMemory } from '../frames/entry-memory.ts';
import type { FrameWriter } from '../frames/writer.ts';
import { putName, readName } from './auth.ts';

/** How an envelope names who asks. */
const AskerKind = { Cluster: 0, User: 1, VouchedFor: 2, TokenBearer: 3, From: 4 } as const;

// ---- logins ----

/** Puts the body of a LOGIN. */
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

/** Puts the answer to a LOGIN, behind its header. */
export function putLoginResult(writer: FrameWriter, result: LoginResult): void {
  writer.u64(result.authRevision);
  putName(writer, result.user);
  putName(writer, result.token);
  writer.sized(result.secret);
}

/** Reads the answer to a LOGIN, behind its header. @throws KvorumError FrameMalformed */
export function readLoginReply(body: BodyReader, header: ReplyHeader): LoginReply {
  const authRevision = body.u64('auth revision');
  const user = readName(body, 'user');
  const token = readName(body, 'token');
  return { ...header, authRevision, user, token, secret: body.sized('secret') };
}

// ---- the envelope ----

/** For whom a gateway asks, and where he comes from. */
type Party = Pick<AsRequest, 'asker' | 'origin'>;

/** Puts who asks; the type and the body of what he asks follow. */
export function putAsker(writer: FrameWriter, asker: SpokenFor): void {
  if (asker === CLUSTER) return writer.u8(AskerKind.Cluster);
  if ('token' in asker) {
    writer.u8(AskerKind.TokenBearer);
    return putName(writer, asker.token);
  }
  writer.u8(asker.isVouchedFor ? AskerKind.VouchedFor : AskerKind.User);
  writer.u64(asker.authRevision);
  putName(writer, asker.user);
}

/** Puts where he comes from who asks, and who that is. */
export function putParty(writer: FrameWriter, { asker, origin }: Party): void {
  if (origin !== undefined) {
    writer.u8(AskerKind.From);
    putName(writer, origin);
  }
  putAsker(writer, asker);
}

/** Reads both, of a frame. @throws KvorumError FrameMalformed */
export function readParty(body: BodyReader): Party {
  const kind = body.choice('asker', AskerKind.From);
  if (kind !== AskerKind.From) return { asker: readAskerOf(body, kind) };
  const origin = readName(body, 'origin');
  return { origin, asker: readSpokenFor(body) };
}

function readSpokenFor(body: BodyReader): SpokenFor {
  return readAskerOf(body, body.choice('asker', AskerKind.TokenBearer));
}

function readAskerOf(body: BodyReader, kind: number): SpokenFor {
  if (kind === AskerKind.Cluster) return CLUSTER;
  if (kind === AskerKind.TokenBearer) return { token: readName(body, 'token') };
  const authRevision = body.u64('auth revision');
  const user = readName(body, 'user');
  return { user, authRevision, isVouchedFor: kind === AskerKind.VouchedFor };
}

/** Reads who asked, of an entry: nobody has a token there. @throws KvorumError FrameMalformed */
export function readAsker(body: BodyReader): Identity | typeof CLUSTER {
  const asker = readSpokenFor(body);
  if (asker !== CLUSTER && 'token' in asker) throw malformed('asker', 'a token in the log');
  return asker;
}

/**
 * The data of an entry that says who asked for it.
 *
 * @param data of the same entry without: type and body of a write; copied
 */
export function dataAs(asker: Identity | typeof CLUSTER, data: Buffer): Buffer {
  return encodeBody((writer) => {
    writer.u8(FrameType.As);
    putAsker(writer, asker);
    writer.bytes(data);
  }, takeEntryMemory);
}

/** What an AS frame says, and where in its buffer the request's own body begins. */
export type Envelope = Party & {
  readonly type: number;
  readonly start: number;
};

const head = new BodyReader();

/** Opens an AS frame: of the request in it only the type is read. @throws KvorumError */
export function openEnvelope(buffer: Buffer, start: number, end: number): Envelope {
  head.open(buffer, start, end);
  const party = readParty(head);
  const type = head.u8('type of request');
  const bodyStart = end - head.leftBytes;
  head.rest();
  head.close();
  return { ...party, type, start: bodyStart };
}
