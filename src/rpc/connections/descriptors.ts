/**
 * Keeps accepted connections from using up the process's file descriptors, which the WAL, the store
 * and the peers need too.
 *
 * The system gives a new socket the lowest free descriptor (POSIX 2.14), so its number shows how
 * many are in use. The highest numbers are reserved, which needs no count across ports and threads:
 *
 *   0 ........ clients ........ | peers, probes | files, threads and outgoing connections | limit
 */

import type { Duplex } from 'node:stream';
import { DESCRIPTORS_RESERVED, ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { readFileLimit } from '../../base/proc-self.ts';

/** The part of the reserve that a connection must leave free. `peer` includes unknown callers. */
const SHARE_LEFT = { client: 1, peer: 0.5 } as const;

/** The limit on open files when it was last read; infinite if the system does not report it. */
let limit = 0;

/** Returns the descriptor of a TCP, Unix or TLS socket, or -1 for a closed or other stream. */
export function descriptorOf(stream: Duplex): number {
  return (stream as { readonly _handle?: { readonly fd?: number } | null })._handle?.fd ?? -1;
}

/** Returns an error if an accepted connection has a reserved descriptor, and must be closed. */
export function checkDescriptor(
  stream: Duplex,
  caller: keyof typeof SHARE_LEFT,
): KvorumError | undefined {
  const descriptor = descriptorOf(stream);
  const isAllowed = (): boolean =>
    descriptor < limit - SHARE_LEFT[caller] * Math.min(DESCRIPTORS_RESERVED, limit / 4);
  if (isAllowed()) return undefined;
  // An operator may have raised the limit.
  limit = readFileLimit() ?? (limit || Number.POSITIVE_INFINITY);
  if (isAllowed()) return undefined;
  const reason =
    `this node is near its limit of ${limit} open files: ` +
    'close unused connections, or raise the limit (ulimit -n)';
  return new KvorumError(ErrorCode.TooManyConnections, reason);
}
