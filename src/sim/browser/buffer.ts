/** Browser shim for `node:buffer`: the `buffer` package, plus the functions that it lacks. */

import { Buffer } from 'node:buffer';

export { Buffer };

const decoder = new TextDecoder('utf-8', { fatal: true });

export function isUtf8(bytes: Uint8Array): boolean {
  try {
    decoder.decode(bytes);
    return true;
  } catch {
    return false;
  }
}
