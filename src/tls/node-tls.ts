/** Node's TLS and crypto modules, loaded on first use: most starts need neither. */

import { createRequire } from 'node:module';

/** Any path will do for a built-in module, and a bundle may have no import.meta.url. */
const load = (name: string) => createRequire(process.execPath)(name);

/** Returns `node:tls`, loading it on first use. */
export function nodeTls(): typeof import('node:tls') {
  return load('node:tls');
}

/** Returns `node:crypto`, loading it on first use. */
export function nodeCrypto(): typeof import('node:crypto') {
  return load('node:crypto');
}
