/**
 * Formats an address and port for display: IPv6 addresses in brackets, and Unix domain sockets as
 * `unix://PATH`.
 */

import { unixPath } from './unix-path.ts';

/** Returns `address:port`, or `unix://PATH` for a Unix domain socket. */
export function remoteName(address: string, port: number): string {
  const path = unixPath(address);
  if (path !== undefined) return `unix://${path}`;
  return address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
}
