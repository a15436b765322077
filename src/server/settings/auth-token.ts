/**
 * Parses the `auth-token` setting, in etcd's format: `simple` for tokens kept in the store, or
 * `jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=10m`.
 */

import { type JwtConfig, ServerError } from '../../../include/server.ts';
import { parseDuration } from '../../base/quantities.ts';

/** Default JWT lifetime, as in etcd. */
const TTL_DEFAULT = '5m';

/** Minimum JWT lifetime, because JWT expiry times are whole seconds. */
const TTL_MS_MIN = 1_000;

const FIELDS = ['pub-key', 'priv-key', 'sign-method', 'ttl'];

/**
 * Returns the JWT settings, or undefined for simple tokens. The key files are not read.
 *
 * @param label names the setting in errors
 * @throws ServerError
 */
export function readAuthToken(label: string, text: string): JwtConfig | undefined {
  if (text === 'simple') return undefined;
  const invalid = (reason: string): ServerError => new ServerError(`${label}: ${reason}`);
  const [kind, ...pairs] = text.split(',');
  if (kind !== 'jwt') {
    const form = 'jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=10m';
    throw invalid(`"${text}": expected simple, or ${form}`);
  }
  const fields = new Map<string, string>();
  for (const pair of pairs) {
    const [, name = '', value = ''] = /^([^=]*)=(.+)$/.exec(pair) ?? [];
    if (!FIELDS.includes(name)) {
      throw invalid(`"${pair}": expected NAME=VALUE, of ${FIELDS.join(', ')}`);
    }
    if (fields.has(name)) throw invalid(`${name} is given twice: give it once`);
    fields.set(name, value);
  }
  const ttl = fields.get('ttl') ?? TTL_DEFAULT;
  const ttlMs = parseDuration(ttl) ?? 0;
  if (ttlMs < TTL_MS_MIN)
    throw invalid(`ttl "${ttl}": expected a duration of at least 1s, such as 10m`);
  return {
    signMethod: fields.get('sign-method') ?? '',
    publicKeyFile: fields.get('pub-key'),
    privateKeyFile: fields.get('priv-key'),
    ttlMs,
  };
}
