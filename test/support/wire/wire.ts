/**
 * The interface between the load generator and a protocol: how to write a request and recognise its
 * reply. The implementations are equally cheap, so that the benchmark measures the server.
 *
 * Every key is a prefix and a number, KEY_BYTES long in total. A request can therefore be a
 * prebuilt frame with the id, key digits and other variable fields patched in.
 */

/** The kinds of request. */
export const Operation = {
  Put: 'put',
  /** A get that sees every write acknowledged before it. */
  GetLinearizable: 'get-linearizable',
  /** A get that a node serves from its local state. */
  GetSerializable: 'get-serializable',
  /** A transaction that puts a key if it has the expected version. */
  CompareAndSwap: 'compare-and-swap',
} as const;
/** One of the values of Operation. */
export type Operation = (typeof Operation)[keyof typeof Operation];

/** Keys have eight bytes, as in etcd's own benchmarks: a letter and seven digits. */
const KEY_PREFIX = 'k';
const KEY_DIGITS = 7;
const DIGIT_BITS = 5;
const DIGITS = Buffer.from('0123456789abcdefghijklmnopqrstuv');

/** Length of every key. */
export const KEY_BYTES: number = KEY_PREFIX.length + KEY_DIGITS;

/** Called for each reply, with the slot of its request and whether it succeeded. */
export type Answered = (slot: number, isOk: boolean) => void;

/** The client side of one connection. */
export type Wire = {
  /** The first bytes to send on the connection. */
  readonly opening: Buffer;
  /** Maximum size of one request. */
  readonly requestBytesMax: number;
  /**
   * Writes the request for a key into `out` at `offset`, and returns the offset of its end.
   *
   * @param slot returned with the reply; must not be in use by a request in flight
   * @param version the key version that a compare-and-swap expects
   */
  readonly request: (
    out: Buffer,
    offset: number,
    slot: number,
    keyNumber: number,
    version: number,
  ) => number;
  /**
   * Reads the complete frames at the start of `bytes` (borrowed) and returns the bytes consumed.
   *
   * @throws Error if the server closes the connection or violates the protocol
   */
  readonly read: (bytes: Buffer, answered: Answered) => number;
  /** Removes and returns the pending control frames, or undefined if there are none. */
  readonly takeOwed: () => Buffer | undefined;
  /** Describes the last failed reply. */
  readonly lastFailure: () => string;
};

/** Returns the key for a key number. */
export function keyOf(keyNumber: number): Buffer {
  const key = Buffer.from(KEY_PREFIX.padEnd(KEY_BYTES, '0'));
  patchKey(key, 0, keyNumber);
  return key;
}

/** Returns every offset at which `key` occurs in a prebuilt request. */
export function keyOffsetsOf(bytes: Buffer, key: Buffer): number[] {
  const offsets: number[] = [];
  for (let at = bytes.indexOf(key); at >= 0; at = bytes.indexOf(key, at + 1)) offsets.push(at);
  return offsets;
}

/** Overwrites the digits of the key at `offset` with those of `keyNumber`. */
export function patchKey(out: Buffer, offset: number, keyNumber: number): void {
  let rest = keyNumber;
  for (let at = offset + KEY_BYTES - 1; at >= offset + KEY_PREFIX.length; at -= 1) {
    out[at] = DIGITS[rest & (DIGITS.length - 1)]!;
    rest >>>= DIGIT_BITS;
  }
}
