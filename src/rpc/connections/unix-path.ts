/** Unix domain sockets. Their address has the form `unix:PATH` and no port. */

import { lstatSync, unlinkSync } from 'node:fs';
import type { ListenOptions } from 'node:net';

const PREFIX = 'unix:';

/**
 * Connections that may wait to be accepted; the kernel lowers it to `somaxconn`, as for etcd.
 * Beyond Node's default of 511, a client in a burst would wait a second to retransmit its SYN.
 */
const BACKLOG = 65_535;

/** Returns the address of the Unix domain socket at `path`, which may be relative. */
export function unixAddress(path: string): string {
  return `${PREFIX}${path}`;
}

/** Returns the path of a Unix domain socket's address, or undefined if the address is a host. */
export function unixPath(address: string): string | undefined {
  return address.startsWith(PREFIX) ? address.slice(PREFIX.length) : undefined;
}

/**
 * Returns the options for Node's `listen`. As in etcd, an existing socket file is assumed to be
 * stale and is deleted; the directory lock is what protects a node's data.
 *
 * @param isDualStack bind a wildcard address as Go does: for IPv4 and, if available, IPv6
 */
export function listenOptions(address: string, port: number, isDualStack = false): ListenOptions {
  const backlog = BACKLOG;
  if (isDualStack && (address === '0.0.0.0' || address === '::')) return { port, backlog };
  const path = unixPath(address);
  if (path === undefined) return { host: address, port, backlog };
  if (lstatSync(path, { throwIfNoEntry: false })?.isSocket() === true) unlinkSync(path);
  return { path, backlog };
}
