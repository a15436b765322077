/** What the cases of request-fields.test.ts are written against. */

import type { ClientHttp2Session, ClientHttp2Stream } from 'node:http2';
import type { Client } from '../../../../../include/client.ts';
import { decode } from '../../../../../src/etcd/protobuf/decode.ts';
import { encode } from '../../../../../src/etcd/protobuf/encode.ts';
import type { Message, MessageType, Method } from '../../../../../src/etcd/protobuf/schema.ts';
import { KVService } from '../../../../../src/etcd/schema/kv.ts';
import { LeaseService } from '../../../../../src/etcd/schema/lease.ts';
import type { KeyValue } from '../../../../../src/etcd/schema/mvccpb.ts';
import type { Member } from '../../../../../src/node/member/member.ts';
import { envelope } from '../../../conformance/grpc-client.ts';

/** A message in which any field, at any depth, may be left out. */
export type Sparse<T> = T extends Buffer | bigint | string | number | boolean | undefined
  ? T
  : { readonly [Name in keyof T]?: Sparse<T[Name]> };

/** A use of some fields of one method, and what a client must observe. */
export type FieldCase = {
  readonly method: Method;
  /** As `Message.field`. */
  readonly fields: readonly string[];
  /** What `run` returns, or the text of the error that it ends with. */
  readonly expected: unknown;
  readonly run: (scene: Scene) => Promise<unknown>;
  /** Why the outcome is the same without these fields. Absent if each of them must change it. */
  readonly noEffect?: string;
};

/** The servers that all cases share. */
export type Servers = {
  readonly session: ClientHttp2Session;
  /** To a member that has no leader. */
  readonly leaderless: ClientHttp2Session;
  readonly client: Client;
  readonly member: Member;
};

/** A gRPC status other than OK. */
export class StatusError extends Error {}

/** Makes a case. @param fields `Message.field`, or just `field` for one of the request itself */
export function fieldCase<Q, S>(
  method: Method<Q, S>,
  fields: string,
  expected: unknown,
  run: (scene: Scene<Q, S>) => Promise<unknown>,
): FieldCase {
  const request = shortName(method.request);
  return {
    method: method as Method,
    fields: fields.split(' ').map((name) => (name.includes('.') ? name : `${request}.${name}`)),
    expected,
    run: run as FieldCase['run'],
  };
}

/** One run of a case, with key names of its own. */
export class Scene<Q = unknown, S = unknown> {
  readonly servers: Servers;
  /** Unique to this run. */
  readonly name: string;
  readonly #method: Method<Q, S>;
  readonly #omitted: string | undefined;
  readonly #streams: ClientHttp2Stream[] = [];

  /** @param omitted the `Message.field` to remove from the requests under test */
  constructor(servers: Servers, name: string, method: Method<Q, S>, omitted: string | undefined) {
    this.servers = servers;
    this.name = name;
    this.#method = method;
    this.#omitted = omitted;
  }

  /** Calls the method under test and returns its first response. */
  test(request: Sparse<Q>): Promise<S> {
    return this.#first(this.open(), request, true);
  }

