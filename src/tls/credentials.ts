/**
 * TLS credentials with hot reload. Changed files are read once they have stopped changing, and
 * apply from the next handshake. Invalid files are rejected and logged, and the previous
 * credentials stay in use. The trust anchors are updated when a CA expires or becomes valid.
 */

import { CERTIFICATE_WARNING_DAYS } from '../../include/certificates.ts';
import type { Log } from '../../include/log.ts';
import { TLS_RELOAD_MS } from '../../include/tls.ts';
import type { Clock, Timer } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { FilePoller } from './file-poller.ts';
import { subjectOf } from './pem-files.ts';
import {
  type CredentialFiles,
  type LoadedCredentials,
  loadCredentials,
  withAnchorsAt,
} from './secure-context.ts';

const DAY_MS = 24 * 3_600_000;

/** Open credentials by their settings, so that shared files are polled and logged only once. */
const shared: WeakMap<Clock, Map<string, Credentials>> = new WeakMap();

/**
 * Loads credentials, or shares those already open for the same files and settings.
 *
 * @throws KvorumError BadCredentials
 */
export function openCredentials(files: CredentialFiles, clock: Clock, log: Log): Credentials {
  const open = shared.getOrInsertComputed(clock, () => new Map<string, Credentials>());
  const name = JSON.stringify(files, (key, value) => (key === 'setting' ? undefined : value));
  const credentials = open.getOrInsertComputed(
    name,
    () => new Credentials(files, clock, log, () => open.delete(name)),
  );
  credentials.referenceCount += 1;
  return credentials;
}

/** Reference-counted TLS credentials. Each user must close them when done. */
export class Credentials {
  /** The result of the last successful load. */
  current: LoadedCredentials;
  referenceCount = 0;
  /** Called when `current` has been replaced. */
  readonly onChange: Set<() => void> = new Set();

  readonly #files: CredentialFiles;
  readonly #poller: FilePoller;
  readonly #clock: Clock;
  readonly #log: Log;
  readonly #ticker: Timer;
  #warnedMs = Number.NEGATIVE_INFINITY;
  readonly #onClosed: () => void;

  /** See `openCredentials`. */
  constructor(files: CredentialFiles, clock: Clock, log: Log, onClosed: () => void) {
    this.#files = files;
    this.#onClosed = onClosed;
    const { certFile, keyFile, trustedCaFile, crlFile, separation } = files;
    const authorities = separation
      ? [separation.clientCaFile, separation.peerCaFile]
      : [trustedCaFile];
    const named = [certFile, keyFile, ...authorities, crlFile];
    this.#poller = new FilePoller(named.flatMap((file) => file?.path ?? []));
    this.#clock = clock;
    this.#log = log;
    this.current = loadCredentials(files, clock.wallMs());
    this.#warn();
    this.#ticker = clock.every(TLS_RELOAD_MS, () => this.#tick());
  }

  /** Releases one reference. Stops polling the files when none is left. */
  close(): void {
    this.referenceCount -= 1;
    if (this.referenceCount > 0) return;
    this.#ticker.cancel();
    this.#onClosed();
  }

  #tick(): void {
    this.#warn();
    const renewed = withAnchorsAt(this.current, this.#clock.wallMs());
    if (renewed !== this.current) this.#replace(renewed);
    if (!this.#poller.hasChanged()) return;
    let loaded: LoadedCredentials;
    try {
      loaded = loadCredentials(this.#files, this.#clock.wallMs());
    } catch (cause) {
      const reason = messageOf(cause);
      this.#log.error('new credentials refused, the old ones go on', { reason });
      this.#poller.retryLater();
      return;
    }
    this.#log.info('credentials read again', { files: this.#poller.paths.join(' ') });
    this.#replace(loaded);
  }

  #replace(loaded: LoadedCredentials): void {
    this.current = loaded;
    this.#warnedMs = Number.NEGATIVE_INFINITY;
    this.#warn();
    for (const listener of this.onChange) listener();
  }

  /** Warns at most once a day about a certificate that expires soon, a bad CA or an old CRL. */
  #warn(): void {
    const { certificate, revocations, weakAuthority, anchors } = this.current;
    const nowMs = this.#clock.wallMs();
    if (nowMs - this.#warnedMs < DAY_MS) return;
    this.#warnedMs = nowMs;
    const endMs = certificate ? Date.parse(certificate.validTo) : Number.POSITIVE_INFINITY;
    const leftMs = endMs - nowMs;
    if (leftMs < CERTIFICATE_WARNING_DAYS * DAY_MS) {
      const daysLeft = Math.floor(leftMs / DAY_MS);
      this.#log.warn('certificate ends soon', { file: this.#files.certFile?.path, daysLeft });
    }
    if (weakAuthority !== undefined) {
      const file = this.#files.trustedCaFile?.path;
      this.#log.warn('trusted CA is too weak', { file, subject: subjectOf(weakAuthority) });
    }
    for (const authority of anchors?.invalid ?? []) {
      const file = this.#files.trustedCaFile?.path;
      const { validFrom, validTo } = authority;
      const fields = { file, subject: subjectOf(authority), validFrom, validTo };
      this.#log.warn('trusted CA is expired or not yet valid', fields);
    }
    const { nextUpdateMs = Number.POSITIVE_INFINITY } = revocations ?? {};
    if (nextUpdateMs < nowMs) {
      const outdated = new Date(nextUpdateMs).toISOString();
      this.#log.warn('revocation list out of date', { file: this.#files.crlFile?.path, outdated });
    }
  }
}
