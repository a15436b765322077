/** Formats v2 events as etcd does: one line of JSON, with the fields in etcd's order. */

import type { V2Event, V2Node } from '../../../include/kvstore.ts';
import { quote, showTime } from '../../base/go-json.ts';

/** Formats an event or a read result. */
export function showEvent({ action, timeMs, node, prevNode }: V2Event): string {
  const prev = prevNode === undefined ? '' : `,"prevNode":${showNode(prevNode, timeMs)}`;
  return `{"action":"${action}","node":${showNode(node, timeMs)}${prev}}\n`;
}

/** Formats only an event's action, for `noValueOnSuccess`. */
export function showAction({ action }: V2Event): string {
  return `{"action":"${action}"}\n`;
}

/** Returns true if an event created a new key or directory. */
export function isCreation({ action, prevNode }: V2Event): boolean {
  return action === 'create' || (action === 'set' && prevNode === undefined);
}

/** Formats a key or directory. @param timeMs the time from which the TTL is computed */
function showNode(node: V2Node, timeMs: number): string {
  const { key, isDirectory, value, nodes, expirationMs, modifiedIndex, createdIndex } = node;
  let text = '{';
  // The root has no key and no indexes.
  if (key !== '/') text += `"key":${quote(key)}`;
  if (value !== undefined) text += `,"value":${quote(value.toString())}`;
  if (isDirectory) text += text === '{' ? '"dir":true' : ',"dir":true';
  if (expirationMs !== undefined) text += showExpiration(expirationMs, timeMs);
  if (nodes !== undefined && nodes.length > 0) {
    text += ',"nodes":[';
    for (let slot = 0; slot < nodes.length; slot += 1) {
      text += slot === 0 ? showNode(nodes[slot]!, timeMs) : `,${showNode(nodes[slot]!, timeMs)}`;
    }
    text += ']';
  }
  if (modifiedIndex > 0) text += `,"modifiedIndex":${modifiedIndex}`;
  if (createdIndex > 0) text += `,"createdIndex":${createdIndex}`;
  return `${text}}`;
}

/** Formats the expiration and TTL. The TTL is rounded up to seconds, and omitted if zero. */
function showExpiration(expirationMs: number, timeMs: number): string {
  const leftMs = expirationMs - timeMs;
  const ttl = leftMs > 0 ? Math.ceil(leftMs / 1_000) : Math.trunc(leftMs / 1_000);
  const left = ttl === 0 ? '' : `,"ttl":${ttl}`;
  return `,"expiration":"${showTime(expirationMs)}"${left}`;
}
