/**
 * Recognizes the name of a security setting. etcd ignores a config key or an environment variable
 * that it does not know. kvorum refuses to start if the setting may be meant to protect the server.
 */

import { closestMatch } from '../line/suggestions.ts';
import { ETCD_FLAGS } from './flags.ts';

const SECURITY_TERMS =
  /tls|ssl|cert|crl|cipher|secur|trust|allowed|whitelist|cors|auth|crypt|jwt|audit|\b(?:ca|cn)\b/;

/**
 * Returns true if a name contains a security term, or is a misspelling of a flag that does.
 *
 * @param name in lower case, with dashes; a nested key of the config file includes its path
 */
export function isSecuritySetting(name: string): boolean {
  return [name, closestMatch(name, ETCD_FLAGS.keys()) ?? ''].some((each) =>
    SECURITY_TERMS.test(each),
  );
}

/** Returns the error text for an unknown security setting, quoted as the user wrote it. */
export function unknownSecuritySetting(setting: string): string {
  const remedy = "correct or remove it (see 'kvorum etcd --help')";
  return `unknown security setting ${setting}: kvorum cannot enforce it; ${remedy}`;
}
