/**
 * The listening socket of a node. With TLS, connections go through the TLS acceptor
 * (src/tls/acceptor.ts), which authenticates them. Without TLS, they are passed on directly.
 */

import { createServer, type Server } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Log } from '../../../include/log.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { TLS_HANDSHAKES_MAX } from '../../../include/tls.ts';
import type { Clock } from '../../base/clock.ts';
import { type AcceptedConnection, TlsAcceptor } from '../../tls/acceptor.ts';
import type { PortTls } from '../../tls/member-tls.ts';
import { checkDescriptor } from './descriptors.ts';
import { KEEP_ALIVE_MS } from './dial.ts';
import { bindRemedy, describeNetworkError, logAcceptErrors } from './network-error.ts';
import { remoteName, remoteOf } from './remote-name.ts';
import { listenOptions } from './unix-path.ts';

/**
 * How many connections refused for exceeding the limit may linger. Beyond that, new connections are
 * dropped as soon as they are accepted.
 */
const REJECTED_LINGERING_MAX = 1_000;

/** The options and callbacks of a Port. */
export type PortOptions = {
  /** The maximum number of connections that the port's owner keeps open. */
  readonly openMax: number;
  readonly tls?: PortTls | undefined;
  readonly clock: Clock;
  readonly log: Log;
  /** Called for each accepted connection, with the TLS acceptor's result if the port has TLS. */
  readonly onConnection: (
    stream: Duplex,
    remote: string,
    accepted: AcceptedConnection | undefined,
  ) => void;
  /** A connection was rejected by the TLS acceptor, or for lack of file descriptors. */
  readonly onFailed: (error: KvorumError, remote: string) => void;
};

/** A node's listening socket, with optional TLS. */
export class Port {
  readonly #options: PortOptions;
  readonly #net: Server;
  readonly #acceptor: TlsAcceptor | undefined;

  constructor(options: PortOptions) {
    this.#options = options;
    const keepAlive = { keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
    this.#net = createServer({ noDelay: true, ...keepAlive });
    this.#net.maxConnections = options.openMax + REJECTED_LINGERING_MAX + TLS_HANDSHAKES_MAX;
    this.#acceptor = this.#createAcceptor();
    this.#net.on('connection', (socket) => {
      const rejection = checkDescriptor(socket, 'peer');
      if (rejection !== undefined) {
        options.onFailed(rejection, remoteOf(socket));
        socket.destroy();
      } else if (this.#acceptor !== undefined) this.#acceptor.accept(socket);
      else options.onConnection(socket, remoteOf(socket), undefined);
    });
  }

  /**
   * Starts listening. Returns the bound port, which the system chooses if `port` is 0.
   *
   * @throws KvorumError BadEndpoint (as rejection)
   */
  async open(address: string, port: number, isDualStack = false): Promise<number> {
    await new Promise<void>((resolve, reject) => {
      this.#net.once('error', (cause) => reject(listenError(address, port, cause)));
      this.#net.listen(listenOptions(address, port, isDualStack), resolve);
    });
    this.#net.removeAllListeners('error');
    logAcceptErrors(this.#net, this.#options.log);
    const bound = this.#net.address();
    return bound !== null && typeof bound === 'object' ? bound.port : port;
  }

  /** The IP address listened on, unless it is a wildcard. */
  get ip(): string | undefined {
    const bound = this.#net.address();
    if (bound === null || typeof bound !== 'object') return undefined;
    return ['0.0.0.0', '::'].includes(bound.address) ? undefined : bound.address;
  }

  /** Stops listening. Resolves when all accepted connections have closed. */
  close(): Promise<void> {
    this.#acceptor?.close();
    return new Promise((resolve) => this.#net.close(() => resolve()));
  }

  #createAcceptor(): TlsAcceptor | undefined {
    const { tls, clock, log, onConnection, onFailed } = this.#options;
    if (tls === undefined) return undefined;
    return new TlsAcceptor({
      client: tls.client,
      peer: tls.peer,
      clock,
      log,
      onAccepted: (accepted) => onConnection(accepted.stream, remoteOf(accepted.stream), accepted),
      onFailed: (reason, stream) => {
        onFailed(new KvorumError(ErrorCode.CertificateRefused, reason), remoteOf(stream));
      },
    });
  }
}

function listenError(address: string, port: number, cause: Error): KvorumError {
  const detail = describeNetworkError(cause, 'unknown');
  const text = `cannot listen on ${remoteName(address, port)}: ${detail}${bindRemedy(cause)}`;
  return new KvorumError(ErrorCode.BadEndpoint, text, { cause });
}
