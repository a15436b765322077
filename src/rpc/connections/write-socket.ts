/**
 * Writes to a socket at less cost than by `write`, which makes a request in C++, takes the bytes
 * through Node's streams and calls back in a tick of its own, also when the kernel has taken them
 * at once, as it nearly always does. Here they are given to the kernel first. What it has no room
 * for goes by `write`, which waits for room, and tells what is wrong with a socket.
 *
 * Invariant: nothing overtakes what a stream holds. TLS, and what is no socket, goes by `write`.
 */

import { writeSync, writevSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Duplex } from 'node:stream';

/** A socket with what Node keeps of it, and what is counted here. */
type PlainSocket = Socket & {
  readonly _handle?: { readonly fd?: number } | null;
  [PASSED_BYTES]?: number;
};

/** Bytes that went past a socket's own count. */
const PASSED_BYTES = Symbol('passed bytes');

/** What one call of the system takes (IOV_MAX). */
const PARTS_MAX = 1_024;

/** Where a text becomes bytes. */
const room: Buffer = Buffer.allocUnsafeSlow(48 * 1024);

/** Characters that fit there, whatever they are. */
const TEXT_LENGTH_MAX = room.length / 3;

/**
 * Gives the kernel what it takes at once. A socket's own timeout does not learn of it.
 *
 * @param parts borrowed
 * @returns how many bytes it took: the rest is the caller's to `write`
 */
export function writeAtOnce(stream: Duplex, parts: readonly Buffer[]): number {
  if (!isFree(stream)) return 0;
  const fd = stream._handle?.fd ?? -1;
  if (fd < 0 || parts.length > PARTS_MAX) return 0;
  try {
    const taken = parts.length === 1 ? writeSync(fd, parts[0]!) : writevSync(fd, parts);
    stream[PASSED_BYTES] = (stream[PASSED_BYTES] ?? 0) + taken;
    return taken;
  } catch {
    return 0; // It is full, or broken: `write` finds that again.
  }
}

/**
 * Writes what the kernel has not taken of some parts, in one piece.
 *
 * @param parts the stream's until they are written
 * @param takenBytes fewer than they have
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

/** Writes all of a text, as UTF-8. */
export function writeWholeText(stream: Duplex, text: string): void {
  if (text.length > TEXT_LENGTH_MAX || !isFree(stream)) {
    stream.write(text);
    return;
  }
  const bytes = room.subarray(0, room.write(text));
  const taken = writeAtOnce(stream, [bytes]);
  if (taken < bytes.length) stream.write(Buffer.from(bytes.subarray(taken)));
}

/** Bytes that were written to a socket, either way. */
export function sentBytesOf(socket: PlainSocket): number {
  return socket.bytesWritten + (socket[PASSED_BYTES] ?? 0);
}

function isFree(stream: Duplex): stream is PlainSocket {
  if (!(stream instanceof Socket) || 'encrypted' in stream) return false;
  return stream.writableLength === 0 && stream.writable && !stream.connecting;
}
