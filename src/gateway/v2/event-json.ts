/** Formats v2 events as etcd does: one line of JSON, with the fields in etcd's order. */

import { isAscii } from 'node:buffer';
import type { V2Event, V2Node } from '../../../include/kvstore.ts';
import { quote, showTime } from '../../base/go-json.ts';
import { PIECE_BYTES, TextWriter } from '../../base/text-writer.ts';

/** The length of the longest escape, such as `\u003c`. */
const ESCAPE_BYTES_MAX = 6;

/** How each ASCII character is written in a string, and the length of that. */
const ESCAPES: readonly Buffer[] = Array.from({ length: 0x80 }, (_, code) =>
  Buffer.from(quote(String.fromCharCode(code)).slice(1, -1)),
);
const ESCAPE_BYTES: Uint8Array = Uint8Array.from(ESCAPES, ({ length }) => length);

/** Formats an event or a read result. A long one is returned as pieces of UTF-8. */
export function showEvent({ action, timeMs, node, prevNode }: V2Event): string | readonly Buffer[] {
  const out = new TextWriter();
  out.text(`{"action":"${action}","node":`);
  putNode(out, node, timeMs);
  if (prevNode !== undefined) {
    out.text(',"prevNode":');
    putNode(out, prevNode, timeMs);
  }
  out.text('}\n');
  return out.finish();
}

/** Formats only an event's action, for `noValueOnSuccess`. */
export function showAction({ action }: V2Event): string {
  return `{"action":"${action}"}\n`;
}

/** Returns true if an event created a new key or directory. */
export function isCreation({ action, prevNode }: V2Event): boolean {
  return action === 'create' || (action === 'set' && prevNode === undefined);
}

/** Writes a key or directory. @param timeMs the time from which the TTL is computed */
function putNode(out: TextWriter, node: V2Node, timeMs: number): void {
  const { key, isDirectory, value, nodes, expirationMs, modifiedIndex, createdIndex } = node;
  // The root has no key and no indexes.
  out.text(key === '/' ? '{' : `{"key":${quote(key)}`);
  if (value !== undefined) putValue(out, value);
  if (isDirectory) out.text(key === '/' ? '"dir":true' : ',"dir":true');
  if (expirationMs !== undefined) out.text(showExpiration(expirationMs, timeMs));
  if (nodes !== undefined && nodes.length > 0) {
    for (let slot = 0; slot < nodes.length; slot += 1) {
      out.text(slot === 0 ? ',"nodes":[' : ',');
      putNode(out, nodes[slot]!, timeMs);
    }
    out.text(']');
  }
  const modified = modifiedIndex > 0 ? `,"modifiedIndex":${modifiedIndex}` : '';
  out.text(createdIndex > 0 ? `${modified},"createdIndex":${createdIndex}}` : `${modified}}`);
}

/** Writes a file's value. Most are ASCII, which is escaped without becoming a string. */
function putValue(out: TextWriter, value: Buffer): void {
  const bytesMax = value.length * ESCAPE_BYTES_MAX;
  if (bytesMax > PIECE_BYTES || !isAscii(value)) {
    out.text(`,"value":${quote(value.toString())}`);
    return;
  }
  out.text(',"value":"');
  out.offset = putEscaped(out.reserve(bytesMax), out.offset, value);
  out.text('"');
}

/** Copies ASCII to `bytes` at `start`, with escapes. Returns the offset after it. */
function putEscaped(bytes: Buffer, start: number, ascii: Buffer): number {
  let offset = start;
  for (let at = 0, { length } = ascii; at < length; at += 1) {
    const code = ascii[at]!;
    const sizeBytes = ESCAPE_BYTES[code]!;
    if (sizeBytes === 1) bytes[offset] = code;
    else
      for (let slot = 0; slot < sizeBytes; slot += 1) bytes[offset + slot] = ESCAPES[code]![slot]!;
    offset += sizeBytes;
  }
  return offset;
}

/** Formats the expiration and TTL. The TTL is rounded up to seconds, and omitted if zero. */
function showExpiration(expirationMs: number, timeMs: number): string {
  const leftMs = expirationMs - timeMs;
  const ttl = leftMs > 0 ? Math.ceil(leftMs / 1_000) : Math.trunc(leftMs / 1_000);
  const left = ttl === 0 ? '' : `,"ttl":${ttl}`;
  return `,"expiration":"${showTime(expirationMs)}"${left}`;
}
