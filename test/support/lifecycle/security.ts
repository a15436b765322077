/** The security modes, their certificates, and the clients that each mode must reject. */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { TlsClientSettings } from '../../../include/tls.ts';
import { createPeerAuthority } from '../tls/issued-peers.ts';

/** How a cluster is protected. */
export type Mode = {
  readonly name: string;
  /** `server`: clients need no certificate. `mutual`: clients and peers need one. */
  readonly tls: 'none' | 'server' | 'mutual';
  readonly hasAuth: boolean;
};

/** Every lifecycle operation runs in each of these. */
export const MODES: readonly Mode[] = [
  { name: 'no security', tls: 'none', hasAuth: false },
  { name: 'client TLS only', tls: 'server', hasAuth: false },
  { name: 'mutual TLS', tls: 'mutual', hasAuth: false },
  { name: 'authentication', tls: 'none', hasAuth: true },
  { name: 'mutual TLS and authentication', tls: 'mutual', hasAuth: true },
];

/** The administrator. */
export const ROOT_USER = { user: 'root', password: 'root-secret' } as const;

/** A user without permissions. */
export const GUEST_USER = { user: 'guest', password: 'guest-secret' } as const;

/** What a client presents. */
export type Credentials = {
  readonly tls?: TlsClientSettings | undefined;
  readonly user?: string;
  readonly password?: string;
};

/** A client that must be rejected, and the error that it must get at each kind of port. */
export type Intruder = {
  readonly name: string;
  readonly credentials: Credentials;
  readonly nativeError: RegExp;
  readonly gatewayError: RegExp;
};

/** A mode with its certificates. */
export type Security = Mode & {
  /** The certificate of every member. */
  readonly server: Readonly<Record<'certFile' | 'keyFile' | 'trustedCaFile', string>>;
  /** A client that may do everything. */
  readonly operator: Credentials;
  readonly intruders: readonly Intruder[];
};

/** Issues the certificates of a mode into a directory. */
export async function createSecurity(mode: Mode, directory: string): Promise<Security> {
  const [ours, theirs] = [join(directory, 'our-ca'), join(directory, 'other-ca')];
  for (const path of [ours, theirs]) mkdirSync(path);
  const issue = await createPeerAuthority(ours);
  const issueForeign = await createPeerAuthority(theirs);
  const { certFile, keyFile, trustedCaFile } = await issue('member');
  const server = { certFile: certFile!, keyFile: keyFile!, trustedCaFile: trustedCaFile! };
  const trust = { trustedCaFile: server.trustedCaFile };
  // The client's name is no user's, so its certificate alone does not authenticate it.
  const mutual = await issue('workstation', ['workstation.invalid']);
  const foreign = { ...(await issueForeign('root')), ...trust };
  const tls = { none: undefined, server: trust, mutual }[mode.tls];
  const login = mode.hasAuth ? ROOT_USER : {};

  const intruders: Intruder[] = [];
  const reject = (name: string, credentials: Credentials, error: RegExp, atGateway = error) =>
    intruders.push({ name, credentials, nativeError: error, gatewayError: atGateway });
  if (mode.tls !== 'none') {
    reject(
      'a plaintext client',
      login,
      /this port requires TLS/,
      /HTTP request to an HTTPS server/,
    );
  }
  if (mode.tls === 'mutual') {
    reject(
      'a client without a certificate',
      { ...login, tls: trust },
      /requires a client certificate/,
    );
    reject('a certificate of another CA', { ...login, tls: foreign }, /not signed by a trusted CA/);
  }
  if (mode.hasAuth) {
    reject('an anonymous client', { tls }, /user name is empty/);
    reject('a user without permissions', { ...GUEST_USER, tls }, /permission denied/);
  }
  return { ...mode, server, operator: { ...login, tls }, intruders };
}

/** Returns the flags that give credentials to `kvorum` or `etcdctl`. */
export function clientFlags({ tls, user, password }: Credentials): string[] {
  return [
    ...(tls === undefined ? [] : [`--cacert=${tls.trustedCaFile}`]),
    ...(tls?.certFile === undefined ? [] : [`--cert=${tls.certFile}`, `--key=${tls.keyFile}`]),
    ...(user === undefined ? [] : [`--user=${user}:${password}`]),
  ];
}
