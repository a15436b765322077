/** Builds WebSocket frames as a client sends them (RFC 6455 section 5.2). */

/** Frame opcodes. */
export const WebSocketOp = {
  Continuation: 0,
  Text: 1,
  Binary: 2,
  Close: 8,
  Ping: 9,
  Pong: 10,
} as const;

const MASK = Buffer.from([0x12, 0x34, 0x56, 0x78]);

/** Builds a masked frame. @param isLast whether its message ends with it; true if omitted */
export function clientFrame(
  op: number,
  text: string,
  { isLast = true }: { readonly isLast?: boolean } = {},
): Buffer {
  const payload = Buffer.from(text);
  const { length } = payload;
  const short = length < 126 ? length : length < 0x1_0000 ? 126 : 127;
  const long = Buffer.alloc(short === 127 ? 8 : short === 126 ? 2 : 0);
  if (short === 126) long.writeUInt16BE(length);
  if (short === 127) long.writeBigUInt64BE(BigInt(length));
  const head = Buffer.of((isLast ? 0x80 : 0) | op, 0x80 | short);
  return Buffer.concat([head, long, MASK, payload.map((byte, slot) => byte ^ MASK[slot % 4]!)]);
}
