/** Authentication flags: password hashing and tokens. */

import { BCRYPT_COST, BCRYPT_COST_MAX, BCRYPT_COST_MIN } from '../../base/passwords/passwords.ts';
import type { AuthenticatorOptions } from '../../node/admit/authenticator.ts';
import { TOKEN_TTL_MS } from '../../node/identity/token-expiry.ts';
import { CommandError, ExitCode } from '../line/errors.ts';
import type { Flags } from '../line/settings.ts';
import { readAuthToken } from '../../server/settings/auth-token.ts';

/** Authentication flags of `kvorum serve` and `kvorum dev`. */
export const AUTH_FLAGS = {
  'bcrypt-cost': {
    type: 'string',
    requiresArg: true,
    describe: 'how much work hashes of new passwords are: one more is twice as much',
    defaultDescription: String(BCRYPT_COST),
  },
  'auth-token': {
    type: 'string',
    requiresArg: true,
    describe: 'simple, or jwt,pub-key=FILE,priv-key=FILE,sign-method=RS256,ttl=10m',
    defaultDescription: 'simple',
  },
  'auth-token-ttl': {
    type: 'string',
    requiresArg: true,
    describe: 'seconds that a simple token is good for after its last use',
    defaultDescription: String(TOKEN_TTL_MS / 1_000),
  },
} as const satisfies Flags;

/** Reads the client authentication settings. @throws CommandError, NodeFault */
export function readAuthOptions(
  flag: (name: keyof typeof AUTH_FLAGS) => string | undefined,
): AuthenticatorOptions {
  const jwt = readAuthToken(flag('auth-token'));
  const bcryptCost = readBcryptCost(flag('bcrypt-cost'));
  return { tokenTtlMs: readTokenTtlMs(flag('auth-token-ttl')), jwt, bcryptCost };
}

/** Parses `--bcrypt-cost`. @throws CommandError */
export function readBcryptCost(text: string | undefined): number {
  if (text === undefined) return BCRYPT_COST;
  const cost = /^\d{1,2}$/.test(text) ? Number(text) : 0;
  if (cost >= BCRYPT_COST_MIN && cost <= BCRYPT_COST_MAX) return cost;
  const expected = `a whole number from ${BCRYPT_COST_MIN} to ${BCRYPT_COST_MAX}`;
  throw new CommandError(ExitCode.Error, `--bcrypt-cost "${text}": expected ${expected}`);
}

/** Parses `--auth-token-ttl`, given in seconds, into milliseconds. @throws CommandError */
export function readTokenTtlMs(text: string | undefined): number {
  if (text === undefined) return TOKEN_TTL_MS;
  const seconds = /^\d{1,9}$/.test(text) ? Number(text) : 0;
  if (seconds > 0) return seconds * 1_000;
  const reason = `--auth-token-ttl "${text}": expected seconds, a whole number from 1`;
  throw new CommandError(ExitCode.Error, reason);
}
