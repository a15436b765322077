/**
 * Maps Go's cipher suite names, which etcd's flag uses, to OpenSSL's. The default suites are AEAD
 * with forward secrecy. As in Go, the others exist only for old clients.
 */

import { ErrorCode, KvorumError } from '../../include/rpc.ts';

/** The TLS 1.3 suites, cheapest first. As in Go, they are always enabled. */
const TLS13_SUITES = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
];

/** OpenSSL's names of the TLS 1.2 suites, best first. */
const NAMES: ReadonlyMap<string, string> = new Map([
  ['TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256', 'ECDHE-ECDSA-AES128-GCM-SHA256'],
  ['TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256', 'ECDHE-RSA-AES128-GCM-SHA256'],
  ['TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384', 'ECDHE-ECDSA-AES256-GCM-SHA384'],
  ['TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384', 'ECDHE-RSA-AES256-GCM-SHA384'],
  ['TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256', 'ECDHE-ECDSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305_SHA256', 'ECDHE-RSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305', 'ECDHE-ECDSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_RSA_WITH_CHACHA20_POLY1305', 'ECDHE-RSA-CHACHA20-POLY1305'],
  ['TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA', 'ECDHE-ECDSA-AES128-SHA'],
  ['TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA', 'ECDHE-RSA-AES128-SHA'],
  ['TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA', 'ECDHE-ECDSA-AES256-SHA'],
  ['TLS_ECDHE_RSA_WITH_AES_256_CBC_SHA', 'ECDHE-RSA-AES256-SHA'],
  ['TLS_ECDHE_ECDSA_WITH_AES_128_CBC_SHA256', 'ECDHE-ECDSA-AES128-SHA256'],
  ['TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA256', 'ECDHE-RSA-AES128-SHA256'],
  ['TLS_RSA_WITH_AES_128_GCM_SHA256', 'AES128-GCM-SHA256'],
  ['TLS_RSA_WITH_AES_256_GCM_SHA384', 'AES256-GCM-SHA384'],
  ['TLS_RSA_WITH_AES_128_CBC_SHA', 'AES128-SHA'],
  ['TLS_RSA_WITH_AES_256_CBC_SHA', 'AES256-SHA'],
  ['TLS_RSA_WITH_AES_128_CBC_SHA256', 'AES128-SHA256'],
]);

/** Number of leading NAMES entries offered by default: the ECDHE suites with AEAD. */
const SAFE_COUNT = 6;

/**
 * Returns the cipher list for OpenSSL.
 *
 * @param names empty for the safe defaults
 * @throws KvorumError BadCredentials if a name is unknown
 */
export function cipherList(names: readonly string[] = []): string {
  const chosen = names.filter((name) => !TLS13_SUITES.includes(name));
  if (names.length === 0)
    return [...TLS13_SUITES, ...[...NAMES.values()].slice(0, SAFE_COUNT)].join(':');
  const listed = chosen.map((name) => {
    const known = NAMES.get(name);
    if (known !== undefined) return known;
    const quoted = JSON.stringify(name);
    const text = `--cipher-suites: unknown cipher suite ${quoted}; try ${TLS13_SUITES[0]}`;
    throw new KvorumError(ErrorCode.BadCredentials, text);
  });
  return [...TLS13_SUITES, ...listed].join(':');
}
