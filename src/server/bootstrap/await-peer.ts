/**
 * The peer port of a server that has no member yet.
 *
 * It learns the member's ids from the first peer that dials it. With authentication enabled, a
 * cluster reveals a started member's ids only to a server with a verified peer certificate. Without
 * such certificates, receiving the peers' connections is the server's proof that it is that member.
 *
 * It also tells other such servers that it is vacant, which a running node never does (replica.ts).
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

/** The open peer ports of a server that has no member. */
export type VacantPort = {
  /** Resolves with the next HELLO of a peer, or undefined if none dials within a few seconds. */
  readonly awaitPeer: () => Promise<Hello | undefined>;
  readonly close: () => Promise<void>;
};

/**
 * Opens the ports.
 *
 * @param probeResponse the error with which the server responds to another replica's probe
 * @throws KvorumError BadEndpoint, BadCredentials (as rejection)
 */
export async function openVacantPort(
  listeners: readonly (MemberAddress & Partial<PeerListener>)[],
  settings: TlsNodeSettings | undefined,
  probeResponse: ErrorCode = ErrorCode.MemberNotFound,
): Promise<VacantPort> {
  const clock = createSystemClock();
  const flushQueue = new FlushQueue(clock);
  const connections: Set<Connection> = new Set();
  let onPeer: (hello: Hello | undefined) => void = () => {};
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
          if (hello.role === ConnectionRole.Member && hello.nodeId === NO_NODE) {
            throw new KvorumError(probeResponse);
          }
          connection.close();
          if (hello.role === ConnectionRole.Peer && hello.targetId !== NO_NODE) onPeer(hello);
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
  const awaitPeer = (): Promise<Hello | undefined> => {
    const timer = clock.after(WAIT_MS, () => onPeer(undefined));
    return new Promise<Hello | undefined>((resolve) => {
      onPeer = resolve;
    }).finally(() => timer.cancel());
  };
  return { awaitPeer, close };
}
