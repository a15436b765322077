/**
 * Leaves a gRPC connection unanswered while the start gate is closed, so that its client uses
 * another endpoint or waits.
 *
 * A gRPC client sends no request before it has the server's SETTINGS. Other HTTP/2 clients, such as
 * a health probe, send theirs at once (RFC 9113 3.4), and are therefore served.
 */

import type { Socket } from 'node:net';
import type { StartGate } from '../calls/start-gate.ts';
import { FRAME_HEAD_BYTES, H2Frame, PREFACE } from '../http2/frames.ts';

/** A client that sends more is not waiting. It is served, which applies the usual limits to it. */
const HELD_BYTES_MAX = 4 * 1024;

/**
 * Calls `serve` with all bytes received, once the gate is open or the client has sent a request.
 *
 * @param head the bytes already read, which start with the preface
 */
export function holdHttp2(
  gate: Pick<StartGate, 'wait'>,
  socket: Socket,
  head: Buffer,
  serve: (head: Buffer) => void,
): void {
  let bytes = head;
  const release = (): void => {
    cancel();
    socket.off('data', onData).off('close', cancel);
    if (!socket.destroyed) serve(bytes);
  };
  const onData = (chunk: Buffer): void => {
    bytes = Buffer.concat([bytes, chunk]);
    if (!isWaiting(bytes)) release();
  };
  const cancel = gate.wait(release);
  socket.on('data', onData).once('close', cancel);
  if (!isWaiting(bytes)) release();
}

function isWaiting(bytes: Buffer): boolean {
  let at = PREFACE.length;
  while (at + FRAME_HEAD_BYTES <= bytes.length) {
    if (bytes[at + 3] === H2Frame.Headers) return false;
    at += FRAME_HEAD_BYTES + bytes.readUIntBE(at, 3);
  }
  return bytes.length <= HELD_BYTES_MAX;
}
