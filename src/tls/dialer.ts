/**
 * The TLS dialer ("way out"). It opens a stream and starts TLS on it. Data written early is sent
 * only after the server's certificate is verified, and never if verification fails.
 */

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import type { Log } from '../../include/log.ts';
import { PEER_SERVER_NAME, type TlsClientSettings } from '../../include/tls.ts';
import type { Clock } from '../base/clock.ts';
import { type Credentials, openCredentials } from './credentials.ts';
import { tlsCode } from './error-messages.ts';
import { type AllowedNames, checkAllowedNames, isValidFor, namesOf } from './names.ts';
import { nodeTls } from './node-tls.ts';
import { isRevoked } from './revocation.ts';
import { Trust } from './secure-context.ts';
import { credentialFiles, type FileSettings } from './server-side.ts';
import { sliceWrites } from './sliced-writes.ts';

/** Opens a plaintext stream to a host or a `unix:PATH`. */
export type OpenPlain = (address: string, port: number, ip?: string) => Duplex;

/** The names of the client library's options in error messages. */
export const LIBRARY_SETTINGS: FileSettings = {
  certFile: 'tls.certFile',
  keyFile: 'tls.keyFile',
  trustedCaFile: 'tls.trustedCaFile',
  crlFile: 'tls.crlFile',
};

/** Handshake error codes which mean that the server does not use TLS. */
const NO_TLS_CODES = ['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG'];

/** Dialer options beyond those of an ordinary client. */
export type TlsDialerOptions = {
  /** Connect as a peer, selecting the server's peer settings by SNI. */
  readonly isPeer?: boolean;
  /** If the server does not use TLS, use plaintext on the next attempt. */
  readonly isPlainAllowed?: boolean;
  /** Names that the server's certificate must have. Any name is allowed if omitted. */
  readonly allowed?: AllowedNames;
};

/** The TLS dialer of one client or node. Close it when done. */
export class TlsDialer {
  readonly #settings: TlsClientSettings;
  readonly #credentials: Credentials;
  readonly #options: TlsDialerOptions;
  readonly #openPlain: OpenPlain;
  /** Addresses where the last attempt found no TLS. */
  readonly #plaintextEndpoints: Set<string> = new Set();

  /** @throws KvorumError BadCredentials */
  constructor(
    settings: TlsClientSettings,
    names: FileSettings,
    openPlain: OpenPlain,
    environment: { readonly clock: Clock; readonly log: Log },
    options: TlsDialerOptions = {},
  ) {
    this.#settings = settings;
    this.#options = options;
    this.#openPlain = openPlain;
    const trust = settings.skipVerify === true ? Trust.SkipVerify : Trust.Authorities;
    const files = credentialFiles(settings, names, trust);
    this.#credentials = openCredentials(files, environment.clock, environment.log);
  }

  /** Opens a stream. Implements OpenStream of src/rpc/connections/dial.ts. */
  readonly open = (address: string, port: number, ip?: string): Duplex => {
    const endpoint = `${address} ${port}`;
    const plain = this.#openPlain(address, port, ip);
    if (this.#plaintextEndpoints.delete(endpoint)) return plain;
    const stream: TLSSocket = nodeTls().connect({
      socket: plain as Socket,
      secureContext: this.#credentials.current.context,
      rejectUnauthorized: this.#settings.skipVerify !== true,
      checkServerIdentity: () => this.#check(stream, address),
      ...this.#serverName(address),
    });
    sliceWrites(stream);
    if (this.#options.isPlainAllowed === true) {
      stream.once('error', (cause) => {
        if (NO_TLS_CODES.includes(tlsCode(cause))) this.#plaintextEndpoints.add(endpoint);
      });
    }
    return stream;
  };

  /** Releases the credentials. */
  close(): void {
    this.#credentials.close();
  }

  /** Returns the SNI server name, which must not be an IP address. */
  #serverName(address: string): { readonly servername?: string } {
    if (this.#options.isPeer === true) return { servername: PEER_SERVER_NAME };
    const name = this.#settings.serverName ?? address;
    return /^[a-z0-9_.-]*[a-z][a-z0-9_.-]*$/i.test(name) ? { servername: name } : {};
  }

  /** Checks names and revocation, after OpenSSL has verified the chain. */
  #check(stream: TLSSocket, address: string): Error | undefined {
    const certificate = stream.getPeerX509Certificate();
    if (certificate === undefined) return new Error('the server presented no certificate');
    const { revocations } = this.#credentials.current;
    if (revocations !== undefined && isRevoked(revocations, certificate)) {
      return new Error('its certificate is revoked');
    }
    const { allowed } = this.#options;
    const reason = allowed && checkAllowedNames(certificate, allowed);
    if (reason !== undefined) return new Error(`its certificate is rejected: ${reason}`);
    const host = this.#settings.serverName ?? (address.startsWith('unix:') ? 'localhost' : address);
    if (isValidFor(certificate, host)) return undefined;
    const { hostnames, addresses } = namesOf(certificate);
    const names = [...hostnames, ...addresses].join(', ') || 'none';
    return new Error(`its certificate is not valid for ${host} (valid hosts: ${names})`);
  }
}
