/**
 * A gRPC connection to one member of an etcd cluster at a time. A transient failure rejects with
 * UnavailableError, and the caller decides whether to retry. A member that has failed is replaced.
 *
 * The channel waits for members that are down. It gives up if something else has answered at each
 * of its addresses from the start, such as an HTTP port or a learner.
 */

import { type ClientHttp2Session, connect, type IncomingHttpHeaders } from 'node:http2';
import { unescape as decodePercent } from 'node:querystring';
import { GrpcCode } from '../../include/gateway.ts';
import type { TlsFiles } from '../../include/server.ts';
import type { TlsClientSettings } from '../../include/tls.ts';
import { onAbort } from '../base/abort.ts';
import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { tlsOptionsOf, unavailableError } from '../base/http-client.ts';
import { decode } from '../etcd/protobuf/decode.ts';
import { encode } from '../etcd/protobuf/encode.ts';
import type { Method } from '../etcd/protobuf/schema.ts';
import { AuthService } from '../etcd/schema/auth.ts';
import { MaintenanceService } from '../etcd/schema/maintenance.ts';
import { RpcError } from '../gateway/calls/call.ts';
import { HEAD_BYTES, MessageReader } from '../gateway/grpc/message-reader.ts';
import { MigrationError, ResponseTooLarge } from './errors.ts';

/** Milliseconds without a response after which a call fails. etcd itself gives up after 7 s. */
const SILENCE_MS_MAX = 15_000;

/** A busy kvorum member may measure its snapshot for minutes before it sends the first bytes. */
const SNAPSHOT_START_MS_MAX = 300_000;

/** Milliseconds for a member to begin HTTP/2, so that a hung one leaves time for the others. */
const CONNECT_MS_MAX = 5_000;

/** Milliseconds for which unusable addresses are tried: a proxy's member may still be starting. */
const UNUSABLE_MS_MAX = 15_000;

/** The default limit on a response. */
const MESSAGE_BYTES_MAX = 64 * 1024 * 1024;

/** The HTTP/2 window. With the default of 64 kB, a watch would fall behind on a slow round trip. */
const WINDOW_BYTES = 4 * 1024 * 1024;

const TRANSIENT_CODES: readonly number[] = [
  GrpcCode.Unavailable,
  GrpcCode.DeadlineExceeded,
  GrpcCode.Canceled,
];

/** Failures of a member that etcd reports with other codes. */
const TRANSIENT_TEXT = /server stopped|raft: stopped|context (canceled|deadline)/;

/** Failures after which the member is worth keeping: replacing its watch can cost a snapshot. */
const BUSY_TEXT = /too many requests|per second on each member|leader changed|proposal dropped/;
const TOKEN_TEXT = /invalid auth token|auth store is old/;
const LEARNER_TEXT = /not supported for learner/;

/** The failures of an address at which nothing runs at the moment. */
const DOWN_TEXT = /ECONNREFUSED|E(HOST|NET)UNREACH|ETIMEDOUT|EAI_AGAIN|timed out/;

const ADDRESS_REMEDY =
  "give a voting member's gRPC port, from its --listen-client-urls, with the scheme and the " +
  '--etcd-cacert, --etcd-cert and --etcd-key that it needs';

/** How to reach an etcd cluster. */
export type EtcdOptions = {
  /** In the form `http://host:port`. */
  readonly origins: readonly string[];
  readonly files?: TlsFiles;
  readonly login?: { readonly user: string; readonly password: string };
  /** Sent if there is no login. */
  readonly token?: string;
};

/** Converts the settings of TLS flags. */
export function tlsFilesOf(tls: TlsClientSettings = {}): TlsFiles {
  const { trustedCaFile: caFile, certFile, keyFile, skipVerify = false } = tls;
  return { caFile, certFile, keyFile, skipVerify };
}

/** Keeps a call open, and lets it be silent, until `signal` aborts. */
export type OpenCall = {
  readonly signal: AbortSignal;
  readonly responseBytesMax?: number | undefined;
};

/** etcd has rejected a call, and would do so again. */
export class EtcdRejection extends MigrationError {
  readonly status: number;

  constructor(status: number, message: string) {
    super(message);
    this.status = status;
  }
}

