/** The client's TLS flags. They match etcdctl's and accept its variables (ETCDCTL_CACERT). */

import type { TlsClientSettings } from '../../../include/tls.ts';
import type { FileSettings } from '../../tls/server-side.ts';
import { parseBoolean, readFlag, TAKES } from './flag-values.ts';

/** The TLS flags, which every command accepts. */
export const TLS_FLAGS = {
  cacert: { ...TAKES.file, describe: 'CA bundle used to verify server certificates' },
  cert: { ...TAKES.file, describe: 'client certificate (PEM) to present to servers' },
  key: { ...TAKES.file, describe: 'private key (PEM) of the client certificate' },
  'insecure-skip-tls-verify': {
    type: 'boolean',
    describe: 'do not verify server certificates (for tests only)',
  },
  'insecure-transport': {
    type: 'boolean',
    describe: 'use plaintext unless a flag or an endpoint selects TLS; =false requires TLS',
    defaultDescription: 'true',
  },
} as const;

/** Flag names that error messages use for the TLS files. */
export const TLS_FILE_FLAGS: FileSettings = {
  certFile: '--cert',
  keyFile: '--key',
  trustedCaFile: '--cacert',
  crlFile: '--crl',
};

/**
 * Reads the TLS flags. Returns undefined if none enables TLS; an endpoint's scheme still can.
 *
 * @param given returns a flag's value, as a string or a yargs boolean, or its variable's value
 * @throws UsageError
 */
export function readTls(
  given: (name: keyof typeof TLS_FLAGS) => string | boolean | undefined,
): TlsClientSettings | undefined {
  const text = (name: 'cacert' | 'cert' | 'key'): string | undefined => {
    const value = given(name);
    return typeof value === 'string' && value !== '' ? value : undefined;
  };
  const isOn = (name: 'insecure-skip-tls-verify' | 'insecure-transport'): boolean | undefined => {
    const value = given(name);
    return typeof value === 'string' ? readFlag(name, value, () => parseBoolean(value)) : value;
  };
  const files = { trustedCaFile: text('cacert'), certFile: text('cert'), keyFile: text('key') };
  const skipVerify = isOn('insecure-skip-tls-verify') ?? false;
  const isWanted = skipVerify || isOn('insecure-transport') === false;
  const hasFiles = Object.values(files).some((file) => file !== undefined);
  return isWanted || hasFiles ? { ...files, skipVerify } : undefined;
}
