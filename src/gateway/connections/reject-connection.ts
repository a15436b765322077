/** Reports to a rejected client, in its own protocol, why it was rejected. */

import type { Socket } from 'node:net';
import { ErrorCode, type KvorumError } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { writeError } from '../../rpc/codecs/connection.ts';
import { encodeFrames } from '../../rpc/frames/encode-body.ts';
import { FRAME_HEAD_BYTES, H2Error, H2Frame } from '../http2/frames.ts';

/** Time the client has to send its first bytes and read the response. */
const LINGER_MS = 1_000;

/** What Go's servers reply to a plaintext request on a TLS port. */
const NO_TLS = 'Client sent an HTTP request to an HTTPS server.';

/** Responds to the client's first bytes with the error, then closes the connection. */
export function rejectConnection(socket: Socket, error: KvorumError, clock: Clock): void {
  const timer = clock.after(LINGER_MS, () => socket.destroy());
  socket.on('error', () => undefined); // 'close' follows
  socket.once('close', () => timer.cancel());
  socket.once('data', (head: Buffer) => {
    socket.on('data', () => undefined);
    if (head.toString('latin1', 0, 3) === 'PRI') socket.write(goAwayOf(error.message));
    else if (head[0] === 0) socket.write(nativeErrorOf(error));
    else socket.write(httpResponseOf(error));
    socket.end();
  });
}

function nativeErrorOf({ code, message }: KvorumError): Buffer {
  return encodeFrames((writer) => writeError(writer, 0, code, message));
}

function httpResponseOf({ code, message }: KvorumError): string {
  const isPlain = code === ErrorCode.TlsExpected;
  const text = `${isPlain ? NO_TLS : message}\n`;
  const status = isPlain ? '400 Bad Request' : '403 Forbidden';
  const length = Buffer.byteLength(text);
  const headers = `content-type: text/plain\r\ncontent-length: ${length}\r\nconnection: close`;
  return `HTTP/1.1 ${status}\r\n${headers}\r\n\r\n${text}`;
}

/** Returns the HTTP/2 server preface, and a GOAWAY whose text gRPC clients display. */
function goAwayOf(text: string): Buffer {
  const bytes = Buffer.from(text);
  const head = Buffer.alloc(2 * FRAME_HEAD_BYTES + 8);
  head[3] = H2Frame.Settings;
  head.writeUIntBE(8 + bytes.length, FRAME_HEAD_BYTES, 3);
  head[FRAME_HEAD_BYTES + 3] = H2Frame.GoAway;
  head.writeUInt32BE(H2Error.InadequateSecurity, head.length - 4);
  return Buffer.concat([head, bytes]);
}
