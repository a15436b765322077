/** Helpers that build the keys under a recipe's name. */

import type { Bytes } from '../../../include/client.ts';
import { toBuffer } from '../requests/key-requests.ts';

/** Copies a key or value, so that the caller can modify the original. */
export function copyBytes(bytes: Bytes): Buffer {
  return typeof bytes === 'string' ? Buffer.from(bytes) : Buffer.from(toBuffer(bytes));
}

/** Returns the key `name/rest`. */
export function childKey(name: Bytes, rest: string): Buffer {
  return Buffer.concat([copyBytes(name), Buffer.from(`/${rest}`)]);
}
