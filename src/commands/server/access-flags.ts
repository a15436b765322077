/** CORS and host allowlist flags of the client port, for `kvorum serve` and `kvorum etcd`. */

import { type AccessRules, OPEN_ACCESS } from '../../../include/gateway.ts';
import type { Flags } from '../line/settings.ts';

/** The HTTP access flags. */
export const ACCESS_FLAGS = {
  cors: {
    type: 'string',
    requiresArg: true,
    describe: 'whose pages may ask over HTTP, such as https://example.com, comma separated',
    defaultDescription: '*',
  },
  'host-whitelist': {
    type: 'string',
    requiresArg: true,
    describe: 'by which names the node may be asked over HTTP without TLS, comma separated',
    defaultDescription: '*',
  },
} as const satisfies Flags;

/** Reads the HTTP access flags. An unset or empty flag allows everything. */
export function readAccess(
  flag: (name: string) => string | undefined,
  hasJson = true,
): AccessRules {
  const listOf = (name: string): string[] => (flag(name) || '*').split(',').filter(Boolean);
  return { ...OPEN_ACCESS, origins: listOf('cors'), hosts: listOf('host-whitelist'), hasJson };
}
