/** An echo server with a TLS acceptor, and a dialer for it. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Log, LogFields } from '../../../include/log.ts';
import type {
  TlsClientSettings,
  TlsPeerSettings,
  TlsServerSettings,
} from '../../../include/tls.ts';
import { type Clock, createSystemClock } from '../../../src/base/clock.ts';
import { type AcceptedConnection, TlsAcceptor } from '../../../src/tls/acceptor.ts';
import { LIBRARY_SETTINGS, TlsDialer, type TlsDialerOptions } from '../../../src/tls/dialer.ts';
import { tlsCode } from '../../../src/tls/error-messages.ts';
import { CLIENT_FLAGS, openServerSide, PEER_FLAGS } from '../../../src/tls/server-side.ts';
import { ManualClock } from '../rpc/manual-clock.ts';

/** Records log lines. */
export class KeptLog implements Log {
  readonly lines: { readonly event: string; readonly fields: LogFields }[] = [];
  readonly debug = (event: string, fields: LogFields = {}): void => this.#keep(event, fields);
  readonly info = this.debug;
  readonly warn = this.debug;
  readonly error = this.debug;

  #keep(event: string, fields: LogFields): void {
    this.lines.push({ event, fields });
  }
}

/** Options of an echo server. */
export type PortOptions = {
  readonly client?: TlsServerSettings;
  readonly peer?: TlsPeerSettings;
  readonly clock?: Clock;
};

/** A server that echoes its input, or sends the reason why it rejected the connection. */
export class EchoPort {
  readonly guests: AcceptedConnection[] = [];
  readonly failures: string[] = [];
  /** The TCP side of every connection. */
  readonly sockets: Socket[] = [];
  readonly log: KeptLog = new KeptLog();
  readonly acceptor: TlsAcceptor;
  readonly #server: Server;

  constructor({ client, peer, clock = createSystemClock() }: PortOptions) {
    const { log } = this;
    this.acceptor = new TlsAcceptor({
      client: client && openServerSide(client, CLIENT_FLAGS, clock, log),
      peer: peer && openServerSide(peer, PEER_FLAGS, clock, log),
      ...{ clock, log },
      onAccepted: (guest) => this.#onGuest(guest),
      onFailed: (reason) => this.failures.push(reason),
    });
    this.#server = createServer((socket) => {
      this.sockets.push(socket);
      this.acceptor.accept(socket);
    });
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port;
  }

  async open(): Promise<this> {
    await once(this.#server.listen(0, '127.0.0.1'), 'listening');
    return this;
  }

  async close(): Promise<void> {
    this.acceptor.close();
    for (const { stream } of this.guests) stream.destroy();
    this.#server.close();
    await once(this.#server, 'close');
  }

  #onGuest(guest: AcceptedConnection): void {
    const { stream, rejection } = guest;
    this.guests.push(guest);
    stream.on('error', () => undefined);
    if (rejection === undefined) stream.pipe(stream);
    else stream.end(rejection.message);
  }
}

/** Opens a port that closes with its test. */
export async function openPort(
  t: { readonly teardown: (end: () => Promise<void>) => void },
  options: PortOptions,
): Promise<EchoPort> {
  const port = await new EchoPort(options).open();
  t.teardown(() => port.close());
  return port;
}

/** Opens a plaintext connection. */
export function openPlain(host: string, port: number): Socket {
  return connect({ host, port });
}

/** A manual clock that starts on today's date or on a given one. */
export class Today extends ManualClock {
  override readonly wallMs: () => number;

  constructor(wallMs: () => number = Date.now) {
    super();
    this.wallMs = wallMs;
  }
}

/** Creates a dialer that polls its files as the test's clock advances. */
export function openWay(
  settings: TlsClientSettings,
  options: TlsDialerOptions,
  clock: Clock = new Today(),
): TlsDialer {
  return new TlsDialer(
    settings,
    LIBRARY_SETTINGS,
    openPlain,
    { clock, log: new KeptLog() },
    options,
  );
}

/** Connects and sends `hello`. Resolves with the response or the error. */
export async function ask(
  settings: TlsClientSettings,
  port: number,
  options: TlsDialerOptions = {},
): Promise<string> {
  const way = openWay(settings, options);
  const stream = way.open('127.0.0.1', port);
  const answer = await answerOf(stream);
  stream.destroy();
  way.close();
  return answer;
}

/** Sends `hello` on a stream. Resolves with the response or the error. */
export function answerOf(stream: Duplex, said = 'hello'): Promise<string> {
  return new Promise((resolve) => {
    stream.on('error', (cause) => resolve(tlsCode(cause) || cause.message));
    stream.once('data', (answer: Buffer) => resolve(answer.toString()));
    stream.once('close', () => resolve('closed'));
    stream.write(said);
  });
}
