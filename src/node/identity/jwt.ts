/**
 * Stateless JWT tokens, compatible with etcd's --auth-token=jwt. The claims are `username`,
 * `revision` (the auth revision at login) and `exp`. Nothing is stored. A password change
 * invalidates the user's tokens, as it does the user's connections.
 *
 * Keys are reloaded when their files change, like certificates (src/tls/credentials.ts). A new key
 * invalidates the tokens signed with the old one.
 *
 * Limit: at most VERIFIED_MAX verified tokens are cached. The oldest is evicted first.
 */

import { createPrivateKey, createPublicKey, createSecretKey, type KeyObject } from 'node:crypto';
import { USER_FILE_BYTES_MAX } from '../../../include/input.ts';
import type { Identity } from '../../../include/kvstore.ts';
import type { Log } from '../../../include/log.ts';
import { FaultKind, NodeFault } from '../../../include/node.ts';
import { TLS_RELOAD_MS } from '../../../include/tls.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { codeTextOf } from '../../base/errors.ts';
import { normalizePem } from '../../base/pem.ts';
import { readUserBytes } from '../../base/user-file.ts';
import { FilePoller } from '../../tls/file-poller.ts';

/** Maximum number of cached tokens, about 300 bytes each. */
const VERIFIED_MAX = 10_000;

/** Minimum size of an RSA key in bits (RFC 7518, 3.3). */
const RSA_BITS_MIN = 2_048;

/** The curve that each signing method requires. The other asymmetric methods use RSA. */
const KEY_KINDS: Readonly<Record<string, string>> = {
  ES256: 'prime256v1',
  ES384: 'secp384r1',
  ES512: 'secp521r1',
  EdDSA: 'ed25519',
};

/** The supported signing methods (etcd's `sign-method`). */
export const JWT_METHODS = [
  ...['RS256', 'RS384', 'RS512', 'PS256', 'PS384', 'PS512', 'ES256', 'ES384', 'ES512'],
  ...['HS256', 'HS384', 'HS512', 'EdDSA'],
] as const;

/** A key file named in --auth-token, and its content. */
export type KeyFile = { readonly path: string; readonly content: Buffer };

/** JWT settings, corresponding to the fields of etcd's --auth-token. */
export type JwtSettings = {
  readonly signMethod: string;
  /** PEM. Derived from the private key if omitted. The HS methods have no public key. */
  readonly publicKey?: KeyFile | undefined;
  /** PEM, or any bytes for the HS methods. If omitted, tokens are verified but not issued. */
  readonly privateKey?: KeyFile | undefined;
  readonly ttlMs: number;
};

/** The result of verifying a token. */
export type VerifiedToken = {
  readonly identity: Identity;
  readonly expiresAtMs: number;
  /** The key that verified the token. */
  readonly key: KeyObject;
};

/** Signs and verifies tokens. */
export class Jwt {
  readonly #settings: JwtSettings;
  readonly #files: FilePoller;
  #keys: Keys;
  readonly #verified: Map<string, VerifiedToken> = new Map();

  /** @throws NodeFault if a key is missing, is invalid, or does not suit the signing method */
  constructor(settings: JwtSettings) {
    const { publicKey, privateKey } = settings;
    this.#settings = settings;
    this.#files = new FilePoller([publicKey, privateKey].flatMap((file) => file?.path ?? []));
    this.#keys = keysOf(settings);
  }

