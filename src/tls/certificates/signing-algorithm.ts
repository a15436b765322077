/** Selects a key's signing algorithm. kvorum's keys are ECDSA, but an external CA may use RSA. */

import type { KeyObject, webcrypto } from 'node:crypto';

/** Maps OpenSSL's names of ECDSA curves to Web Crypto's. */
const CURVES: ReadonlyMap<string, string> = new Map([
  ['prime256v1', 'P-256'],
  ['secp384r1', 'P-384'],
  ['secp521r1', 'P-521'],
]);

/** Returns a key's Web Crypto algorithm, or undefined if kvorum cannot sign with the key. */
export function signingAlgorithm(
  key: KeyObject,
): webcrypto.EcKeyImportParams | webcrypto.RsaHashedImportParams | undefined {
  if (key.asymmetricKeyType === 'rsa') return { name: 'RSASSA-PKCS1-v1_5', hash: 'SHA-256' };
  const namedCurve = CURVES.get(key.asymmetricKeyDetails?.namedCurve ?? '');
  return namedCurve === undefined ? undefined : { name: 'ECDSA', namedCurve };
}
