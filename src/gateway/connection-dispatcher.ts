/**
 * Accepts a gateway's connections and dispatches each by protocol.
 *
 * The first bytes identify the protocol: HTTP/2 starts with its preface, a native client with
 * HELLO, and anything else is HTTP/1.1. On HTTP/2, the content type distinguishes gRPC from the
 * JSON gateway. On a TLS port, the TLS acceptor (src/tls/acceptor.ts) completes the handshake
 * first.
 */

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { AccessRules, EtcdRelease } from '../../include/gateway.ts';
import type { Log } from '../../include/log.ts';
import { ErrorCode, KvorumError } from '../../include/rpc.ts';
import { ClientCertificates, TLS_HANDSHAKES_MAX, type TlsNodeSettings } from '../../include/tls.ts';
import type { Clock, Timer } from '../base/clock.ts';
import { KEEP_ALIVE_MS } from '../rpc/connections/dial.ts';
import { RejectionLog } from '../rpc/connections/rejection-log.ts';
import { addressOfSocket, remoteOf } from '../rpc/connections/remote-name.ts';
import { FlushQueue } from '../rpc/frames/flush-queue.ts';
import { type AcceptedConnection, TlsAcceptor } from '../tls/acceptor.ts';
import { CLIENT_FLAGS, openServerSide } from '../tls/server-side.ts';
import type { Budget } from './calls/budget.ts';
import type { Methods } from './calls/methods.ts';
import type { NodeClient } from './calls/node-client.ts';
import type { Outboxes } from './calls/outbox.ts';
import { type ConnectionIdentity, connectionIdentityOf } from './calls/principal.ts';
import type { StartGate } from './calls/start-gate.ts';
import type { ClientTraffic } from './connections/client-traffic.ts';
import { asksForSnapshot, holdHttp2 } from './connections/early-http2.ts';
import type { ListenAddress } from './connections/listen.ts';
import { isNativeClient, relayClient } from './connections/native-client.ts';
import { rejectConnection } from './connections/reject-connection.ts';
import { serveGrpc } from './grpc/grpc-server.ts';
import { Inflation } from './grpc/inflation.ts';
import { admit } from './http/access-rules.ts';
import type { Exchange } from './http/exchange.ts';
import { FastHttp1 } from './http/fast-http1.ts';
import { Http1Server } from './http/http1.ts';
import { Http2Exchange } from './http/http2-exchange.ts';
import { RequestTimeouts } from './http/request-timeouts.ts';
import { ResponseCache } from './http/response-cache.ts';
import { type HttpServerOptions, serveHttp } from './http-server.ts';
import { CloseQueue } from './http2/close-queue.ts';
import { Http2Connection } from './http2/connection.ts';
import { H2Error, PREFACE } from './http2/frames.ts';
import { KeepAlive } from './http2/keep-alive.ts';
import type { Http2Stream } from './http2/stream.ts';
import type { Pages } from './monitoring/pages.ts';

/** Time a new connection has to send the bytes that identify its protocol. */
const FIRST_BYTES_MS = 60_000;

/** Grace period for in-flight requests when the gateway stops. */
const STOP_MS = 2_000;

/** Protocols offered in TLS ALPN. gRPC requires the first. */
const APPLICATION_PROTOCOLS = ['h2', 'http/1.1'];

/** Settings and dependencies for serving connections. */
export type DispatcherOptions = {
  readonly clock: Clock;
  readonly log: Log;
  /** The node's TLS settings. Only the client-facing part applies here. */
  readonly tls?: TlsNodeSettings | undefined;
  readonly node: NodeClient;
  readonly methods: Methods;
  readonly pages: Pages;
  /** The etcd release that the gateway reports. */
  readonly release: EtcdRelease;
  readonly traffic: ClientTraffic;
  readonly outboxes: Outboxes;
  readonly access: AccessRules;
  /** Handler for paths under `/v2`. Omitted if the v2 API is disabled. */
  readonly v2?: HttpServerOptions['v2'];
  /** Whether native clients are relayed to the node. A metrics port must not serve them. */
  readonly servesNative?: boolean;
  /** Holds gRPC connections until the member has caught up. A metrics port has none. */
  readonly gate?: StartGate;
  /** The memory for partly received requests. */
  readonly budget: Budget;
  /** Number of threads that divide the limit on TLS handshakes. */
  readonly threadCount: number;
};

/** The path served by the HTTP/1.1 fast path, because it gets many requests and long polls. */
const FAST_PATH_TARGET = '/v2/keys';

