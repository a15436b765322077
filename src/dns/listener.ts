/**
 * The DNS listener: UDP and TCP on one port number. A flood affects only this thread: datagrams
 * that cannot be answered immediately are dropped, and TCP connections are limited in number and
 * idle time.
 */

import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import {
  DNS_CONNECTIONS_MAX,
  DNS_CONNECTIONS_PER_ADDRESS_MAX,
  DNS_IDLE_MS,
  DNS_UNREAD_BYTES_MAX,
} from '../../include/dns.ts';
import { assert } from '../base/assert.ts';
import { messageOf } from '../base/errors.ts';
import { formatEndpoint } from '../client/routing/endpoint.ts';
import { checkDescriptor } from '../rpc/connections/descriptors.ts';
import { logAcceptErrors } from '../rpc/connections/network-error.ts';
import { ConnectionQuota } from '../rpc/connections/quota.ts';
import { type DatagramOptions, openDatagrams } from './datagrams.ts';
import type { Responder } from './responder.ts';

/** Size of the length prefix of a message over TCP. */
const LENGTH_BYTES = 2;

/** Attempts to find an ephemeral port that is free for both TCP and UDP. */
const BIND_ATTEMPTS_MAX = 20;

/** The address on which the DNS server listens. */
export type DnsAddress = {
  /** A host name or an IP address. */
  readonly host: string;
  /** 0 for any free port. */
  readonly port: number;
};

/** An open port. */
export type DnsPort = { readonly port: number; readonly close: () => Promise<void> };

/** Dependencies of the DNS listener. */
export type PortOptions = DatagramOptions & { readonly responder: Pick<Responder, 'respondTcp'> };

/** Opens the port for TCP and UDP. Rejects with the cause if it cannot be opened. */
export async function openPort(place: DnsAddress, options: PortOptions): Promise<DnsPort> {
  const connections = new Connections(options);
  for (let tries = 1; ; tries += 1) {
    const server = createServer({ noDelay: true }, (socket) => connections.add(socket));
    try {
      server.listen(place.port, place.host);
      await once(server, 'listening');
      logAcceptErrors(server, options.log);
      const bound = boundTo(server);
      const datagrams = await openDatagrams(bound.host, bound.port, options);
      const close = async (): Promise<void> => {
        datagrams.close();
        server.close();
        connections.close();
      };
      return { port: bound.port, close };
    } catch (cause) {
      server.close();
      if (place.port === 0 && tries < BIND_ATTEMPTS_MAX) continue;
      connections.close();
      const where = formatEndpoint(place.host, place.port);
      const reason = messageOf(cause);
      throw new Error(`cannot listen for DNS on ${where}: ${reason}`, { cause });
    }
  }
}

function boundTo(server: Server): DnsAddress {
  const bound = server.address();
  assert(typeof bound === 'object', 'the DNS listener is bound to TCP, not to a Unix socket');
  assert(bound !== null, 'the DNS listener has a bound address');
  return { host: bound.address, port: bound.port };
}

/** A TCP connection. */
type Connection = {
  readonly socket: Socket;
  /** Received bytes that have not been processed yet. */
  rest: Buffer;
  /** When the last complete query arrived. */
  lastQueryMs: number;
};

/** Manages the DNS server's TCP connections. */
class Connections {
  readonly #options: PortOptions;
  readonly #open: Set<Connection> = new Set();
  readonly #quota = new ConnectionQuota({
    inAll: DNS_CONNECTIONS_MAX,
    perAddress: DNS_CONNECTIONS_PER_ADDRESS_MAX,
  });
  readonly #sweep: { readonly cancel: () => void };

  constructor(options: PortOptions) {
    this.#options = options;
    this.#sweep = options.clock.every(DNS_IDLE_MS / 10, () => this.#closeIdle());
  }

  add(socket: Socket): void {
    const address = socket.remoteAddress ?? 'unknown';
    socket.on('error', () => undefined); // 'close' follows
    if ((checkDescriptor(socket, 'client') ?? this.#quota.acquire(address)) !== undefined) {
      socket.destroy();
      return;
    }
    const lastQueryMs = this.#options.clock.nowMs();
    const connection: Connection = { socket, rest: Buffer.alloc(0), lastQueryMs };
    this.#open.add(connection);
    socket.once('close', () => {
      this.#quota.release(address);
      this.#open.delete(connection);
    });
    socket.on('data', (chunk: Buffer) => this.#read(connection, chunk));
    socket.on('drain', () => {
      socket.resume();
      this.#read(connection, Buffer.alloc(0));
    });
  }

  close(): void {
    this.#sweep.cancel();
    for (const { socket } of this.#open) socket.destroy();
  }

  /** Answers complete queries, and pauses if the client is not reading the responses. */
  #read(connection: Connection, chunk: Buffer): void {
    const { socket } = connection;
    const { clock, responder } = this.#options;
    const bytes = connection.rest.length === 0 ? chunk : Buffer.concat([connection.rest, chunk]);
    let at = 0;
    while (at + LENGTH_BYTES <= bytes.length) {
      if (socket.writableLength > DNS_UNREAD_BYTES_MAX) {
        socket.pause();
        break;
      }
      const end = at + LENGTH_BYTES + bytes.readUInt16BE(at);
      if (end > bytes.length) break;
      connection.lastQueryMs = clock.nowMs();
      const response = responder.respondTcp(bytes.subarray(at + LENGTH_BYTES, end));
      if (response === undefined) {
        socket.destroy();
        return;
      }
      socket.write(withLength(response));
      at = end;
    }
    // Copy the remainder, since a view would pin the whole chunk.
    connection.rest = Buffer.from(bytes.subarray(at));
  }

  #closeIdle(): void {
    const nowMs = this.#options.clock.nowMs();
    for (const { socket, lastQueryMs } of this.#open) {
      if (nowMs - lastQueryMs > DNS_IDLE_MS) socket.destroy();
    }
  }
}

function withLength(response: Buffer): Buffer {
  const message = Buffer.allocUnsafe(LENGTH_BYTES + response.length);
  message.writeUInt16BE(response.length, 0);
  response.copy(message, LENGTH_BYTES);
  return message;
}
