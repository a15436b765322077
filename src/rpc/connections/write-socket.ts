/**
 * Writes to a socket more cheaply than `write` does. `write` creates a C++ request, passes the data
 * through Node's streams and calls back in a separate tick, even when the kernel accepts the data
 * at once, as it nearly always does. This file tries a direct system call first. Whatever the
 * kernel does not accept goes through `write`, which waits for space and reports socket errors.
 *
 * Invariant: a direct write never overtakes data buffered in the stream. TLS sockets and other
 * streams always use `write`.
 */

import { writeSync, writevSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import { descriptorOf } from './descriptors.ts';

/** A socket with this file's byte counter. */
type PlainSocket = Socket & { [DIRECT_BYTES]?: number };

/** Counts the bytes written directly, which the socket's `bytesWritten` omits. */
const DIRECT_BYTES = Symbol('passed bytes');

/** The most buffers that one writev call accepts (IOV_MAX). */
const PARTS_MAX = 1_024;

/** A scratch buffer for encoding text. */
const scratch: Buffer = Buffer.allocUnsafeSlow(48 * 1024);

/** The longest string that always fits in the scratch buffer as UTF-8. */
const TEXT_LENGTH_MAX = scratch.length / 3;

/**
 * Writes as much as the kernel accepts without blocking. Does not reset the socket's idle timeout.
 *
 * @param parts borrowed
 * @returns the number of bytes written; the caller must `write` the rest
 */
export function writeAtOnce(stream: Duplex, parts: readonly Buffer[]): number {
  if (!canWriteDirectly(stream)) return 0;
  const fd = descriptorOf(stream);
  if (fd < 0 || parts.length > PARTS_MAX) return 0;
  try {
    const taken = parts.length === 1 ? writeSync(fd, parts[0]!) : writevSync(fd, parts);
    stream[DIRECT_BYTES] = (stream[DIRECT_BYTES] ?? 0) + taken;
    return taken;
  } catch {
    return 0; // The socket is full or broken; `write` will detect that again.
  }
}

/**
 * Writes the bytes of `parts` that writeAtOnce did not, as one corked write.
 *
 * @param parts retained by the stream until they are written
 * @param takenBytes the bytes already written; less than the total
 */
export function writeRest(
  stream: Duplex,
  parts: readonly Buffer[],
  takenBytes: number,
  onWritten?: (error: Error | null | undefined) => void,
): void {
  let start = takenBytes;
  stream.cork();
  for (let slot = 0; slot < parts.length; slot += 1) {
    const part = parts[slot]!;
    const done = slot === parts.length - 1 ? onWritten : undefined;
    if (start <= 0) stream.write(part, done);
    else if (start < part.length) stream.write(part.subarray(start), done);
    start -= part.length;
  }
  stream.uncork();
}

/** Writes a whole string as UTF-8. */
export function writeWholeText(stream: Duplex, text: string): void {
  if (text.length > TEXT_LENGTH_MAX || !canWriteDirectly(stream)) {
    stream.write(text);
    return;
  }
  const bytes = scratch.subarray(0, scratch.write(text));
  const taken = writeAtOnce(stream, [bytes]);
  if (taken < bytes.length) stream.write(Buffer.from(bytes.subarray(taken)));
}

/** Returns the bytes written to a socket, both directly and through `write`. */
export function sentBytesOf(socket: PlainSocket): number {
  return socket.bytesWritten + (socket[DIRECT_BYTES] ?? 0);
}

function canWriteDirectly(stream: Duplex): stream is PlainSocket {
  if (!(stream instanceof Socket) || 'encrypted' in stream) return false;
  return stream.writableLength === 0 && stream.writable && !stream.connecting;
}
