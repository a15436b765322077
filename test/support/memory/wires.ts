/** Bare clients of each protocol. They never retry, and can send slowly or stop reading. */

import { once } from 'node:events';
import { type ClientHttp2Stream, connect as connectHttp2 } from 'node:http2';
import type { TLSSocket } from 'node:tls';
import {
  FRAME_HEADER_BYTES,
  FrameType,
  type OwnRequest,
  type RequestType,
} from '../../../include/rpc.ts';
import { encode } from '../../../src/etcd/protobuf/encode.ts';
import { fromJson } from '../../../src/etcd/protobuf/json.ts';
import { H2Frame, PREFACE } from '../../../src/gateway/http2/frames.ts';
import { isWriteType } from '../../../src/rpc/codecs/command.ts';
import { writeForward, writeHello } from '../../../src/rpc/codecs/connection.ts';
import { writeRequest } from '../../../src/rpc/codecs/request.ts';
import { FrameReader } from '../../../src/rpc/frames/reader.ts';
import { bytesOf } from '../../../src/sim/faults/frames.ts';
import { PASSWORD, type User } from '../cluster/deployed.ts';
import { CLIENT_HELLO } from '../rpc/raw-client.ts';
import type { CappedCluster, Target } from './capped-cluster.ts';
import type { Load } from './loads.ts';

const HOST = '127.0.0.1';
const LEADER_PORT: Target = { role: 'leader', port: 'native' };
const CLIENT_PORT: Target = { role: 'follower', port: 'client' };

/** Counts the requests whose responses have begun. */
export type Tally = { succeeded: number; rejected: number };

/** One connection. */
export type Link = {
  /** Sends a request, but its last byte only when the result is called, if `isSlow`. */
  readonly send: (body: Buffer, isSlow: boolean) => () => void;
  readonly socket: TLSSocket;
};

/** One load on one protocol. */
export type Wire = {
  readonly protocol: string;
  /** Whether a connection carries many requests at once. */
  readonly isMultiplexed: boolean;
  /** Returns the bytes of the request with a given number. */
  readonly encode: (slot: number) => Buffer;
  readonly open: (cluster: CappedCluster, tally: Tally, isReading: boolean) => Promise<Link>;
};

/** What precedes the body of an HTTP request. */
type Head = {
  readonly verb: string;
  readonly path: string;
  readonly type: string;
  /** The certificate names the user too, but only to gRPC. */
  readonly user: User;
  readonly login?: (cluster: CappedCluster) => string;
  /** Whether one call carries many requests. */
  readonly isStream?: boolean;
};

/** Returns the protocols that carry a load. A native write also goes where a redirect leads. */
export function wiresOf(row: RequestType, load: Load, user: User): Wire[] {
  if (load.api === 'native') {
    const encode = encoderOf(load.request, nativeFrame);
    const wireTo = (target: Target, protocol: string): Wire => {
      return { protocol, isMultiplexed: true, encode, open: openNative.bind(null, target, user) };
    };
    const wires = [wireTo({ role: 'follower', port: 'native' }, 'native')];
    // What a numbered or counted load leaves behind would make its repetition fail.
    const isRepeatable = typeof load.request !== 'function' && load.count === undefined;
    if (isWriteType(row) && isRepeatable) wires.push(wireTo(LEADER_PORT, 'native at the leader'));
    if (load.trigger !== undefined) wires.push(wireTo(CLIENT_PORT, 'native on the client port'));
    return wires;
  }
  if (load.api === 'http') {
    const login = () => `Basic ${btoa(`${user}:${PASSWORD}`)}`;
    const head = { ...load, type: 'application/x-www-form-urlencoded', user, login };
    const form = Buffer.from(load.form);
    return [http1('HTTP/1.1', head, () => form), http2('HTTP/2', head, () => form)];
  }
  const { service, name, request: type, httpPaths, streamsRequests } = load.method;
  const toMessage = (fields: object): Buffer => {
    const bytes = encode(type, fromJson(type, JSON.stringify(fields)), 5).fill(0, 0, 1);
    bytes.writeUInt32BE(bytes.length - 5, 1);
    return bytes;
  };
  const isStream = streamsRequests && load.count !== undefined;
  const call = {
    verb: 'POST',
    path: `/${service}/${name}`,
    type: 'application/grpc',
    isStream,
    user,
  };
  const grpc = http2('gRPC', call, encoderOf(load.request, toMessage));
  const [path] = httpPaths;
  if (path === undefined) return [grpc];
  const toJson = encoderOf(load.request, (fields) => Buffer.from(JSON.stringify(fields)));
  const login: Head['login'] = ({ tokens }) => tokens[user];
  const post = { verb: 'POST', path, type: 'application/json', isStream, user, login };
  return [grpc, (isStream ? http2 : http1)('JSON', post, toJson)];
}

/** For each protocol of each port, the first bytes of a client that then stays idle. */
export const GREETINGS: readonly (readonly [name: string, Target['port'], Buffer])[] = [
  ['native', 'native', bytesOf((writer) => writeHello(writer, CLIENT_HELLO))],
  ['native on the client port', 'client', bytesOf((writer) => writeHello(writer, CLIENT_HELLO))],
  ['HTTP/1.1', 'client', Buffer.from(`GET /version HTTP/1.1\r\nhost: ${HOST}\r\n\r\n`)],
  [
    'HTTP/2',
    'client',
    Buffer.concat([PREFACE, Buffer.of(0, 0, 0, H2Frame.Settings, 0, 0, 0, 0, 0)]),
  ],
];

