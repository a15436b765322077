/** The handshake work per event-loop iteration is bounded, however the clients time their bytes. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { Duplex } from 'node:stream';
import { connect, createSecureContext, type TLSSocket } from 'node:tls';
import t, { type Test } from 'tap';
import { ClientCertificates, TLS_HANDSHAKE_STEPS_MAX } from '../../../include/tls.ts';
import { createAuthority } from '../../support/tls/authority.ts';
import {
  answerOf,
  ask,
  type EchoPort,
  openPlain,
  openPort,
  Today,
} from '../../support/tls/port.ts';

const CLIENTS = 8 * TLS_HANDSHAKE_STEPS_MAX;

const authority = createAuthority(t.testdir(), 'ours');
const trust = { trustedCaFile: authority.caFile };
const own = { ...authority.issue('own'), ...trust };
const secureContext = createSecureContext({
  ca: readFileSync(authority.caFile),
  cert: readFileSync(own.certFile),
  key: readFileSync(own.keyFile),
});

/** A TLS client whose bytes are sent only when the test says so. */
class HeldClient {
  readonly socket: Socket;
  readonly tls: TLSSocket;
  #held: Buffer[] | undefined = [];

  constructor(port: number) {
    this.socket = openPlain('127.0.0.1', port).on('error', () => undefined);
    const wire = new Duplex({
      read: () => undefined,
      write: (chunk: Buffer, _, done) => {
        if (this.#held === undefined) this.socket.write(chunk);
        else this.#held.push(chunk);
        done();
      },
    });
    this.socket.on('data', (chunk) => wire.push(chunk));
    this.tls = connect({ socket: wire, secureContext, servername: 'localhost' });
    this.tls.on('error', () => undefined);
  }

  get hasBytes(): boolean {
    return this.#held !== undefined && this.#held.length > 0;
  }

  /** Sends the held bytes. @param isLast whether later bytes are sent at once */
  send(isLast = false): void {
    this.socket.write(Buffer.concat(this.#held ?? []));
    this.#held = isLast ? undefined : [];
  }
}

/** Opens a port whose timeouts never fire, and clients that are about to send their ClientHello. */
async function openBurst(t: Test): Promise<{ port: EchoPort; clients: HeldClient[] }> {
  const client = { ...own, clientCertificates: ClientCertificates.Demanded };
  const port = await openPort(t, { client, clock: new Today() });
  const clients = Array.from({ length: CLIENTS }, () => new HeldClient(port.port));
  t.teardown(() => {
    for (const { socket } of clients) socket.destroy();
  });
  await Promise.all(clients.map(({ socket }) => once(socket, 'connect')));
  await largestStep(() => port.acceptor.handshakes.count);
  await largestStep(() => countReady(clients));
  return { port, clients };
}

function countReady(clients: readonly HeldClient[]): number {
  return clients.filter(({ hasBytes }) => hasBytes).length;
}

/** Waits until a count reaches CLIENTS. Returns its largest increase in one iteration. */
async function largestStep(count: () => number): Promise<number> {
  let largest = 0;
  for (let last = count(); last < CLIENTS; last = count()) {
    await new Promise(setImmediate);
    largest = Math.max(largest, count() - last);
  }
  return largest;
}

t.test('handshakes that arrive together start and finish a few per iteration', async (t) => {
  const { port, clients } = await openBurst(t);
  for (const client of clients) client.send();
  const started = await largestStep(() => port.sockets.filter((s) => s.bytesWritten > 0).length);
  t.ok(started <= TLS_HANDSHAKE_STEPS_MAX, `${started} started in one iteration`);

  await largestStep(() => countReady(clients));
  for (const client of clients) client.send(true);
  const finished = await largestStep(() => port.guests.length);
  t.ok(finished <= TLS_HANDSHAKE_STEPS_MAX, `${finished} finished in one iteration`);
  const answers = await Promise.all(clients.map(({ tls }) => answerOf(tls)));
  t.strictSame(new Set(answers), new Set(['hello']), 'every connection is read again');
});

t.test('handshakes that fail together fail a few per iteration', async (t) => {
  const { port, clients } = await openBurst(t);
  for (const client of clients) client.send();
  await largestStep(() => countReady(clients));
  for (const { socket } of clients) socket.write('this is no TLS record');
  const failed = await largestStep(() => port.failures.length);
  t.ok(failed <= TLS_HANDSHAKE_STEPS_MAX, `${failed} failed in one iteration`);
});

t.test('clients that stop during their handshake delay no other client', async (t) => {
  const { port, clients } = await openBurst(t);
  for (const client of clients) client.send();
  t.equal(await ask(own, port.port), 'hello');
  t.equal(port.acceptor.handshakes.count, CLIENTS, 'they are still connected');
});

t.test('a client that disconnects while it is queued is forgotten', async (t) => {
  const { port, clients } = await openBurst(t);
  for (const client of clients) {
    client.send();
    client.socket.end();
  }
  await largestStep(() => CLIENTS - port.acceptor.handshakes.count);
  t.equal(await ask(own, port.port), 'hello');
});