/** Owns a gateway's client connections. */
export class ConnectionDispatcher {
  readonly #options: DispatcherOptions;
  readonly #http1: Http1Server;
  readonly #fastHttp1: FastHttp1 | undefined;
  readonly #timeouts: RequestTimeouts;
  readonly #flushQueue: FlushQueue;
  readonly #closeQueue: CloseQueue;
  readonly #budget: Budget;
  readonly #rejections: RejectionLog;
  readonly #connections: Set<Http2Connection> = new Set();
  /** The node's side of each native client's connection. */
  readonly #relayed: Set<Duplex> = new Set();
  /** Connections to a port that serves both TLS and plaintext. */
  readonly #mayBePlain: WeakSet<Socket> = new WeakSet();
  readonly #inflation: Inflation;
  readonly #keepAlive: KeepAlive;
  readonly #tlsAcceptor: TlsAcceptor | undefined;

  /** @throws KvorumError BadCredentials */
  constructor(options: DispatcherOptions) {
    this.#options = options;
    const { limits } = options.node;
    this.#budget = options.budget;
    this.#inflation = new Inflation(this.#budget, options.clock);
    this.#keepAlive = new KeepAlive(options.clock, limits);
    this.#rejections = new RejectionLog(options.clock, options.log);
    this.#timeouts = new RequestTimeouts(options.clock);
    const onExchange = (exchange: Exchange): void => this.#onExchange(exchange);
    this.#http1 = new Http1Server(options.outboxes, this.#timeouts, onExchange, options.access);
    this.#fastHttp1 = options.v2 === undefined ? undefined : this.#createFastHttp1();
    this.#flushQueue = new FlushQueue(options.clock);
    this.#closeQueue = new CloseQueue(options.clock);
    this.#tlsAcceptor = this.#createTlsAcceptor();
  }

  /** Accepts a connection that arrived at a listen address. */
  readonly accept = (socket: Socket, address: ListenAddress): void => {
    const { isSecure, acceptsPlain, isForMetrics } = address;
    socket.setKeepAlive(true, KEEP_ALIVE_MS);
    const rejection = this.#options.traffic.add(socket, isForMetrics, isSecure);
    if (rejection !== undefined) {
      // The protocol is not known yet, so the gateway cannot send an error.
      this.#rejections.add(rejection, remoteOf(socket));
      socket.on('error', () => undefined);
      // Only TCP has a reset. For a Unix socket, Node.js would throw.
      if (socket.remoteAddress === undefined) socket.destroy();
      else socket.resetAndDestroy();
      return;
    }
    if (acceptsPlain) this.#mayBePlain.add(socket);
    if (isSecure && this.#tlsAcceptor !== undefined) this.#tlsAcceptor.accept(socket);
    else this.#detectProtocol(socket);
  };

  /** Has HTTP and gRPC clients reconnect. Requests in flight continue. */
  drain(): void {
    for (const connection of this.#connections) connection.shutdown();
    this.#http1.closeIdle();
    this.#fastHttp1?.closeIdle();
  }

  /** Gives in-flight requests up to STOP_MS to finish, then closes all connections. */
  async close(): Promise<void> {
    this.#tlsAcceptor?.close();
    this.#keepAlive.close();
    this.#timeouts.stop();
    this.drain();
    for (const stream of this.#relayed) stream.destroy();
    const { clock, traffic } = this.#options;
    const closed = [...traffic.sockets].map(
      (socket) => new Promise<void>((resolve) => socket.once('close', () => resolve())),
    );
    let timer: Timer | undefined;
    const isLate = new Promise<void>((resolve) => {
      timer = clock.after(STOP_MS, resolve);
    });
    await Promise.race([Promise.all(closed), isLate]);
    timer?.cancel();
    for (const socket of traffic.sockets) socket.destroy();
  }

  #createFastHttp1(): FastHttp1 {
    const { stateVersion } = this.#options.node;
    return new FastHttp1({
      clock: this.#options.clock,
      outboxes: this.#options.outboxes,
      timeouts: this.#timeouts,
      target: FAST_PATH_TARGET,
      cache: stateVersion && new ResponseCache(stateVersion),
      onExchange: (exchange) => this.#onExchange(exchange),
      handOver: (socket, head) => this.#http1.accept(socket, head),
    });
  }

  #createTlsAcceptor(): TlsAcceptor | undefined {
    const { tls, clock, log, threadCount } = this.#options;
    if (tls?.client === undefined) return undefined;
    return new TlsAcceptor({
      client: openServerSide(tls.client, { ...CLIENT_FLAGS, ...tls.client.origins }, clock, log),
      peer: undefined,
      applicationProtocols: APPLICATION_PROTOCOLS,
      handshakesMax: Math.ceil(TLS_HANDSHAKES_MAX / threadCount),
      clock,
      log,
      onAccepted: (accepted) => this.#onTlsAccepted(accepted),
      onFailed: (reason, stream) => {
        const error = new KvorumError(ErrorCode.CertificateRefused, reason);
        this.#rejections.add(error, remoteOf(stream));
      },
    });
  }

  #onTlsAccepted({ stream, isSecure, rejection, certificate }: AcceptedConnection): void {
    const isPlainAllowed =
      this.#options.tls?.isPlainAllowed === true || this.#mayBePlain.has(stream);
    const isMissingTls = !isSecure && !isPlainAllowed;
    const error = isMissingTls ? new KvorumError(ErrorCode.TlsExpected) : rejection;
    if (error === undefined) {
      this.#detectProtocol(stream, certificate?.commonName);
      return;
    }
    this.#rejections.add(error, remoteOf(stream));
    rejectConnection(stream, error, this.#options.clock);
  }

  /** Waits for a connection's first bytes. @param user the client certificate's common name */
  #detectProtocol(socket: Socket, user?: string): void {
    socket.on('error', () => undefined); // 'close' follows
    const timer = this.#options.clock.after(FIRST_BYTES_MS, () => socket.destroy());
    socket.once('close', () => timer.cancel());
    let head: Buffer = Buffer.alloc(0);
    const onData = (chunk: Buffer): void => {
      head = head.length === 0 ? chunk : Buffer.concat([head, chunk]);
      const count = Math.min(head.length, PREFACE.length);
      const isHttp2 = head.subarray(0, count).equals(PREFACE.subarray(0, count));
      if (isHttp2 && count < PREFACE.length) return;
      const isNative = this.#options.servesNative === true && isNativeClient(head);
      if (isNative === undefined) return;
      socket.off('data', onData);
      timer.cancel();
      if (!isNative) this.#options.node.notices?.add(socket, isHttp2 ? 'http/2' : 'http/1.1');
      if (isHttp2) this.#acceptHttp2(socket, head, this.#identityOf(socket, user));
      else if (isNative) this.#serveNative(socket, head, user);
      else if (this.#fastHttp1?.wants(head) === true) this.#fastHttp1.accept(socket, head);
      else this.#http1.accept(socket, head);
    };
    socket.on('data', onData);
  }

  /** As in etcd, an optional client certificate does not authenticate a gRPC client. */
  #identityOf(socket: Socket, user: string | undefined): ConnectionIdentity {
    const isRequired =
      this.#options.tls?.client?.clientCertificates === ClientCertificates.Demanded;
    const origin = socket.remoteAddress && addressOfSocket(socket);
    return connectionIdentityOf(origin, isRequired ? user : undefined);
  }