  /** Reloads the keys whenever their files change, until the returned timer is cancelled. */
  watchKeyFiles(clock: Pick<Clock, 'every'>, log: Log): Timer {
    return clock.every(TLS_RELOAD_MS, () => {
      if (!this.#files.hasChanged()) return;
      try {
        this.#reload();
      } catch (cause) {
        if (!(cause instanceof NodeFault)) throw cause;
        log.error('new keys of tokens refused, the old ones go on', { reason: cause.message });
        this.#files.retryLater();
        return;
      }
      log.info('keys of tokens read again', { files: this.#files.paths.join(' ') });
    });
  }

  /** Returns a signed token, or undefined if there is no signing key. */
  async sign(identity: Identity, wallMs: number): Promise<string | undefined> {
    const { signing } = this.#keys;
    if (signing === undefined) return undefined;
    const { SignJWT } = await import('jose');
    const { signMethod, ttlMs } = this.#settings;
    return new SignJWT({ username: identity.user, revision: identity.authRevision })
      .setProtectedHeader({ alg: signMethod, typ: 'JWT' })
      .setExpirationTime(Math.floor((wallMs + ttlMs) / 1_000))
      .sign(signing);
  }

  /** Returns whether a verified token is still valid: not expired, and its key not replaced. */
  isValid({ expiresAtMs, key }: VerifiedToken, wallMs: number): boolean {
    return wallMs < expiresAtMs && key === this.#keys.verifying;
  }

  /** Returns the cached verification of a token, if there is one and it is still valid. */
  cached(token: string, wallMs: number): VerifiedToken | undefined {
    const cached = this.#verified.get(token);
    if (cached === undefined || this.isValid(cached, wallMs)) return cached;
    this.#verified.delete(token);
    return undefined;
  }

  /** Verifies a token. Returns undefined if its signature or claims are invalid or it expired. */
  async read(token: string, wallMs: number): Promise<VerifiedToken | undefined> {
    const { jwtVerify } = await import('jose');
    const key = this.#keys.verifying;
    const algorithms = [this.#settings.signMethod];
    const options = { algorithms, currentDate: new Date(wallMs), requiredClaims: ['exp'] };
    const found = await jwtVerify(token, key, options).catch(() => undefined);
    const { username, revision, exp = 0 } = found?.payload ?? {};
    if (typeof username !== 'string' || !Number.isSafeInteger(revision)) return undefined;
    const identity = { user: username, authRevision: Number(revision), isVouchedFor: false };
    const verified = { identity, expiresAtMs: exp * 1_000, key };
    this.#verified.set(token, verified);
    if (this.#verified.size > VERIFIED_MAX) {
      const [oldest] = this.#verified.keys();
      this.#verified.delete(oldest!);
    }
    return verified;
  }

  /** Reloads the keys. @throws NodeFault, in which case the old keys stay in use */
  #reload(): void {
    const { publicKey, privateKey, ...options } = this.#settings;
    const keys = keysOf({
      ...options,
      publicKey: publicKey && readKeyFile('pub-key', publicKey.path),
      privateKey: privateKey && readKeyFile('priv-key', privateKey.path),
    });
    // Rewriting a file with the same key must not invalidate tokens.
    const isSame = keys.verifying.equals(this.#keys.verifying);
    this.#keys = isSame ? { ...keys, verifying: this.#keys.verifying } : keys;
  }
}

/** Reads a key file named in --auth-token. @throws NodeFault */
export function readKeyFile(field: 'pub-key' | 'priv-key', path: string): KeyFile {
  try {
    return { path, content: readUserBytes(path) };
  } catch (cause) {
    const code = codeTextOf(cause);
    const reason = code === 'EFBIG' ? `it exceeds ${USER_FILE_BYTES_MAX} bytes` : code;
    const what = `${field} ${path} cannot be read (${reason})`;
    throw fault(what, 'specify a file that this user can read', cause);
  }
}

type Keys = { readonly signing: KeyObject | undefined; readonly verifying: KeyObject };

function keysOf(settings: JwtSettings): Keys {
  const { signMethod } = settings;
  if (!JWT_METHODS.some((method) => method === signMethod)) {
    throw fault(`sign-method "${signMethod}" is unknown`, `use one of ${JWT_METHODS.join(', ')}`);
  }
  return signMethod.startsWith('HS') ? secretOf(settings) : pairOf(settings);
}

function secretOf({ signMethod, privateKey }: JwtSettings): Keys {
  if (privateKey === undefined) {
    throw fault(
      'priv-key is missing',
      `specify the file that holds the ${signMethod} signing secret`,
    );
  }
  const { path, content } = privateKey;
  if (content.length === 0) throw fault(`priv-key ${path} is empty`, 'write a secret to the file');
  const secret = createSecretKey(content);
  return { signing: secret, verifying: secret };
}

function pairOf({ signMethod, publicKey, privateKey }: JwtSettings): Keys {
  const signing = privateKey && keyOf('priv-key', privateKey, signMethod, createPrivateKey);
  const verifying = publicKey && keyOf('pub-key', publicKey, signMethod, createPublicKey);
  const own = signing && createPublicKey(signing);
  if (verifying !== undefined && own !== undefined && !own.equals(verifying)) {
    const what = `pub-key ${publicKey?.path} does not match priv-key ${privateKey?.path}`;
    throw fault(what, 'specify the two files of the same key pair');
  }
  const either = verifying ?? own;
  if (either !== undefined) return { signing, verifying: either };
  throw fault('pub-key and priv-key are missing', 'specify at least one of them');
}

function keyOf(
  field: 'pub-key' | 'priv-key',
  { path, content }: KeyFile,
  signMethod: string,
  read: (content: Buffer) => KeyObject,
): KeyObject {
  const expected = KEY_KINDS[signMethod] ?? 'rsa';
  const remedy = `specify a PEM ${field === 'pub-key' ? 'public' : 'private'} key (${expected})`;
  let key: KeyObject;
  try {
    key = read(normalizePem(content));
  } catch (cause) {
    throw fault(`${field} ${path} does not contain a valid key`, remedy, cause);
  }
  const { namedCurve, modulusLength = RSA_BITS_MIN } = key.asymmetricKeyDetails ?? {};
  const kind = namedCurve ?? key.asymmetricKeyType;
  if (kind !== expected) {
    throw fault(
      `${field} ${path} has key type ${kind}, which ${signMethod} does not support`,
      remedy,
    );
  }
  if (modulusLength >= RSA_BITS_MIN) return key;
  const what = `${field} ${path} has ${modulusLength} bits`;
  throw fault(what, `use a key of at least ${RSA_BITS_MIN} bits`);
}

function fault(what: string, remedy: string, cause?: unknown): NodeFault {
  return new NodeFault(FaultKind.Configuration, what, { path: '--auth-token', remedy, cause });
}
