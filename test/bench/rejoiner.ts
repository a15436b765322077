/**
 * Joins what was cut on its way, in memory that is used again: a generator that made a buffer for
 * each piece would spend more on its collector than on its load.
 */

import { connect, type Socket } from 'node:net';

/** Reads what is whole at the start of borrowed bytes; returns how many bytes that is. */
export type ReadWhole = (bytes: Buffer) => number;

/** What all sockets read into. */
const buffer = Buffer.allocUnsafeSlow(1024 * 1024);

/** Keeps what is not whole until more has come. */
export class Rejoiner {
  readonly #read: ReadWhole;
  #rest: Buffer = Buffer.alloc(0);
  #restBytes = 0;

  constructor(read: ReadWhole) {
    this.#read = read;
  }

  /** Takes the next piece, borrowed. */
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

/** Connects to `host:port`. What `read` throws is an error of the socket. */
export function connectRejoining(endpoint: string, read: ReadWhole): Socket {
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
  const socket = connect({ host, port: Number(port), noDelay: true, onread: { buffer, callback } });
  return socket;
}
