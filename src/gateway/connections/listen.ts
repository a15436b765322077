/** Opens a listening port for etcd clients. */

import type { Server } from 'node:net';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import { bindRemedy } from '../../rpc/connections/network-error.ts';
import { listenOptions } from '../../rpc/connections/unix-path.ts';

/** An address on which a gateway listens. */
export type ListenAddress = {
  /** A host name, an IP address, or `unix:PATH` for a Unix domain socket. */
  readonly host: string;
  /** 1 to 65535, or 0 for any free port. */
  readonly port: number;
  /** Whether the port uses the gateway's TLS settings. Defaults to plaintext. */
  readonly isSecure?: boolean | undefined;
  /** Whether a port with TLS also serves plaintext. Defaults to false. */
  readonly acceptsPlain?: boolean | undefined;
  /** Whether a wildcard address covers both IPv4 and IPv6. Defaults to false. */
  readonly isDualStack?: boolean | undefined;
  /** Whether the port serves only metrics and health, to any client. Defaults to false. */
  readonly isForMetrics?: boolean | undefined;
  /** Whether other threads share the port and its connections (SO_REUSEPORT). */
  readonly isShared?: boolean | undefined;
};

/** Opens a port and resolves with its number. Rejects with the address and the cause. */
export function listen(server: Server, listenAddress: ListenAddress): Promise<number> {
  const { host, port, isDualStack, isShared: reusePort = false } = listenAddress;
  return new Promise((resolve, reject) => {
    const onError = (cause: Error): void => {
      const where = formatEndpoint(host, port);
      const reason = `cannot listen for clients on ${where}: ${cause.message}${bindRemedy(cause)}`;
      reject(new Error(reason, { cause }));
    };
    server.once('error', onError);
    server.listen({ ...listenOptions(host, port, isDualStack), reusePort }, () => {
      server.off('error', onError);
      const address = server.address();
      resolve(typeof address === 'object' && address !== null ? address.port : port);
    });
  });
}
