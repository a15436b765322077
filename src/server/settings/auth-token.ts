/**
 * Parses etcd's `--auth-token` flag: `simple` for tokens kept in the store, or
 * `jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=10m`.
 */

import { parseGoDuration } from '../../base/go-duration.ts';
import { Jwt, readKeyFile } from '../../node/identity/jwt.ts';
import { CommandError, ExitCode } from '../../commands/line/errors.ts';

/** Default JWT lifetime, as in etcd. */
const TTL_DEFAULT = '5m';

/** Minimum JWT lifetime, because JWT expiry times are whole seconds. */
const TTL_MS_MIN = 1_000;

const FIELDS = ['pub-key', 'priv-key', 'sign-method', 'ttl'];

/** Parses `--auth-token`. Returns undefined for simple tokens. @throws CommandError, NodeFault */
export function readAuthToken(text = 'simple'): Jwt | undefined {
  if (text === 'simple') return undefined;
  const [kind, ...pairs] = text.split(',');
  if (kind !== 'jwt') {
    const form = 'jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=10m';
    throw flagError(`"${text}": expected simple, or ${form}`);
  }
  const fields = new Map<string, string>();
  for (const pair of pairs) {
    const [, name = '', value = ''] = /^([^=]*)=(.+)$/.exec(pair) ?? [];
    if (!FIELDS.includes(name)) {
      throw flagError(`"${pair}": expected NAME=VALUE, of ${FIELDS.join(', ')}`);
    }
    if (fields.has(name)) throw flagError(`${name} is given twice: give it once`);
    fields.set(name, value);
  }
  const [publicPath, privatePath] = [fields.get('pub-key'), fields.get('priv-key')];
  return new Jwt({
    signMethod: fields.get('sign-method') ?? '',
    publicKey: publicPath === undefined ? undefined : readKeyFile('pub-key', publicPath),
    privateKey: privatePath === undefined ? undefined : readKeyFile('priv-key', privatePath),
    ttlMs: readTtlMs(fields.get('ttl') ?? TTL_DEFAULT),
  });
}

function readTtlMs(text: string): number {
  let ttlMs = 0;
  try {
    ttlMs = parseGoDuration(text);
  } catch {
    // Reported below, with the same message as a TTL that is too short.
  }
  if (ttlMs >= TTL_MS_MIN) return ttlMs;
  throw flagError(`ttl "${text}": expected a duration from 1s on, such as 10m`);
}

function flagError(text: string): CommandError {
  return new CommandError(ExitCode.Error, `--auth-token: ${text}`);
}
