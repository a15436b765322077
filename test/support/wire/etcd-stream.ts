/**
 * A bidirectional gRPC stream for watches or lease keep-alives. It is the only stream on its
 * connection, has id 1, and lives as long as the connection.
 *
 * Invariant: the data that the server has not yet read stays far below the stream's window.
 */

import { inEnvelope } from './etcd-messages.ts';
import { H2Connection } from './http2-connection.ts';
import { grpcHeaderBlocks, H2Flag, H2Type, h2Frame, h2Opening } from './http2-frames.ts';
import { Rejoiner } from './rejoiner.ts';

const STREAM = 1;
const GRPC_ENVELOPE_BYTES = 5;

/** Receives each message. The bytes are borrowed. */
export type OnMessage = (bytes: Buffer, start: number, end: number) => void;

/** The client side of a stream. */
export class EtcdStream {
  /** The first bytes to send on the connection. */
  readonly opening: Buffer;
  readonly #connection: H2Connection;
  readonly #messages = new Rejoiner((bytes) => this.#readMessages(bytes));
  #onMessage: OnMessage = () => undefined;

  constructor(method: string, authority: string) {
    const { first } = grpcHeaderBlocks(method, authority);
    const headers = h2Frame(H2Type.Headers, H2Flag.EndHeaders, STREAM, first);
    this.opening = Buffer.concat([h2Opening(), headers]);
    this.#connection = new H2Connection(
      {
        data: (_stream, bytes, start, end) => this.#messages.push(bytes.subarray(start, end)),
        headers: (_stream, isLast, bytes, start, end) => {
          if (isLast) throw new Error(`etcd ended it: ${bytes.toString('latin1', start, end)}`);
        },
        reset: (_stream, code) => {
          throw new Error(`etcd reset it, code ${code}`);
        },
      },
      STREAM,
    );
  }

  /** Charges a sent frame against the flow-control window. */
  spend(frame: Buffer): void {
    this.#connection.spend(frame.length);
  }

  /** Reads the complete frames at the start of `bytes` and returns the number of bytes consumed. */
  read(bytes: Buffer, onMessage: OnMessage): number {
    this.#onMessage = onMessage;
    return this.#connection.read(bytes);
  }

  /** Removes and returns the pending control frames, or undefined if there are none. */
  takeOwed(): Buffer | undefined {
    return this.#connection.takeOwed();
  }

  #readMessages(bytes: Buffer): number {
    const end = bytes.length;
    let at = 0;
    while (end - at >= GRPC_ENVELOPE_BYTES) {
      const messageEnd = at + GRPC_ENVELOPE_BYTES + bytes.readUInt32BE(at + 1);
      if (messageEnd > end) break;
      this.#onMessage(bytes, at + GRPC_ENVELOPE_BYTES, messageEnd);
      at = messageEnd;
    }
    return at;
  }
}

/** Returns the DATA frame for one message of the stream. */
export function messageFrame(message: Buffer): Buffer {
  return h2Frame(H2Type.Data, 0, STREAM, inEnvelope(message));
}
