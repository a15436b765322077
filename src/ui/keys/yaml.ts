/** Formats JSON data as YAML, which is easier to read. */

import { stringify } from 'yaml';

/** Follows kubectl's layout, and quotes strings such as `no` that YAML 1.1 reads as other types. */
const OPTIONS = { compat: 'yaml-1.1', indentSeq: false, lineWidth: 0 } as const;

/** Formats an object or array. The result ends with a line break only if a string needs one. */
export function toYaml(value: object): string {
  return stringify(value, OPTIONS).replace(/(?<!\n *)\n$/, '');
}
