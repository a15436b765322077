/**
 * The TLS acceptor of a port. It identifies each connection before the server sends any
 * application data. A TLS handshake starts with byte 22, which no other protocol on kvorum's ports
 * does.
 *
 *   accepted --first byte--> plaintext --------------------------> Guest
 *                        '-> TLS: handshake, certificate, names -> Guest, maybe with a rejection
 *
 * The SNI server name selects the settings: PEER_SERVER_NAME gets the peer side, and any other name
 * the client side. The port reports a rejection in its own protocol. If a certificate is revoked
 * later, its connections are closed when the new CRL is loaded.
 */

import type { X509Certificate } from 'node:crypto';
import type { Socket } from 'node:net';
import type { SecureContext, Server, TLSSocket } from 'node:tls';
import type { Log } from '../../include/log.ts';
import type { KvorumError } from '../../include/rpc.ts';
import {
  type CertificateNames,
  ClientCertificates,
  PEER_SERVER_NAME,
  TLS_HANDSHAKE_TIMEOUT_MS,
} from '../../include/tls.ts';
import { assert } from '../base/assert.ts';
import type { Clock } from '../base/clock.ts';
import { describeTlsError, tlsCode } from './error-messages.ts';
import { HandshakePacer } from './handshake-pacer.ts';
import { Handshakes } from './handshakes.ts';
import { isValidFor, namesOf } from './names.ts';
import { nodeTls } from './node-tls.ts';
import { checkClientCertificate, isRevokedAt, type ServerSide } from './server-side.ts';
import { sliceWrites } from './sliced-writes.ts';

/** The TLS record type of a handshake, which is the first byte of a TLS connection. */
const HANDSHAKE_RECORD = 0x16;

/** An accepted connection whose protocol and identity are known. */
export type AcceptedConnection = {
  /**
   * The plaintext stream. Add a `data` listener before `onAccepted` returns, when it starts to
   * flow.
   */
  readonly stream: Socket;
  readonly isSecure: boolean;
  /** True if it connected as a peer and was verified as one. */
  readonly isPeer: boolean;
  /** The certificate presented, if one was requested. */
  readonly certificate: CertificateNames | undefined;
  /** Returns true if that certificate is valid for a host. */
  readonly isValidFor: (host: string) => boolean;
  /** If set, the port must send this error and close the connection. */
  readonly rejection: KvorumError | undefined;
};

/** Options of a TLS acceptor. */
export type TlsAcceptorOptions = {
  /** If one side is missing, its connections use the other. At least one is required. */
  readonly client: ServerSide | undefined;
  readonly peer: ServerSide | undefined;
  /** ALPN protocols in order of preference. Omit it to accept any. */
  readonly applicationProtocols?: readonly string[];
  /** Maximum concurrent handshakes. Defaults to TLS_HANDSHAKES_MAX. */
  readonly handshakesMax?: number;
  readonly clock: Clock;
  readonly log: Log;
  readonly onAccepted: (accepted: AcceptedConnection) => void;
  /** Called when a handshake fails, in which case no error can be sent to the other side. */
  readonly onFailed: (reason: string, stream: Socket) => void;
};

/** The TLS acceptor of one port. */
export class TlsAcceptor {
  readonly handshakes: Handshakes;
  readonly #pacer: HandshakePacer;
  readonly #options: TlsAcceptorOptions;
  readonly #sides: readonly ServerSide[];
  /** Connections to check against each new CRL. */
  readonly #watched: Map<Socket, X509Certificate> = new Map();
  readonly #cleanups: (() => void)[] = [];
  /** Does not listen itself. It receives the connections that the port accepted. */
  readonly #tls: Server;
  /** Raw sockets by address pair, because Node does not report a TLS socket's raw socket. */
  readonly #sockets: Map<string, Socket> = new Map();

