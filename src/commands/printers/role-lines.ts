/**
 * Shows a role in the simple format. Deny rules and filtered ranges are kvorum extensions; a role
 * without them is printed exactly as by etcdctl 3.5.
 */

import type { RoleReply } from '../../../include/client.ts';
import {
  FROM_KEY,
  type KeySpan,
  type Permission,
  PermissionType,
} from '../../../include/kvstore.ts';
import { prefixEnd } from '../../client/requests/key-requests.ts';
import { line, type Text } from './printer.ts';

const BRACKET = Buffer.from(')');

/** Returns the lines of a role. */
export function roleLines({ permissions, filtersRanges }: RoleReply, name: string): Text {
  const section = (title: string, type: PermissionType, isDenial: boolean): Text => [
    `${title}:\n`,
    permissions
      .filter((rule) => rule.isDenial === isDenial && isFor(rule, type))
      .map((rule) => ['\t', line(Buffer.concat([describeKeys(rule), prefixHint(rule)]))]),
  ];
  const sections = (kind: string, isDenial: boolean): Text => [
    section(`${kind} Read`, PermissionType.Read, isDenial),
    section(`${kind} Write`, PermissionType.Write, isDenial),
  ];
  return [
    line(`Role ${name}`),
    sections('KV', false),
    permissions.some(({ isDenial }) => isDenial) ? sections('Denied', true) : [],
    filtersRanges ? 'Ranges: filtered\n' : [],
  ];
}

function isFor({ type }: Permission, wanted: PermissionType): boolean {
  return type === wanted || type === PermissionType.ReadWrite;
}

/**
 * Formats a permission's keys as etcdctl does, in raw bytes: `a`, `[a, b)` or `[a, <open ended>`.
 */
export function describeKeys({ key, rangeEnd }: KeySpan): Buffer {
  if (rangeEnd.length === 0) return key;
  const end = rangeEnd.equals(FROM_KEY) ? '<open ended>' : Buffer.concat([rangeEnd, BRACKET]);
  return Buffer.concat([Buffer.from('['), key, Buffer.from(', '), Buffer.from(end)]);
}

/** Returns the ` (prefix …)` suffix for a range that is a prefix; otherwise empty. */
function prefixHint({ key, rangeEnd }: KeySpan): Buffer {
  const isPrefix = !rangeEnd.equals(FROM_KEY) && rangeEnd.equals(prefixEnd(key));
  if (!isPrefix) return Buffer.alloc(0);
  return Buffer.concat([Buffer.from(' (prefix '), key, BRACKET]);
}
