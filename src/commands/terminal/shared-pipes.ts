/**
 * Keeps the event loop running while stdout or stderr is a full pipe that a child has inherited.
 *
 * Node.js writes to a pipe without blocking, until it starts a child with that pipe. The pipe is
 * then in blocking mode for both processes, as the child expects. A write on the main thread would
 * wait for the reader, and so would every signal that has a listener. The thread pool therefore
 * does the later writes, in one queue, because stdout and stderr may be the same pipe.
 */

import { write, writeFileSync } from 'node:fs';
import { Socket } from 'node:net';
import type { Writable } from 'node:stream';
import { promisify } from 'node:util';

const writeToFile = promisify(write);

/** The file descriptor of each pipe that a child has inherited. */
const descriptors = new Map<Writable, number>();

let queue: Promise<unknown> = Promise.resolve();

/** Call this before a child inherits stdout and stderr. Resolves when all output is written. */
export async function sharePipes(): Promise<void> {
  for (const stream of [process.stdout, process.stderr]) {
    if (!(stream instanceof Socket) || stream.isTTY || descriptors.has(stream)) continue;
    descriptors.set(stream, stream.fd);
    if (stream.writableLength > 0) queue = queue.then(() => writeToStream(stream, ''));
  }
  await queue;
}

/** Writes to a stream, or queues the write if the stream is a shared pipe. */
export function writeOutput(stream: Writable, chunk: string | Buffer): void {
  const fd = descriptors.get(stream);
  if (fd !== undefined) queue = queue.then(() => writeInPool(stream, fd, Buffer.from(chunk)));
  else if (stream instanceof Socket || stream !== process.stdout) stream.write(chunk);
  else writeToRedirected(chunk);
}

/** If stdout is a file, its stream reports a full disk late, and a partial write not at all. */
function writeToRedirected(chunk: string | Buffer): void {
  try {
    writeFileSync(process.stdout.fd, chunk);
  } catch (error) {
    process.stdout.emit('error', error);
  }
}

/** Resolves when the queued writes are done. */
export async function sharedPipesDrained(): Promise<void> {
  await queue;
}

async function writeInPool(stream: Writable, fd: number, bytes: Buffer): Promise<void> {
  let rest = bytes;
  try {
    while (rest.length > 0) rest = rest.subarray((await writeToFile(fd, rest)).bytesWritten);
  } catch {
    // The stream reports a closed pipe, and waits for one that a child has made non-blocking again.
    await writeToStream(stream, rest);
  }
}

function writeToStream(stream: Writable, chunk: string | Buffer): Promise<unknown> {
  return new Promise((resolve) => stream.write(chunk, resolve));
}
