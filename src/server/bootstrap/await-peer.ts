/**
 * The peer port of a server that has no member yet.
 *
 * It learns the cluster id from a peer that dials it. With authentication enabled and without a
 * verified peer certificate, that id is what lets a server look up a member that has started.
 *
 * It also responds to the probes of other replicas (vacancy.ts), and tells clients why it waits.
 */

import { NO_LOG } from '../../../include/log.ts';
import { NO_NODE } from '../../../include/node.ts';
import {
  CONNECTIONS_RESERVED,
  ConnectionRole,
  ErrorCode,
  type Hello,
  KvorumError,
  PEER_SILENCE_MAX_MS,
  RECONNECT_MAX_MS,
} from '../../../include/rpc.ts';
import type { TlsNodeSettings } from '../../../include/tls.ts';
import { createSystemClock } from '../../base/clock.ts';
import type { PeerListener } from '../../node/network.ts';
import type { MemberAddress } from '../../node/node.ts';
import { checkTlsRole } from '../../rpc/connections/check-tls-role.ts';
import { Connection } from '../../rpc/connections/connection.ts';
import { readHello } from '../../rpc/connections/handshake.ts';
import { HANDSHAKE_LIMITS } from '../../rpc/connections/limits.ts';
import { Port } from '../../rpc/connections/port.ts';
import { FlushQueue } from '../../rpc/frames/flush-queue.ts';
import { openPortTls, type PortTls } from '../../tls/member-tls.ts';

/** Long enough for a peer to give up one attempt, pause and dial again. */
const WAIT_MS = PEER_SILENCE_MAX_MS + 2 * RECONNECT_MAX_MS;

/** What has happened at a vacant port. */
export type PortObservations = {
  readonly listenedMs: number;
  /** The HELLO of the first member of any cluster that has dialled the port. */
  readonly firstPeer: Hello | undefined;
};

/** The open peer ports of a server that has no member. */
export type VacantPort = {
  /** Resolves with the next wanted HELLO of a peer, or undefined after a few seconds. */
  readonly awaitPeer: (isWanted: (hello: Hello) => boolean) => Promise<Hello | undefined>;
  readonly observations: () => PortObservations;
  readonly close: () => Promise<void>;
};

/** Returns the error with which a server responds to another replica's probe. */
export type RespondToProbe = (observations: PortObservations) => KvorumError;

const NO_MEMBER: RespondToProbe = () => new KvorumError(ErrorCode.MemberNotFound);

/**
 * Opens the ports.
 *
 * @param describeWait returns why the server has no member yet; empty if that is not known
 * @throws KvorumError BadEndpoint, BadCredentials (as rejection)
 */
export async function openVacantPort(
  listeners: readonly (MemberAddress & Partial<PeerListener>)[],
  settings: TlsNodeSettings | undefined,
  respond: RespondToProbe = NO_MEMBER,
  describeWait: () => string = () => '',
): Promise<VacantPort> {
  const clock = createSystemClock();
  const flushQueue = new FlushQueue(clock);
  const connections: Set<Connection> = new Set();
  let onPeer: (hello: Hello) => void = () => {};
  let firstPeer: Hello | undefined;
  let openedMs = Number.POSITIVE_INFINITY;
  const observations = () => ({ listenedMs: clock.nowMs() - openedMs, firstPeer });
  const createPort = (tls: PortTls | undefined): Port =>
    new Port({
      openMax: CONNECTIONS_RESERVED,
      tls,
      clock,
      log: NO_LOG,
      onFailed: () => {},
      onConnection: (stream, remote, accepted) => {
        const connection = new Connection(stream, remote, HANDSHAKE_LIMITS, clock, flushQueue);
        const deadline = clock.after(WAIT_MS, () => connection.close());
        connections.add(connection);
        connection.onSocketClosed = () => {
          deadline.cancel();
          connections.delete(connection);
        };
        connection.onFrame = (_connection, type, _id, buffer, start, end) => {
          const hello = readHello(type, buffer, start, end);
          checkTlsRole(hello, accepted, { tls });
          if (isProbe(hello)) throw respond(observations());
          rejectClient(hello, describeWait());
          connection.close();
          if (hello.role !== ConnectionRole.Peer || hello.targetId === NO_NODE) return;
          firstPeer ??= hello;
          onPeer(hello);
        };
      },
    });
  const ports: Port[] = [];
  const close = async (): Promise<void> => {
    const closed = Promise.all(ports.map((port) => port.close()));
    for (const connection of connections) connection.close();
    await closed;
  };
  try {
    for (const { address, port, isSecure, isDualStack } of listeners) {
      const listener = createPort(openPortTls(settings, { clock, log: NO_LOG }, isSecure));
      ports.push(listener);
      await listener.open(address, port, isDualStack);
    }
  } catch (cause) {
    await close();
    throw cause;
  }
  openedMs = clock.nowMs();
  const awaitPeer: VacantPort['awaitPeer'] = (isWanted) =>
    new Promise((resolve) => {
      const timer = clock.after(WAIT_MS, () => resolve(undefined));
      onPeer = (hello) => {
        if (!isWanted(hello)) return;
        timer.cancel();
        resolve(hello);
      };
    });
  return { awaitPeer, observations, close };
}

function rejectClient({ role }: Hello, wait: string): void {
  if (role === ConnectionRole.Client && wait !== '')
    throw new KvorumError(ErrorCode.Unreachable, wait);
}

function isProbe({ role, nodeId }: Hello): boolean {
  return role === ConnectionRole.Member && nodeId === NO_NODE;
}
