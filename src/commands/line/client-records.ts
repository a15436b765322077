/** Client endpoint discovery through DNS SRV records: `etcdctl --discovery-srv`. */

import { resolveSrv } from 'node:dns/promises';
import { messageOf } from '../../base/errors.ts';
import { formatEndpoint } from '../../client/routing/endpoint.ts';
import { CommandError, ExitCode } from './errors.ts';

/** Resolves SRV records. The default is the system resolver. */
type Resolve = (
  name: string,
) => Promise<readonly { readonly name: string; readonly port: number }[]>;

/**
 * Looks up a domain's client endpoints: the TLS ones or, if there are none, the plaintext ones.
 *
 * @param service distinguishes clusters within one domain; may be empty
 * @throws CommandError
 */
export async function findClientEndpoints(
  domain: string,
  service = '',
  resolve: Resolve = resolveSrv,
): Promise<string[]> {
  const suffix = service === '' ? '' : `-${service}`;
  const failures: string[] = [];
  for (const [kind, scheme] of [
    ['etcd-client-ssl', 'https'],
    ['etcd-client', 'http'],
  ]) {
    try {
      const records = await resolve(`_${kind}${suffix}._tcp.${domain}`);
      if (records.length > 0) {
        return records.map(({ name, port }) => `${scheme}://${formatEndpoint(name, port)}`);
      }
    } catch (cause) {
      failures.push(messageOf(cause));
    }
  }
  const reason = failures.length === 0 ? 'no SRV records found' : failures.join(' and ');
  throw new CommandError(ExitCode.Error, `dns lookup errors: ${reason}`);
}