  #serveNative(socket: Socket, head: Buffer, user = ''): void {
    const stream = this.#options.node.open({ remote: remoteOf(socket), user });
    this.#relayed.add(stream);
    stream.once('close', () => this.#relayed.delete(stream));
    relayClient(socket, head, stream);
  }

  #acceptHttp2(socket: Socket, head: Buffer, identity: ConnectionIdentity): void {
    const { gate, node } = this.#options;
    if (gate === undefined || gate.isOpen) return this.#serveHttp2(socket, head, identity);
    holdHttp2(gate, node, socket, head, (bytes, wasWaiting) =>
      this.#serveHttp2(socket, bytes, identity, wasWaiting ? gate : undefined),
    );
  }

  /** @param gate until it opens, the connection serves only snapshots */
  #serveHttp2(socket: Socket, head: Buffer, identity: ConnectionIdentity, gate?: StartGate): void {
    const connection: Http2Connection = new Http2Connection(socket, head, {
      limits: this.#options.node.limits,
      clock: this.#options.clock,
      flushQueue: this.#flushQueue,
      closeQueue: this.#closeQueue,
      outboxes: this.#options.outboxes,
      onStream: (stream) => {
        if (gate?.isOpen !== false || asksForSnapshot(stream))
          return this.#onStream(stream, identity);
        connection.shutdown();
        stream.reset(H2Error.RefusedStream);
      },
      onClosed: (connection) => {
        this.#connections.delete(connection);
        this.#keepAlive.delete(connection);
      },
    });
    this.#connections.add(connection);
    this.#keepAlive.add(connection, socket);
  }

  #onStream(stream: Http2Stream, identity: ConnectionIdentity): void {
    const { clock, methods } = this.#options;
    const grpc = { methods, budget: this.#budget, inflation: this.#inflation, clock };
    if (serveGrpc(grpc, stream, identity)) return;
    const exchange = new Http2Exchange(stream, identity.origin);
    stream.listener = exchange;
    this.#onExchange(exchange);
  }

  #onExchange(exchange: Exchange): void {
    const { clock, methods, pages, release, v2, access } = this.#options;
    if (!admit(access, exchange, pages.get(exchange.path)?.isProbe === true)) return;
    const { hasJson } = access;
    serveHttp({ methods, pages, budget: this.#budget, clock, hasJson, release, v2 }, exchange);
  }
}
