/**
 * Parses WebSocket frames on the server side (RFC 6455 section 5), without extensions. Messages are
 * passed on in pieces and never buffered here, so partial messages count against the same budget as
 * other request bodies. WebSocket libraries instead buffer up to a limit per connection.
 *
 * The reader holds at most a 14-byte header and a 125-byte control frame.
 */

/** Frame opcodes. */
export const WebSocketOp = {
  Continuation: 0,
  Text: 1,
  Binary: 2,
  Close: 8,
  Ping: 9,
  Pong: 10,
} as const;
/** One of the values of WebSocketOp. */
export type WebSocketOp = (typeof WebSocketOp)[keyof typeof WebSocketOp];

/** Close status codes (RFC 6455 section 7.4.1). */
export const WebSocketClose = {
  Normal: 1_000,
  GoingAway: 1_001,
  Protocol: 1_002,
} as const;
/** One of the values of WebSocketClose. */
export type WebSocketClose = (typeof WebSocketClose)[keyof typeof WebSocketClose];

/** Maximum payload of a control frame. */
export const CONTROL_BYTES_MAX = 125;

const HEAD_BYTES_MAX = 14;
const FIN = 0x80;
const RESERVED = 0x70;
const MASKED = 0x80;
const LENGTH_16 = 126;
const LENGTH_64 = 127;
const OPS: ReadonlySet<number> = new Set(Object.values(WebSocketOp));

/** A protocol violation. The connection must close with status 1002. */
export class WebSocketError extends Error {
  override readonly name = 'WebSocketError';
}

/** Receives parsed frames. Message pieces are views of the input chunk, unmasked in place. */
export type WebSocketReaderListener = {
  /** Called with the next piece of a message. */
  readonly onPiece: (piece: Buffer) => void;
  readonly onMessageEnd: () => void;
  readonly onControl: (op: WebSocketOp, payload: Buffer) => void;
};

/** Reads the frames of one connection. */
export class WebSocketReader {
  readonly #listener: WebSocketReaderListener;
  readonly #head: Buffer = Buffer.alloc(HEAD_BYTES_MAX);
  #headBytes = 0;
  #control: Buffer = Buffer.alloc(0);
  #op: WebSocketOp = WebSocketOp.Text;
  #isLast = false;
  /** Payload bytes left in the current frame; negative while its header is being read. */
  #leftBytes = -1;
  /** The masking key's offset in the header, and the payload's position within the key. */
  #maskOffset = 0;
  #maskPosition = 0;
  /** Whether a fragmented message is in progress. */
  #isInMessage = false;

  constructor(listener: WebSocketReaderListener) {
    this.#listener = listener;
  }

  /** Consumes the next chunk, which it modifies in place. @throws WebSocketError */
  push(chunk: Buffer): void {
    let at = 0;
    while (at < chunk.length) {
      if (this.#leftBytes < 0) {
        this.#head[this.#headBytes] = chunk[at]!;
        this.#headBytes += 1;
        at += 1;
        this.#readHead();
      } else {
        const end = Math.min(chunk.length, at + this.#leftBytes);
        this.#take(chunk.subarray(at, end));
        at = end;
      }
      if (this.#leftBytes === 0) this.#endFrame();
    }
  }

  /** Parses the header bytes received so far, validating each field as soon as it arrives. */
  #readHead(): void {
    const head = this.#head;
    const first = head[0]!;
    if (this.#headBytes === 1) return this.#readFirstByte(first);
    const second = head[1]!;
    const short = second & ~MASKED;
    const isControl = this.#op >= WebSocketOp.Close;
    if ((second & MASKED) === 0) throw new WebSocketError('a frame of a client is masked');
    if (isControl && short > CONTROL_BYTES_MAX) throw new WebSocketError('long control frame');
    const lengthBytes = short === LENGTH_16 ? 2 : short === LENGTH_64 ? 8 : 0;
    this.#maskOffset = 2 + lengthBytes;
    if (this.#headBytes < this.#maskOffset + 4) return;
    this.#leftBytes =
      lengthBytes === 0 ? short : lengthBytes === 2 ? head.readUInt16BE(2) : longLength(head);
    this.#maskPosition = 0;
    this.#headBytes = 0;
  }

  /** Parses and validates the first byte of a frame. */
  #readFirstByte(first: number): void {
    const op = first & 0x0f;
    this.#isLast = (first & FIN) !== 0;
    if ((first & RESERVED) !== 0) throw new WebSocketError('a reserved bit is set');
    if (!OPS.has(op)) throw new WebSocketError(`unknown opcode ${op}`);
    this.#op = op as WebSocketOp;
    if (op >= WebSocketOp.Close) {
      if (!this.#isLast) throw new WebSocketError('a control frame in pieces');
    } else if ((op === WebSocketOp.Continuation) !== this.#isInMessage) {
      throw new WebSocketError('a continuation of nothing, or none of what had begun');
    }
  }

  /** Unmasks and consumes part of the payload. */
  #take(piece: Buffer): void {
    for (let slot = 0; slot < piece.length; slot += 1) {
      const key = this.#head[this.#maskOffset + ((this.#maskPosition + slot) & 3)]!;
      piece[slot] = piece[slot]! ^ key;
    }
    this.#maskPosition = (this.#maskPosition + piece.length) & 3;
    this.#leftBytes -= piece.length;
    if (this.#op < WebSocketOp.Close) this.#listener.onPiece(piece);
    else this.#control = Buffer.concat([this.#control, piece]);
  }

  #endFrame(): void {
    this.#leftBytes = -1;
    if (this.#op >= WebSocketOp.Close) {
      const payload = this.#control;
      this.#control = Buffer.alloc(0);
      this.#listener.onControl(this.#op, payload);
      return;
    }
    this.#isInMessage = !this.#isLast;
    if (this.#isLast) this.#listener.onMessageEnd();
  }
}

/** Reads a 64-bit length. Rejects one beyond the safe integer range, which no client needs. */
function longLength(head: Buffer): number {
  const length = head.readBigUInt64BE(2);
  if (length > Number.MAX_SAFE_INTEGER) throw new WebSocketError(`a frame of ${length} bytes`);
  return Number(length);
}

/** Builds an unmasked server frame. */
export function webSocketFrame(op: WebSocketOp, payload: Buffer): Buffer {
  const { length } = payload;
  const short = length < LENGTH_16 ? length : length < 0x1_0000 ? LENGTH_16 : LENGTH_64;
  const lengthBytes = short === LENGTH_16 ? 2 : short === LENGTH_64 ? 8 : 0;
  const frame = Buffer.allocUnsafe(2 + lengthBytes + length);
  frame[0] = FIN | op;
  frame[1] = short;
  if (lengthBytes === 2) frame.writeUInt16BE(length, 2);
  else if (lengthBytes === 8) frame.writeBigUInt64BE(BigInt(length), 2);
  payload.copy(frame, 2 + lengthBytes);
  return frame;
}