/** Returns a rejection handler that turns one gRPC status into undefined. */
export function ignoreStatus(status: GrpcCode): (error: unknown) => undefined {
  return (error) => {
    if (error instanceof EtcdRejection && error.status === status) return undefined;
    throw error;
  };
}

/** Fails over between the members of one cluster. Close it when done. */
export class EtcdChannel {
  readonly options: EtcdOptions;
  #member: EtcdMember | undefined;
  #dialCount = 0;
  readonly #clock: Clock;
  readonly #createdMs: number;
  #hasWorked = false;
  /** The last failure of each address that was not merely down. */
  readonly #unusable: Map<string, string> = new Map();

  constructor(options: EtcdOptions, clock: Clock) {
    this.#clock = clock;
    this.#createdMs = clock.nowMs();
    this.options = options;
  }

  /** Returns the connection to the current member, or to the next one after a failure. */
  member(): EtcdMember {
    if (this.#member?.isOpen) return this.#member;
    if (this.#member !== undefined) this.#retire(this.#member);
    const { origins } = this.options;
    this.#member = new EtcdMember(origins[this.#dialCount % origins.length]!, this.options);
    this.#dialCount += 1;
    return this.#member;
  }

  close(): void {
    this.#member?.close();
  }

  #retire(member: EtcdMember): void {
    member.close();
    this.#hasWorked ||= member.hasWorked;
    if (member.whyUnusable === undefined) this.#unusable.delete(member.origin);
    else this.#unusable.set(member.origin, member.whyUnusable);
    if (this.#hasWorked || this.#clock.nowMs() - this.#createdMs < UNUSABLE_MS_MAX) return;
    if (!this.options.origins.every((origin) => this.#unusable.has(origin))) return;
    const failures = [...this.#unusable].map(([origin, why]) => `${origin} (${why})`).join(', ');
    throw new MigrationError(`cannot use etcd at ${failures}: ${ADDRESS_REMEDY}`);
  }
}

/** One connection. It closes when its member fails. */
export class EtcdMember {
  readonly origin: string;
  /** Whether a voting member has responded over gRPC. */
  hasWorked = false;
  /** Why the connection has failed, if it has never worked although its address is not down. */
  whyUnusable: string | undefined;
  readonly #login: EtcdOptions['login'];
  readonly #session: ClientHttp2Session;
  #token: Promise<string | undefined> | undefined;

  constructor(origin: string, { files, login, token }: EtcdOptions) {
    this.origin = origin;
    this.#login = login;
    if (login === undefined) this.#token = Promise.resolve(token);
    const settings = { initialWindowSize: WINDOW_BYTES };
    const tls = origin.startsWith('https:') ? tlsOptionsOf(files) : {};
    const session = connect(origin, { ...tls, settings });
    session.on('error', () => {}); // each of its streams fails too
    session.once('connect', () => session.destroyed || session.setLocalWindowSize(WINDOW_BYTES));
    const giveUp = (): void => session.destroy(new Error('the connection timed out'));
    const timer = setTimeout(giveUp, CONNECT_MS_MAX).unref();
    session.once('remoteSettings', () => clearTimeout(timer));
    this.#session = session;
  }

  get isOpen(): boolean {
    return !this.#session.closed && !this.#session.destroyed;
  }

  /** Calls a method that has one response. */
  async call<Q, S>(method: Method<Q, S>, request: Partial<Q> = {}): Promise<S> {
    let last: S | undefined;
    for await (const response of this.stream(method, request)) last = response;
    if (last === undefined) throw this.fail(`${method.name} returned no response`);
    return last;
  }

  /** Yields the responses of a call. @throws ResponseTooLarge */
  async *stream<Q, S>(
    method: Method<Q, S>,
    request: Partial<Q>,
    { signal, responseBytesMax = MESSAGE_BYTES_MAX }: Partial<OpenCall> = {},
  ): AsyncGenerator<S> {
    const token = method === (AuthService.Authenticate as Method) ? undefined : await this.#logIn();
    signal?.throwIfAborted();
    if (!this.isOpen) throw this.fail('the connection is closed');
    const stream = this.#session.request({
      ':method': 'POST',
      ':path': `/${method.service}/${method.name}`,
      'content-type': 'application/grpc',
      te: 'trailers',
      hasleader: 'true',
      token,
    });
    const headers: IncomingHttpHeaders = {};
    for (const event of ['response', 'trailers'])
      stream.on(event, (received: IncomingHttpHeaders) => Object.assign(headers, received));
    const whole = { ...method.request.create(), ...request };
    const body = encode(method.request, whole, HEAD_BYTES);
    body[0] = 0;
    body.writeUInt32BE(body.length - HEAD_BYTES, 1);
    if (signal) stream.write(body);
    else stream.end(body);
    const giveUp = (): unknown => stream.destroy(new Error(`${method.name} timed out`));
    const isSnapshot = method === (MaintenanceService.Snapshot as Method);
    const startMsMax = isSnapshot ? SNAPSHOT_START_MS_MAX : SILENCE_MS_MAX;
    let timer = signal ? undefined : setTimeout(giveUp, startMsMax);
    const stop = signal && onAbort(signal, () => stream.destroy());
    try {
      for await (const response of responsesOf(method, stream, responseBytesMax)) {
        this.hasWorked = true;
        clearTimeout(timer);
        timer &&= setTimeout(giveUp, SILENCE_MS_MAX);
        yield response;
      }
    } catch (error) {
      signal?.throwIfAborted();
      if (error instanceof RpcError && this.hasWorked)
        throw new ResponseTooLarge(`etcd at ${this.origin}: ${error.message}`);
      throw this.fail((error as Error).cause ?? error);
    } finally {
      clearTimeout(timer);
      stop?.();
    }
    signal?.throwIfAborted();
    this.#checkStatus(method.name, headers);
  }

  /** Closes the connection, and returns the error for a transient failure. */
  fail(cause: unknown): Error {
    this.close();
    const why = cause instanceof AggregateError ? cause.errors.join() : messageOf(cause).trim();
    const error = this.#unavailable(why);
    if (this.hasWorked || DOWN_TEXT.test(why)) return error;
    this.whyUnusable ??= why;
    error.message += `: if this persists, ${ADDRESS_REMEDY}`;
    return error;
  }

  #unavailable(cause: unknown): Error {
    return unavailableError({ url: this.origin, serverName: 'etcd' }, cause);
  }

  /** Returns the error for a status other than OK. */
  errorOf(call: string, status: number, text: string): Error {
    if (LEARNER_TEXT.test(text)) return this.fail(text);
    this.hasWorked = true;
    if (TOKEN_TEXT.test(text) || BUSY_TEXT.test(text)) {
      if (TOKEN_TEXT.test(text) || call === AuthService.Authenticate.name) this.#token = undefined;
      return this.#unavailable(text);
    }
    if (TRANSIENT_CODES.includes(status) || TRANSIENT_TEXT.test(text)) return this.fail(text);
    const isDenied = /permission denied|user name is empty/.test(text);
    const remedy = isDenied ? ': give --etcd-user or --etcd-cert of a user with the root role' : '';
    return new EtcdRejection(status, `etcd at ${this.origin} rejected ${call}: ${text}${remedy}`);
  }

  close(): void {
    this.#session.destroy();
  }

  #checkStatus(call: string, headers: IncomingHttpHeaders): void {
    const { 'grpc-status': status, 'grpc-message': text = '' } = headers;
    if (status === undefined) throw this.fail(`${call} ended without a gRPC status`);
    if (status !== '0') throw this.errorOf(call, Number(status), decodePercent(String(text)));
  }

  /** Like etcdctl, it goes on without a token if authentication is disabled. */
  async #logIn(): Promise<string | undefined> {
    if (this.#login === undefined) return this.#token;
    const { user: name, password } = this.#login;
    this.#token ??= this.call(AuthService.Authenticate, { name, password }).then(
      ({ token }) => token,
      ignoreStatus(GrpcCode.FailedPrecondition),
    );
    return this.#token;
  }
}

async function* responsesOf<Q, S>(
  method: Method<Q, S>,
  chunks: AsyncIterable<Buffer>,
  bytesMax: number,
): AsyncGenerator<S> {
  const limits = { heldBytesMax: 2 * bytesMax, messageBytesMax: bytesMax };
  const reader = new MessageReader({ heldBytes: 0, ...limits }, undefined);
  for await (const chunk of chunks) {
    const responses: S[] = [];
    reader.push(chunk, (bytes, at, end) => responses.push(decode(method.response, bytes, at, end)));
    yield* responses;
  }
}
