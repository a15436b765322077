/** Calls any method of a server over JSON or gRPC, with or without a token. */

import { Agent, request as httpRequest } from 'node:http';
import { type ClientHttp2Session, connect, type SecureClientSessionOptions } from 'node:http2';
import { decode } from '../../../../src/etcd/protobuf/decode.ts';
import { encode } from '../../../../src/etcd/protobuf/encode.ts';
import { fromJson, toJson } from '../../../../src/etcd/protobuf/json.ts';
import type { Method } from '../../../../src/etcd/protobuf/schema.ts';
import { AuthService } from '../../../../src/etcd/schema/auth.ts';
import { ClusterService } from '../../../../src/etcd/schema/cluster.ts';
import { KVService } from '../../../../src/etcd/schema/kv.ts';
import { LeaseService } from '../../../../src/etcd/schema/lease.ts';
import { MaintenanceService } from '../../../../src/etcd/schema/maintenance.ts';
import { ElectionService } from '../../../../src/etcd/schema/v3election.ts';
import { LockService } from '../../../../src/etcd/schema/v3lock.ts';
import { WatchService } from '../../../../src/etcd/schema/watch.ts';
import { envelope, grpcHeaders } from '../../conformance/grpc-client.ts';
import { responseTo } from '../../http-client.ts';
import { isJson, type Json } from '../etcd-json.ts';

const PREFIX_BYTES = 5;

/** The methods by the paths of the JSON gateway. */
export const METHODS: ReadonlyMap<string, Method> = new Map(
  [
    ...[KVService, LeaseService, WatchService, AuthService, ClusterService],
    ...[MaintenanceService, LockService, ElectionService],
  ].flatMap((service) =>
    Object.values(service as Readonly<Record<string, Method>>).flatMap((method) =>
      method.httpPaths.map((path): [string, Method] => [path, method]),
    ),
  ),
);

/** Calls a server. A stream yields its first response, and a failure `error` and `code`. */
export type Caller = {
  readonly ask: (path: string, body: Json, token: string | undefined) => Promise<Json>;
  readonly close: () => void;
};

/** A server's JSON gateway. */
export function jsonCaller(port: number): Caller {
  const agent = new Agent({ keepAlive: true });
  const ask: Caller['ask'] = async (path, body, token) => {
    const headers = token === undefined ? {} : { authorization: token };
    const options = { port, host: '127.0.0.1', path, method: 'POST', headers, agent };
    const reply = await responseTo(httpRequest(options), JSON.stringify(body));
    const streams = METHODS.get(path)?.streamsResponses === true;
    let text = '';
    for await (const chunk of reply) {
      text += chunk;
      if (streams && text.includes('\n')) break;
    }
    const parsed = jsonIn(text.split('\n')[0] ?? '');
    const { result, error } = parsed;
    if (isJson(result)) return result;
    // A stream reports an error in different fields, which etcd 3.5 renamed.
    if (isJson(error)) return { error: error.message, code: error.grpc_code ?? error.code };
    return 'code' in parsed ? { error: parsed.message, code: parsed.code } : parsed;
  };
  return { ask, close: () => agent.destroy() };
}

/** Calls a server over gRPC. @param tls omit for plaintext */
export function grpcCaller(port: number, tls?: SecureClientSessionOptions): Caller {
  let session: ClientHttp2Session | undefined;
  const ask: Caller['ask'] = (path, body, token) => {
    const method = METHODS.get(path);
    if (method === undefined) throw new Error(`no method is at ${path}`);
    if (session === undefined || session.destroyed || session.closed) {
      session = connect(`http${tls === undefined ? '' : 's'}://127.0.0.1:${port}`, tls);
      session.on('error', () => undefined);
    }
    const stream = session.request({
      ...grpcHeaders(method),
      ...(token === undefined ? {} : { token }),
    });
    const request = encode(method.request, fromJson(method.request, JSON.stringify(body)));
    stream.write(envelope(request));
    if (!method.streamsRequests) stream.end();
    return new Promise((resolve, reject) => {
      const told: Record<string, unknown> = {};
      const chunks: Buffer[] = [];
      stream.on('response', (headers) => Object.assign(told, headers));
      stream.on('trailers', (headers) => Object.assign(told, headers));
      stream.on('error', reject);
      stream.on('data', (chunk: Buffer) => {
        chunks.push(chunk);
        const isWhole = messageIn(method, Buffer.concat(chunks)) !== undefined;
        if (isWhole && method.streamsResponses) stream.close();
      });
      stream.on('close', () => {
        const message = messageIn(method, Buffer.concat(chunks));
        const code = Number(told['grpc-status'] ?? 0);
        const error = decodeURIComponent(String(told['grpc-message'] ?? ''));
        resolve(code === 0 && message !== undefined ? message : { error, code });
      });
    });
  };
  return { ask, close: () => session?.destroy() };
}

/** Returns the first message, or undefined while it is incomplete. */
function messageIn(method: Method, bytes: Buffer): Json | undefined {
  if (bytes.length < PREFIX_BYTES) return undefined;
  const end = PREFIX_BYTES + bytes.readUInt32BE(1);
  if (bytes.length < end) return undefined;
  return jsonIn(toJson(method.response, decode(method.response, bytes, PREFIX_BYTES, end)));
}

function jsonIn(text: string): Json {
  const parsed: unknown = JSON.parse(text);
  return isJson(parsed) ? parsed : {};
}
