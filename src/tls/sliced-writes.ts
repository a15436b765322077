/**
 * The writer in front of every TLS socket. Node.js encrypts a whole write into one buffer, and
 * keeps that buffer until the socket closes. So the socket gets one slice at a time, and the rest
 * waits unencrypted in the stream's own queue. `writableLength` counts it there, and a buffer that
 * many connections send stays shared.
 *
 * While the kernel accepts the slices, they follow each other within one event-loop iteration.
 */

import { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import {
  TLS_BULK_CONNECTIONS_MAX,
  TLS_BULK_WRITE_BYTES_MAX,
  TLS_WRITE_BYTES_MAX,
} from '../../include/tls.ts';
import { countPassedBytes } from '../base/garbage.ts';

/** The garbage that a slice leaves. Its bytes were counted where they were made. */
const SLICE_GARBAGE_BYTES = 1_024;

type Chunk = { readonly chunk: Buffer | string; readonly encoding: BufferEncoding };
type OnWritten = (error?: Error | null) => void;

/** This thread's sockets that get large slices: the first that needed them, until they close. */
const bulkSockets = new Set<TLSSocket>();

/** Makes a socket encrypt one slice at a time. */
export function sliceWrites(socket: TLSSocket): void {
  socket._write = write;
  socket._writev = writev;
}

function write(
  this: TLSSocket,
  chunk: Chunk['chunk'],
  encoding: BufferEncoding,
  onWritten: OnWritten,
): void {
  if (Buffer.byteLength(chunk, encoding) > TLS_WRITE_BYTES_MAX) {
    writev.call(this, [{ chunk, encoding }], onWritten);
  } else {
    Socket.prototype._write.call(this, chunk, encoding, onWritten);
  }
}

function writev(this: TLSSocket, chunks: Chunk[], onWritten: OnWritten): void {
  const sliceBytes = sliceBytesOf(this);
  let slot = 0;
  /** What is left of the chunk before `slot`. */
  let rest: Buffer | undefined;
  const writeSlice: OnWritten = (error) => {
    if (error || (slot === chunks.length && rest === undefined)) return onWritten(error);
    const slice: Chunk[] = [];
    for (let roomBytes = sliceBytes; roomBytes > 0 && (rest || slot < chunks.length);) {
      const bytes = rest ?? bytesOf(chunks[slot++]!);
      rest = bytes.length > roomBytes ? bytes.subarray(roomBytes) : undefined;
      slice.push({ chunk: rest ? bytes.subarray(0, roomBytes) : bytes, encoding: 'binary' });
      roomBytes -= bytes.length;
    }
    countPassedBytes(SLICE_GARBAGE_BYTES);
    Socket.prototype._writev!.call(this, slice, writeSlice);
  };
  writeSlice();
}

function sliceBytesOf(socket: TLSSocket): number {
  if (bulkSockets.has(socket)) return TLS_BULK_WRITE_BYTES_MAX;
  const isBulk = socket.writableLength >= TLS_BULK_WRITE_BYTES_MAX && !socket.destroyed;
  if (!isBulk || bulkSockets.size >= TLS_BULK_CONNECTIONS_MAX) return TLS_WRITE_BYTES_MAX;
  bulkSockets.add(socket);
  socket.once('close', () => bulkSockets.delete(socket));
  return TLS_BULK_WRITE_BYTES_MAX;
}

function bytesOf({ chunk, encoding }: Chunk): Buffer {
  return typeof chunk === 'string' ? Buffer.from(chunk, encoding) : chunk;
}
