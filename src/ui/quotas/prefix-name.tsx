/** Shows a prefix, key or user name in a table. */

import { fromBase64 } from '../api-client.ts';
import { truncate } from '../format.ts';
import { showKey } from '../key-text.ts';

/** Maximum characters shown. The tooltip has them all. */
const LENGTH_MAX = 70;

/** Converts base64 to the notation in which keys are typed. */
export function nameOf(base64: string): string {
  return showKey(fromBase64(base64));
}

export function PrefixName({ base64 }: { base64: string }) {
  const name = nameOf(base64);
  return name === '' ? (
    <em>All keys</em>
  ) : (
    <code class="prefix" title={name}>
      {truncate(name, LENGTH_MAX)}
    </code>
  );
}