  constructor(options: TlsAcceptorOptions) {
    this.#options = options;
    this.handshakes = new Handshakes(options.clock, options.handshakesMax);
    this.#pacer = new HandshakePacer(options.clock, (socket) => this.#startTls(socket));
    const { client, peer, applicationProtocols } = options;
    this.#sides = [client, peer].filter((side) => side !== undefined);
    const { credentials } = this.#defaultSide;
    this.#tls = nodeTls().createServer({
      ...credentials.current.options,
      requestCert: wantsCertificate(client) || wantsCertificate(peer),
      rejectUnauthorized: false, // so that the port can send the reason
      handshakeTimeout: TLS_HANDSHAKE_TIMEOUT_MS,
      SNICallback: (name, callback) => callback(null, this.#contextFor(name)),
      ...(applicationProtocols && { ALPNProtocols: [...applicationProtocols] }),
    });
    this.#tls.on('secureConnection', (stream) => this.#onSecureConnection(stream));
    this.#tls.on('tlsClientError', (cause, stream) => {
      // A client that disconnects is not an error.
      if (tlsCode(cause) === 'ECONNRESET') return;
      this.#pacer.countFinished();
      options.onFailed(describeTlsError(cause), stream);
    });
    for (const side of this.#sides) {
      const renew = (): void => this.#renew(side);
      side.credentials.onChange.add(renew);
      this.#cleanups.push(() => {
        side.credentials.onChange.delete(renew);
        side.credentials.close();
      });
    }
  }

  /** The default side, for connections that do not select one by SNI. */
  get #defaultSide(): ServerSide {
    const { client, peer } = this.#options;
    const first = client ?? peer;
    assert(first !== undefined, 'a TLS acceptor has a client or peer configuration');
    return first;
  }

  /** Accepts a connection and waits for its first bytes. */
  accept(socket: Socket): void {
    this.handshakes.begin(socket);
    socket.on('error', () => undefined); // 'close' follows
    socket.once('data', (head: Buffer) => {
      socket.pause();
      socket.unshift(head);
      if (head[0] === HANDSHAKE_RECORD) return this.#pacer.add(socket);
      this.handshakes.end(socket);
      this.#options.onAccepted({ ...PLAIN, stream: socket });
      socket.resume();
    });
  }

  /** Closes connections that are still in their handshake, and releases the credentials. */
  close(): void {
    this.handshakes.close();
    for (const close of this.#cleanups.splice(0)) close();
  }

  #startTls(socket: Socket): void {
    const ends = addressPairOf(socket);
    if (ends === undefined) {
      this.#endHandshake(socket); // Unix socket: rely on Node's handshake timeout
    } else {
      this.#sockets.set(ends, socket);
      socket.once('close', () => this.#sockets.delete(ends));
    }
    this.#tls.emit('connection', socket);
  }

  #endHandshake(socket: Socket): void {
    this.handshakes.end(socket);
    this.#pacer.remove(socket);
  }

  #contextFor(name: string): SecureContext | undefined {
    const side = this.#sideFor(name);
    return side === this.#defaultSide ? undefined : side.credentials.current.context;
  }

  #sideFor(name: string | false | null): ServerSide {
    const { peer } = this.#options;
    return name === PEER_SERVER_NAME && peer !== undefined ? peer : this.#defaultSide;
  }

  #onSecureConnection(stream: TLSSocket): void {
    const socket = this.#sockets.get(addressPairOf(stream) ?? '');
    if (socket !== undefined) this.#endHandshake(socket);
    this.#pacer.countFinished();
    stream.on('error', () => undefined); // 'close' follows
    sliceWrites(stream);
    const side = this.#sideFor(stream.servername);
    const presented = wantsCertificate(side) ? stream.getPeerX509Certificate() : undefined;
    const rejection = checkClientCertificate(side, this.#sides, stream, presented);
    const mayBeRevoked = this.#sides.some(({ hasRevocations }) => hasRevocations);
    if (rejection === undefined && presented !== undefined && mayBeRevoked) {
      this.#watched.set(stream, presented);
      stream.once('close', () => this.#watched.delete(stream));
    }
    this.#options.onAccepted({
      stream,
      isSecure: true,
      isPeer: side === this.#options.peer && rejection === undefined,
      certificate: presented && namesOf(presented),
      isValidFor: (host) => presented !== undefined && isValidFor(presented, host),
      rejection,
    });
  }

  #renew(side: ServerSide): void {
    if (side === this.#defaultSide) this.#tls.setSecureContext(side.credentials.current.options);
    this.#closeRevoked();
  }

  #closeRevoked(): void {
    for (const [socket, certificate] of [...this.#watched]) {
      if (!isRevokedAt(this.#sides, certificate)) continue;
      const { commonName, serialNumber } = namesOf(certificate);
      this.#options.log.warn('connection cut, its certificate is revoked', {
        commonName,
        serialNumber,
      });
      socket.destroy();
    }
  }
}

const PLAIN = {
  isSecure: false,
  isPeer: false,
  certificate: undefined,
  isValidFor: () => false,
  rejection: undefined,
} as const;

function wantsCertificate(side: ServerSide | undefined): boolean {
  return side !== undefined && side.clientCertificates !== ClientCertificates.Ignored;
}

/** Returns a key made of a connection's two addresses, or undefined for a Unix socket. */
function addressPairOf({ localAddress, remoteAddress, remotePort }: Socket): string | undefined {
  return remotePort === undefined ? undefined : `${localAddress} ${remoteAddress} ${remotePort}`;
}
