/**
 * The client's transport: plaintext or TLS. All nodes use the same one, because redirects carry no
 * scheme. `https://` selects TLS and `http://` selects plaintext. Without a scheme, the client uses
 * TLS if it has TLS settings.
 */

import type { ClientOptions } from '../../../include/client.ts';
import { NO_LOG } from '../../../include/log.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import type { Clock } from '../../base/clock.ts';
import { type OpenStream, openTcp } from '../../rpc/connections/dial.ts';
import { LIBRARY_SETTINGS, TlsDialer } from '../../tls/dialer.ts';
import type { FileSettings } from '../../tls/server-side.ts';

/** A transport that opens streams to nodes. The owner must close it. */
export type ClientTransport = { readonly open: OpenStream; readonly close: () => void };

/**
 * Opens the transport that a client's endpoints require.
 *
 * @param names names of the TLS settings in error messages
 * @throws KvorumError BadEndpoint if TLS and plaintext endpoints are mixed; BadCredentials
 */
export function openTransport(
  { endpoints, tls }: Pick<ClientOptions, 'endpoints' | 'tls'>,
  clock: Clock,
  names: FileSettings = LIBRARY_SETTINGS,
): ClientTransport {
  if (!usesTls({ endpoints, tls })) return { open: openTcp, close: () => {} };
  return new TlsDialer(tls ?? {}, names, openTcp, { clock, log: NO_LOG });
}

/** Returns true if the endpoints use TLS. @throws KvorumError BadEndpoint if schemes are mixed */
export function usesTls({ endpoints, tls }: Pick<ClientOptions, 'endpoints' | 'tls'>): boolean {
  const schemes = endpoints.map((endpoint) => /^\s*(https?|unixs?):/i.exec(endpoint)?.[1]);
  const isSecure = schemes.some((scheme) => /s$/i.test(scheme ?? ''));
  const isPlain = schemes.some((scheme) => /[px]$/i.test(scheme ?? ''));
  if (isSecure && isPlain) {
    const reason =
      'some endpoints are https:// and others http://: use the same scheme for all of them';
    throw new KvorumError(ErrorCode.BadEndpoint, reason);
  }
  return isSecure || (!isPlain && tls !== undefined);
}