/** Returns once the member has answered a connection's greeting, or closed it. */
export async function greet(socket: TLSSocket, greeting: Buffer): Promise<TLSSocket> {
  socket.write(greeting);
  await new Promise((resolve) => socket.once('data', resolve).once('close', resolve));
  return socket;
}

function encoderOf<Request extends object>(
  request: Request | ((slot: number) => Request),
  toBytes: (request: Request) => Buffer,
): Wire['encode'] {
  if (typeof request === 'function') return (slot) => toBytes(request(slot));
  let bytes: Buffer | undefined;
  return () => (bytes ??= toBytes(request));
}

function nativeFrame(request: OwnRequest): Buffer {
  return bytesOf((writer) => writeRequest(writer, 0, request));
}

async function openSocket(cluster: CappedCluster, target: Target, user: User): Promise<TLSSocket> {
  const socket = cluster.dial(target, user);
  await once(socket, 'secureConnect');
  return socket;
}

/** Writes all of `bytes`, or all but the last. Returns the function that writes the rest. */
function writeParts(
  write: (bytes: Buffer, isLast: boolean) => void,
  bytes: Buffer,
  isSlow: boolean,
) {
  write(isSlow ? bytes.subarray(0, -1) : bytes, !isSlow);
  return (): void => write(bytes.subarray(-1), true);
}

async function openNative(
  target: Target,
  user: User,
  cluster: CappedCluster,
  tally: Tally,
  isReading: boolean,
): Promise<Link> {
  const socket = await openSocket(cluster, target, user);
  const reader = new FrameReader(0xffff_ffff, (type) => {
    if (type === FrameType.Reply) tally.succeeded += 1;
    if (type === FrameType.Error) tally.rejected += 1;
  });
  if (isReading) socket.on('data', (chunk: Buffer) => reader.read(chunk));
  else socket.pause();
  socket.write(bytesOf((writer) => writeHello(writer, CLIENT_HELLO)));
  socket.write(bytesOf((writer) => writeForward(writer, true)));
  let id = 0;
  return {
    send: (frame, isSlow) => {
      const head = Buffer.from(frame.subarray(0, FRAME_HEADER_BYTES));
      head.writeUInt32BE(++id, FRAME_HEADER_BYTES - 4);
      socket.cork();
      process.nextTick(() => socket.uncork());
      const isEmpty = frame.length === head.length;
      if (!isEmpty) socket.write(head);
      const rest = isEmpty ? head : frame.subarray(head.length);
      return writeParts((bytes) => socket.write(bytes), rest, isSlow);
    },
    socket,
  };
}

function http1(protocol: string, head: Head, encode: Wire['encode']): Wire {
  const { verb, path, type } = head;
  const open: Wire['open'] = async (cluster, tally, isReading) => {
    const socket = await openSocket(cluster, CLIENT_PORT, head.user);
    const count = (chunk: Buffer): void => {
      tally[chunk.toString('latin1', 9, 10) === '2' ? 'succeeded' : 'rejected'] += 1;
    };
    if (isReading) socket.once('data', count).resume();
    else socket.pause();
    return {
      send: (body, isSlow) => {
        const fields = `host: ${HOST}\r\ncontent-type: ${type}\r\ncontent-length: ${body.length}`;
        const login = `authorization: ${head.login!(cluster)}`;
        const start = Buffer.from(`${verb} ${path} HTTP/1.1\r\n${fields}\r\n${login}\r\n\r\n`);
        if (body.length > 0) socket.write(start);
        return writeParts((bytes) => socket.write(bytes), body.length > 0 ? body : start, isSlow);
      },
      socket,
    };
  };
  return { protocol, isMultiplexed: false, encode, open };
}

function http2(protocol: string, head: Head, encode: Wire['encode']): Wire {
  const headers = { ':method': head.verb, ':path': head.path, 'content-type': head.type };
  const open: Wire['open'] = async (cluster, tally, isReading) => {
    const socket = await openSocket(cluster, CLIENT_PORT, head.user);
    const options = { createConnection: () => socket, maxSessionMemory: 4_096 };
    const session = connectHttp2(`https://${HOST}`, options).on('error', () => {});
    await new Promise((resolve) => session.once('remoteSettings', resolve).once('close', resolve));
    const login = head.login && { authorization: head.login(cluster) };
    const begin = (): ClientHttp2Stream => {
      const stream = session
        .request({ ...headers, ...login }, { endStream: false })
        .on('error', () => {});
      stream.on('response', (fields) => {
        const isOk = fields[':status'] === 200 && (fields['grpc-status'] ?? '0') === '0';
        tally[isOk ? 'succeeded' : 'rejected'] += 1;
      });
      // A stream rejects a watch in a message of its own.
      if (head.isStream && isReading) {
        stream.on('data', (chunk: Buffer) => {
          if (chunk.includes('too many')) tally.rejected += 1;
        });
      }
      return isReading ? stream.resume() : stream.pause();
    };
    let shared: ClientHttp2Stream | undefined;
    return {
      send: (body, isSlow) => {
        if (session.closed || session.destroyed) return () => {};
        const stream = shared ?? begin();
        if (head.isStream) shared = stream;
        const write = (bytes: Buffer, isLast: boolean): void => {
          if (!stream.writable) return;
          if (isLast && !head.isStream) stream.end(bytes);
          else stream.write(bytes);
        };
        return writeParts(write, body, isSlow);
      },
      socket,
    };
  };
  return { protocol, isMultiplexed: true, encode, open };
}
