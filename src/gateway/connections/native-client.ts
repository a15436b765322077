/**
 * Serves native clients that connect to the client port, which may be the only port that they can
 * reach. The gateway terminates TLS and relays the bytes to its node, which forwards to the leader
 * whatever it cannot serve itself (docs/internals/protocol.md#handshake).
 */

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import {
  CLOSE_LINGER_MS,
  ConnectionRole,
  FRAME_HEADER_BYTES,
  HELLO_MAGIC,
} from '../../../include/rpc.ts';
import { countPassedBytes } from '../../base/garbage.ts';

/** Offset of the connection role in a HELLO frame. */
const ROLE_OFFSET = FRAME_HEADER_BYTES + 6;

/**
 * Returns whether a connection starts with a native client's HELLO, or undefined if more bytes are
 * needed. Every HELLO starts with a zero byte, and no HTTP request does.
 */
export function isNativeClient(head: Buffer): boolean | undefined {
  if (head[0] !== 0) return false;
  if (head.length <= ROLE_OFFSET) return undefined;
  const isHello = head.readUInt32BE(FRAME_HEADER_BYTES) === HELLO_MAGIC;
  return isHello && head[ROLE_OFFSET] === ConnectionRole.Client;
}

/**
 * Relays a client's connection in both directions, with backpressure, until either side closes.
 *
 * @param head the bytes already read from `socket`
 */
export function relayClient(socket: Socket, head: Buffer, node: Duplex): void {
  node.on('error', () => undefined); // 'close' follows
  node.write(head);
  socket.pipe(node).pipe(socket);
  for (const stream of [socket, node]) stream.on('data', countChunk);
  // The node still reads what is in the ring, such as the end of the client's session.
  socket.once('close', () => node.destroy());
  node.once('close', () => {
    socket.setTimeout(CLOSE_LINGER_MS, () => socket.destroy());
    socket.resume().end();
  });
}

function countChunk({ length }: Buffer): void {
  countPassedBytes(length);
}
