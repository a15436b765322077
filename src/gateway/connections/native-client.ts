/**
 * Handles native clients that connect to the etcd client port, as a user who knows etcd will try
 * first. The gateway replies to HELLO with a REDIRECT to the node's native port
 * (docs/internals/protocol.md#handshake).
 */

import type { Socket } from 'node:net';
import type { NodeId } from '../../../include/node.ts';
import { ConnectionRole, FRAME_HEADER_BYTES, HELLO_MAGIC } from '../../../include/rpc.ts';
import type { Endpoint } from '../../client/routing/endpoint.ts';
import { writeRedirect } from '../../rpc/codecs/connection.ts';
import { encodeFrames } from '../../rpc/frames/encode-body.ts';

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

/** Redirects to the node's native port and closes. The node must not use a Unix socket. */
export function redirectClient(socket: Socket, leaderId: NodeId, { host, port }: Endpoint): void {
  const address = isLoopback(host) ? ownAddress(socket, host) : host;
  socket.write(encodeFrames((writer) => writeRedirect(writer, 0, { leaderId, address, port })));
  socket.destroySoon();
}

/**
 * Returns true for a loopback host, by which a gateway reaches a node that listens on all
 * interfaces. A remote client cannot use that address.
 */
function isLoopback(host: string): boolean {
  return host === 'localhost' || host === '::1' || host.startsWith('127.');
}

/** Returns the local address to which the client connected. */
function ownAddress({ localAddress }: Socket, host: string): string {
  return localAddress?.replace(/^::ffff:/, '') ?? host;
}