  /**
   * The same at the member without a leader, where only a local read can succeed. Only the run that
   * is expected to wait gets a deadline.
   *
   * @param needsLeader whether the request, with all its fields, has to wait for a leader
   */
  testLeaderless(request: Sparse<Q>, needsLeader = false): Promise<S> {
    const waits = needsLeader === (this.#omitted === undefined);
    const headers = waits ? { 'grpc-timeout': '100m' } : {};
    return this.#first(this.#open(this.#method, this.servers.leaderless, headers), request, true);
  }

  /** Opens a stream of the method under test. */
  open(): Stream<Q, S> {
    return this.#open(this.#method, this.servers.session, {});
  }

  /** Calls any method with all the given fields, to prepare or to observe. */
  call<A, B>(method: Method<A, B>, request: Sparse<A>, token?: string): Promise<B> {
    const headers = token === undefined ? {} : { token };
    return this.#first(this.#open(method, this.servers.session, headers), request, false);
  }

  key(suffix = 'k'): Buffer {
    return Buffer.from(`${this.name}/${suffix}`);
  }

  /** The range of all keys of this run. */
  get all(): { key: Buffer; range_end: Buffer } {
    return { key: this.key(''), range_end: Buffer.from(`${this.name}0`) };
  }

  /** Puts a key and returns the revision. */
  async put(suffix: string, value: string, lease = 0n): Promise<number> {
    const request = { key: this.key(suffix), value: Buffer.from(value), lease };
    return (await this.call(KVService.Put, request)).header!.revision;
  }

  /** The pairs of this run. */
  async pairs(): Promise<KeyValue[]> {
    return (await this.call(KVService.Range, this.all)).kvs;
  }

  /** Formats pairs as `a=1 b=2`. */
  show(pairs: readonly (KeyValue | undefined)[]): string {
    const start = this.name.length + 1;
    return pairs.map((kv) => `${kv?.key.subarray(start)}=${kv?.value}`).join(' ');
  }

  async grant(): Promise<bigint> {
    return (await this.call(LeaseService.LeaseGrant, { TTL: 600 })).ID;
  }

  close(): void {
    for (const stream of this.#streams) stream.close();
  }

  #open<A, B>(
    method: Method<A, B>,
    session: ClientHttp2Session,
    headers: Readonly<Record<string, string>>,
  ): Stream<A, B> {
    const stream = session.request({
      ...{ ':method': 'POST', ':path': `/${method.service}/${method.name}`, te: 'trailers' },
      ...{ 'content-type': 'application/grpc', ...headers },
    });
    this.#streams.push(stream);
    return new Stream(method, stream, this.#omitted);
  }

  #first<A, B>(stream: Stream<A, B>, request: Sparse<A>, isTested: boolean): Promise<B> {
    if (isTested) stream.test(request);
    else stream.send(request);
    stream.end();
    return stream.next();
  }
}

/** A gRPC call of any kind. */
export class Stream<Q, S> {
  readonly #method: Method<Q, S>;
  readonly #stream: ClientHttp2Stream;
  readonly #omitted: string | undefined;
  readonly #responses: AsyncGenerator<S, never>;
  #status = '';

  constructor(method: Method<Q, S>, stream: ClientHttp2Stream, omitted: string | undefined) {
    this.#method = method;
    this.#stream = stream;
    this.#omitted = omitted;
    this.#responses = this.#read();
    stream.on('error', () => undefined);
    for (const event of ['response', 'trailers']) {
      stream.on(event, (headers: Record<string, string>) => {
        this.#status = decodeURIComponent(headers['grpc-message'] ?? '');
      });
    }
  }

  /** Sends a request under test. */
  test(request: Sparse<Q>): void {
    this.#write(request, this.#omitted);
  }

  /** Sends a request with all the given fields. */
  send(request: Sparse<Q>): void {
    this.#write(request, undefined);
  }

  end(): void {
    this.#stream.end();
  }

  /** @throws StatusError if the call has ended */
  async next(): Promise<S> {
    return (await this.#responses.next()).value;
  }

  /** The responses before the first one that `isLast` accepts. */
  async before(isLast: (response: S) => boolean): Promise<S[]> {
    const seen: S[] = [];
    for (let next = await this.next(); !isLast(next); next = await this.next()) seen.push(next);
    return seen;
  }

  #write(request: Sparse<Q>, omitted: string | undefined): void {
    const type = this.#method.request as MessageType;
    this.#stream.write(envelope(encode(type, complete(type, request as Message, omitted))));
  }

  async *#read(): AsyncGenerator<S, never> {
    let bytes: Buffer = Buffer.alloc(0);
    for await (const chunk of this.#stream) {
      bytes = Buffer.concat([bytes, chunk]);
      while (bytes.length >= 5 && bytes.length >= 5 + bytes.readUInt32BE(1)) {
        const end = 5 + bytes.readUInt32BE(1);
        yield decode(this.#method.response, bytes, 5, end);
        bytes = bytes.subarray(end);
      }
    }
    throw new StatusError(this.#status);
  }
}

/** Returns what a call resolves to, or the text of its error status. */
export function outcomeOf<T>(call: Promise<T>): Promise<T | string> {
  return call.catch((error: unknown) => {
    if (error instanceof StatusError) return error.message;
    throw error;
  });
}

/** Fills in the defaults of a sparse message, and leaves one field out wherever it occurs. */
function complete(type: MessageType, given: Message, omitted: string | undefined): Message {
  const message = type.create() as Message;
  for (const { name, message: inner } of type.fields) {
    const value = given[name];
    if (value === undefined || `${shortName(type)}.${name}` === omitted) continue;
    if (inner === undefined) message[name] = value;
    else if (Array.isArray(value)) message[name] = value.map((at) => complete(inner, at, omitted));
    else message[name] = complete(inner, value as Message, omitted);
  }
  return message;
}

function shortName({ name }: MessageType): string {
  return name.slice(name.lastIndexOf('.') + 1);
}
