/**
 * Dials a node: connects, sends HELLO, and hands over the connection once the node's HELLO arrives.
 */

import { connect } from 'node:net';
import type { Duplex } from 'node:stream';
import type { Introduction } from '../../../include/node.ts';
import {
  CloseReason,
  ConnectionRole,
  ErrorCode,
  FrameType,
  type Hello,
  KvorumError,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { decodeHello, writeHello, writePing } from '../codecs/connection.ts';
import { decodeIntroduction } from '../codecs/introduction.ts';
import type { FlushQueue } from '../frames/flush-queue.ts';
import { Connection } from './connection.ts';
import { checkHelloResponse } from './handshake.ts';
import type { ConnectionLimits } from './limits.ts';
import { sharedLookup } from './lookup.ts';
import { describeNetworkError, systemCode } from './network-error.ts';
import { remoteName } from './remote-name.ts';
import { unixPath } from './unix-path.ts';

/** Milliseconds of idle time before the kernel sends TCP keepalive probes. */
export const KEEP_ALIVE_MS = 60_000;

/** Milliseconds without a response after which a client checks whether the server speaks HTTP. */
const HTTP_PROBE_MS = 250;

/**
 * A PING stamp that ends in a blank line. A node answers the PING as usual. An HTTP server such as
 * etcd, which has been waiting for the end of a line, responds with 400 or disconnects.
 */
const BLANK_LINE_STAMP = 0x0d0a_0d0a;

/**
 * A dialer: opens a byte stream to an address. The stream is usable at once and reports failure
 * with its `error` event. Data arrives in later event-loop iterations.
 *
 * @param address host name or IP address
 * @param ip where to connect, in place of resolving `address`
 */
export type OpenStream = (address: string, port: number, ip?: string) => Duplex;

/** Opens a plaintext stream over TCP or a Unix domain socket. */
export const openTcp: OpenStream = (host, port, ip) => {
  const path = unixPath(host);
  if (path !== undefined) return connect({ path });
  const keepAlive = { keepAlive: true, keepAliveInitialDelay: KEEP_ALIVE_MS };
  return connect({ host: ip ?? host, port, lookup: sharedLookup, noDelay: true, ...keepAlive });
};

/** The node to connect to, and how this side identifies itself. */
export type DialOptions = {
  /** A host name, an IP address or `unix:PATH`. */
  readonly address: string;
  /** 1 to 65535; 0 for a Unix domain socket. */
  readonly port: number;
  /** Where to connect, in place of resolving `address`. */
  readonly ip?: string | undefined;
  /** The HELLO to send. A cluster id of 0n or a target of NO_NODE accepts any. */
  readonly hello: Hello;
  /** The lowest protocol version that the node must support; by default, any. */
  readonly versionMin?: number | undefined;
  readonly limits: ConnectionLimits;
  /** Milliseconds to wait for the node's HELLO. */
  readonly timeoutMs: number;
  readonly clock: Clock;
  readonly flushQueue: FlushQueue;
  /** The dialer; defaults to plain TCP. */
  readonly openStream?: OpenStream | undefined;
};

/** The callbacks of a dial. It ends in exactly one of onReady and onFailed. */
export type DialCallbacks = {
  /**
   * The handshake succeeded and `connection.hello` is set. Set onFrame and onClose here, because
   * frames may follow immediately.
   */
  readonly onReady: (connection: Connection) => void;
  /**
   * The attempt failed. The reason is Unreachable, Refused (the node sent an error), Protocol (not
   * a kvorum node, or the wrong one) or Local (closed by the caller).
   */
  readonly onFailed: (reason: CloseReason, error: KvorumError) => void;
  /** Checks the node's HELLO before `onReady`. Throws a KvorumError to fail the attempt. */
  readonly onHello?: ((hello: Hello) => void) | undefined;
  /** The node wants to compare histories before it refuses this peer (mistaken-peer.ts). */
  readonly onIntroduction?: ((introduction: Introduction) => void) | undefined;
};

/** Starts connecting. Close the returned connection to abort. */
export function dial(options: DialOptions, callbacks: DialCallbacks): Connection {
  const isSocket = unixPath(options.address) !== undefined;
  assert(isSocket || options.port > 0, 'a TCP port is at least 1', options.port);
  assert(options.port <= 0xffff, 'a port fits in 16 bits', options.port);
  const { clock, flushQueue, limits, timeoutMs, openStream = openTcp } = options;
  const socket = openStream(options.address, options.port, options.ip);
  const remote = remoteName(options.address, options.port);
  const connection = new Connection(socket, remote, limits, clock, flushQueue);
  const timer = clock.after(timeoutMs, () => {
    const detail = `${remote} did not respond within ${timeoutMs} ms`;
    connection.close(CloseReason.Unreachable, new KvorumError(ErrorCode.Unreachable, detail));
  });
  const isClient = options.hello.role === ConnectionRole.Client;
  const sendProbe = (): void => writePing(connection.writer, BLANK_LINE_STAMP);
  const probe = isClient ? clock.after(HTTP_PROBE_MS, sendProbe) : undefined;
  const onFailed: DialCallbacks['onFailed'] = (reason, error) => {
    const { closeReason, receivedBytes } = connection;
    const { code, message, cause } = error;
    const hasHungUp = closeReason === CloseReason.Remote || systemCode(cause) === 'ECONNRESET';
    if (!isClient || !hasHungUp || receivedBytes > 0) return callbacks.onFailed(reason, error);
    const hint = 'if this is etcd, use etcdctl, or `kvorum migrate` to copy its data';
    callbacks.onFailed(reason, new KvorumError(code, `${message} (${hint})`, { cause }));
  };
  const cancel = (): void => {
    timer.cancel();
    probe?.cancel();
  };
  awaitHello(connection, options, { cancel }, { ...callbacks, onFailed });
  writeHello(connection.writer, options.hello);
  return connection;
}

function awaitHello(
  connection: Connection,
  { hello, versionMin }: DialOptions,
  timer: Timer,
  callbacks: DialCallbacks,
): void {
  connection.onFrame = (_connection, type, _id, buffer, start, end) => {
    const { onIntroduction } = callbacks;
    if (type === FrameType.Introduce && onIntroduction !== undefined) {
      connection.onFrame = unexpectedFrame;
      return onIntroduction(decodeIntroduction(buffer, start, end));
    }
    if (type !== FrameType.Hello) {
      const question = `is ${connection.remote} a node of a supported kvorum release?`;
      const detail = `frame type ${type} came before HELLO: ${question}`;
      throw new KvorumError(ErrorCode.HelloExpected, detail);
    }
    const received = decodeHello(buffer, start, end);
    checkHelloResponse(hello, received, connection.remote, versionMin);
    callbacks.onHello?.(received);
    timer.cancel();
    connection.hello = received;
    connection.onFrame = unexpectedFrame;
    callbacks.onReady(connection);
  };
  connection.onClose = (_connection, reason, error) => {
    timer.cancel();
    reportFailure(connection.remote, reason, error, callbacks);
  };
}

function reportFailure(
  remote: string,
  reason: CloseReason,
  error: KvorumError | undefined,
  callbacks: DialCallbacks,
): void {
  if (reason === CloseReason.Lost || reason === CloseReason.Remote) {
    const cause = describeNetworkError(
      error?.cause,
      'connection closed before the HELLO handshake completed',
    );
    const detail = `${remote}: ${cause}`;
    const unreachable = new KvorumError(ErrorCode.Unreachable, detail, { cause: error?.cause });
    callbacks.onFailed(CloseReason.Unreachable, unreachable);
    return;
  }
  const failure =
    error ?? new KvorumError(ErrorCode.Unreachable, `${remote}: connection attempt cancelled`);
  callbacks.onFailed(reason, failure);
}

function unexpectedFrame(connection: Connection, type: number): void {
  const detail = `frame type ${type} from ${connection.remote} is not expected here`;
  throw new KvorumError(ErrorCode.FrameUnknown, detail);
}
