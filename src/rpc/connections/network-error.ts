/** Translates socket error codes into messages that say what to do. */

import type { Server } from 'node:net';
import type { Log } from '../../../include/log.ts';
import { messageOf } from '../../base/errors.ts';
import { TLS_ERROR_MESSAGES, tlsCode } from '../../tls/error-messages.ts';

const MESSAGES: ReadonlyMap<string, string> = new Map([
  ['ECONNREFUSED', 'connection refused: is a node running there?'],
  ['ECONNRESET', 'connection reset by the other side'],
  ['EPIPE', 'connection closed by the other side'],
  [
    'ETIMEDOUT',
    'connection timed out: check that the host is up and that no firewall blocks the port',
  ],
  ['EHOSTUNREACH', 'no route to that host'],
  ['ENETUNREACH', 'no route to that network'],
  ['ENOTFOUND', 'no such host name: check the spelling'],
  ['EAI_AGAIN', 'the DNS server did not respond'],
  ['EADDRINUSE', 'the port is in use: stop the process that uses it, or choose another port'],
  [
    'EADDRNOTAVAIL',
    "no such address on this machine: check the node's listen address or its line in nodes.conf",
  ],
  ['EACCES', 'permission denied: ports below 1024 need privileges'],
  ['EMFILE', 'no free file descriptor: raise the limit (ulimit -n)'],
]);

/** Returns an error's system code, such as `ECONNREFUSED`, or undefined if it has none. */
export function systemCode(cause: unknown): string | undefined {
  if (!(cause instanceof Error) || !('code' in cause)) return undefined;
  return String(cause.code);
}

/**
 * Returns a readable description of a socket error.
 *
 * @param otherwise returned if `cause` is null or undefined
 */
export function describeNetworkError(cause: unknown, otherwise: string): string {
  if (cause === undefined || cause === null) return otherwise;
  const code = systemCode(cause);
  if (code !== undefined)
    return MESSAGES.get(code) ?? TLS_ERROR_MESSAGES.get(tlsCode(cause)) ?? code;
  return messageOf(cause);
}

/** Returns what to append to the error of a port that cannot be opened, or an empty string. */
export function bindRemedy(cause: unknown): string {
  if (systemCode(cause) !== 'EADDRNOTAVAIL') return '';
  return '; if the address is behind NAT, give `kvorum serve` the local one with --bind';
}

/** Logs the failed accepts of a listening server. Without a listener, one would end the thread. */
export function logAcceptErrors(server: Server, log: Log): void {
  server.on('error', (cause) => {
    log.error('accept failed', { reason: describeNetworkError(cause, 'unknown') });
  });
}
