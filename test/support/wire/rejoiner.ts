/**
 * Reassembles frames that arrive in pieces, in a reused buffer. With a new buffer per piece, the
 * generator would spend more time on garbage collection than on its load.
 */

import { connect, type Socket } from 'node:net';
import { connect as connectTls, type SecureContext } from 'node:tls';

/** Reads the complete frames at the start of borrowed bytes and returns the bytes consumed. */
export type ReadWhole = (bytes: Buffer) => number;

/** The read buffer that all sockets share. */
const buffer = Buffer.allocUnsafeSlow(1024 * 1024);

/** Buffers an incomplete frame until the rest arrives. */
export class Rejoiner {
  readonly #read: ReadWhole;
  #rest: Buffer = Buffer.alloc(0);
  #restBytes = 0;

  constructor(read: ReadWhole) {
    this.#read = read;
  }

  /** Processes the next piece, which is borrowed. */
  push(piece: Buffer): void {
    const isJoined = this.#restBytes > 0;
    if (isJoined) this.#keep(piece);
    const bytes = isJoined ? this.#rest.subarray(0, this.#restBytes) : piece;
    const readBytes = this.#read(bytes);
    if (isJoined && readBytes === 0) return;
    this.#restBytes = 0;
    if (readBytes < bytes.length) this.#keep(bytes.subarray(readBytes));
  }

  #keep(piece: Buffer): void {
    const sizeBytes = this.#restBytes + piece.length;
    if (sizeBytes > this.#rest.length) this.#rest = Buffer.concat([this.#rest], 2 * sizeBytes);
    this.#rest.set(piece, this.#restBytes);
    this.#restBytes = sizeBytes;
  }
}

/**
 * Connects to `host:port`. An exception from `read` destroys the socket with that error.
 *
 * @param secureContext for HTTP/2 over TLS
 */
export function connectRejoining(
  endpoint: string,
  read: ReadWhole,
  secureContext?: SecureContext,
): Socket {
  const [host = '', port] = endpoint.split(':');
  const rejoiner = new Rejoiner(read);
  const callback = (count: number): boolean => {
    try {
      rejoiner.push(buffer.subarray(0, count));
    } catch (error) {
      socket.destroy(error as Error);
    }
    return true;
  };
  const options = { host, port: Number(port), onread: { buffer, callback } };
  const socket: Socket =
    secureContext === undefined
      ? connect(options)
      : connectTls({ ...options, secureContext, ALPNProtocols: ['h2'] });
  return socket.setNoDelay();
}
