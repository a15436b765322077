/**
 * The way out: opens a stream, and TLS on it. What is written at once leaves when the other side's
 * certificate was verified, and never when it was not.
 */

import type { Socket } from 'node:net';
import type { Duplex } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import type { Log } from '../../include/log.ts';
import { PEER_SERVER_NAME, type TlsClientSettings } from '../../include/tls.ts';
import type { Clock } from '../clock.ts';
import { type Credentials, openCredentials } from './credentials.ts';
import { tlsCode } from './fault-words.ts';
import { type AllowedNames, isValidFor, namesOf, refuseNames } from './names.ts';
import { nodeTls } from './node-tls.ts';
import { isRevoked } from './revocation.ts';
import { Trust } from './secure-context.ts';
import { credentialFiles, type FileSettings } from './server-side.ts';

/** Opens a stream in clear, to a host or a `unix:PATH`. */
export type OpenPlain = (address: string, port: number) => Duplex;

/** The options of the client library, as errors name them. */
export const LIBRARY_SETTINGS: FileSettings = {
  certFile: 'tls.certFile',
  keyFile: 'tls.keyFile',
  trustedCaFile: 'tls.trustedCaFile',
  crlFile: 'tls.crlFile',
};

/** Codes of a handshake that met somebody who speaks no TLS. */
const NO_TLS_CODES = ['ERR_SSL_WRONG_VERSION_NUMBER', 'ERR_SSL_PACKET_LENGTH_TOO_LONG'];

/** How a way out differs from that of a client. */
export type WayOutOptions = {
  /** As a peer: asks for the settings of peers. */
  readonly isPeer?: boolean;
  /** Goes on in clear, at the next attempt, where no TLS is spoken. */
  readonly isPlainAllowed?: boolean;
  /** Names that the server's certificate must have; any when left out. */
  readonly allowed?: AllowedNames;
};

/** The way out of one client or node. Close it when nobody needs it any more. */
export class WayOut {
  readonly #settings: TlsClientSettings;
  readonly #credentials: Credentials;
  readonly #options: WayOutOptions;
  readonly #openPlain: OpenPlain;
  /** Where the last attempt found no TLS. */
  readonly #plainPlaces: Set<string> = new Set();

  /** @throws KvorumError BadCredentials */
  constructor(
    settings: TlsClientSettings,
    names: FileSettings,
    openPlain: OpenPlain,
    machine: { readonly clock: Clock; readonly log: Log },
    options: WayOutOptions = {},
  ) {
    this.#settings = settings;
    this.#options = options;
    this.#openPlain = openPlain;
    const trust = settings.skipVerify === true ? Trust.Anybody : Trust.Authorities;
    const files = credentialFiles(settings, names, trust);
    this.#credentials = openCredentials(files, machine.clock, machine.log);
  }

  /** Opens a stream: an OpenStream of src/rpc/dial.ts. */
  readonly open = (address: string, port: number): Duplex => {
    const place = `${address} ${port}`;
    const plain = this.#openPlain(address, port);
    if (this.#plainPlaces.delete(place)) return plain;
    const stream: TLSSocket = nodeTls().connect({
      socket: plain as Socket,
      secureContext: this.#credentials.current.context,
      rejectUnauthorized: this.#settings.skipVerify !== true,
      checkServerIdentity: () => this.#check(stream, address),
      ...this.#serverName(address),
    });
    if (this.#options.isPlainAllowed === true) {
      stream.once('error', (cause) => {
        if (NO_TLS_CODES.includes(tlsCode(cause))) this.#plainPlaces.add(place);
      });
    }
    return stream;
  };

  /** Looks at the files no more. */
  close(): void {
    this.#credentials.close();
  }

  /** What is asked for; an IP address is no name. */
  #serverName(address: string): { readonly servername?: string } {
    if (this.#options.isPeer === true) return { servername: PEER_SERVER_NAME };
    const name = this.#settings.serverName ?? address;
    return /^[a-z0-9_.-]*[a-z][a-z0-9_.-]*$/i.test(name) ? { servername: name } : {};
  }

  /** The chain is verified; what is left are names and revocations. */
  #check(stream: TLSSocket, address: string): Error | undefined {
    const certificate = stream.getPeerX509Certificate();
    if (certificate === undefined) return new Error('it showed no certificate');
    const { revocations } = this.#credentials.current;
    if (revocations !== undefined && isRevoked(revocations, certificate)) {
      return new Error('its certificate is revoked');
    }
    const { allowed } = this.#options;
    const why = allowed && refuseNames(certificate, allowed);
    if (why !== undefined) return new Error(`its certificate is rejected: ${why}`);
    const host = this.#settings.serverName ?? (address.startsWith('unix:') ? 'localhost' : address);
    if (isValidFor(certificate, host)) return undefined;
    const { hostnames, addresses } = namesOf(certificate);
    const names = [...hostnames, ...addresses].join(', ') || 'no host at all';
    return new Error(`its certificate is not valid for ${host}, but for ${names}`);
  }
}
