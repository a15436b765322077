/**
 * Keeps clients from passing for members on a port that serves both.
 *
 * The connecting party chooses the side of the port, and a member may also act as a client. Under
 * one CA, only a host name tells a member's certificate from a client's. Some settings need more
 * than that: either allowed names for peers, or CAs that cannot vouch for the same certificate.
 *
 * A client may present any intermediate CA, so two files that have no certificate in common may
 * still be linked. They are known to be separate only if both reach their roots and share no key.
 */

import type { X509Certificate } from 'node:crypto';
import { ErrorCode, KvorumError } from '../../include/rpc.ts';
import {
  ClientCertificates,
  type TlsPeerSettings,
  type TlsServerSettings,
} from '../../include/tls.ts';
import { allowedNamesOf } from './names.ts';
import { type PemFile, readAuthorities, rejectFile, subjectOf } from './pem-files.ts';

/** The requirement that the peers' CAs are separate from the clients'. */
export type Separation = {
  readonly clientCaFile: PemFile;
  readonly peerCaFile: PemFile;
  /** The setting that requires it. */
  readonly requiredBy: string;
};

/** What `withSharedPort` in member-tls.ts adds to the settings of clients and of peers. */
export type Separated = { readonly separation?: Separation | undefined };

/**
 * Returns the separation that a shared port needs, if any.
 *
 * @param peer the settings of peers, whose certificates are verified
 * @throws KvorumError BadCredentials if it needs one, but a side trusts the system's CAs
 */
export function requiredSeparation(
  client: TlsServerSettings,
  peer: TlsPeerSettings,
  { clientCaFile, peerCaFile }: Record<'clientCaFile' | 'peerCaFile', PemFile | undefined>,
): Separation | undefined {
  const { clientCertificates = ClientCertificates.Ignored } = client;
  if (clientCertificates === ClientCertificates.Ignored) return undefined;
  const { commonNames, hostnames } = allowedNamesOf(peer);
  if (commonNames.length + hostnames.length > 0) return undefined;
  const requiredBy = findExposingSetting(client, peer);
  if (requiredBy === undefined) return undefined;
  if (clientCaFile && peerCaFile) return { clientCaFile, peerCaFile, requiredBy };
  const reason = `the system's CAs may sign for both clients and peers; ${explain(requiredBy)}`;
  throw new KvorumError(ErrorCode.BadCredentials, reason);
}

/** Returns a setting under which a host name is not enough to tell a member from a client. */
function findExposingSetting(client: TlsServerSettings, peer: TlsPeerSettings): string | undefined {
  if (peer.skipNameCheck === true) return '--peer-skip-client-san-verification';
  if (peer.clientCertFile !== undefined) return '--peer-client-cert-file';
  const { commonNames, hostnames } = allowedNamesOf(client);
  if (commonNames.length > 0) return '--client-cert-allowed-cn';
  return hostnames.length > 0 ? '--client-cert-allowed-hostname' : undefined;
}

/**
 * Checks the CAs that were read from one of the two files against the other file.
 *
 * @throws KvorumError BadCredentials
 */
export function checkSeparation(
  { clientCaFile, peerCaFile, requiredBy }: Separation,
  loadedFile: PemFile,
  loaded: readonly X509Certificate[],
): void {
  // A second read could return other CAs than those that will be trusted.
  const authoritiesOf = (file: PemFile): readonly X509Certificate[] =>
    file.path === loadedFile.path ? loaded : readAuthorities(file);
  const [ofClients, ofPeers] = [authoritiesOf(clientCaFile), authoritiesOf(peerCaFile)];
  const shared = ofPeers.find(({ publicKey }) =>
    ofClients.some((other) => publicKey.equals(other.publicKey)),
  );
  if (shared !== undefined) {
    const reason = `${subjectOf(shared)} signs for both clients and peers`;
    rejectFile(peerCaFile, `${reason}; ${explain(requiredBy)}`);
  }
  for (const [file, authorities] of [
    [peerCaFile, ofPeers],
    [clientCaFile, ofClients],
  ] as const) {
    const orphan = authorities.find((each) => !authorities.some((ca) => isIssuedBy(each, ca)));
    if (orphan === undefined) continue;
    const reason = `lacks the issuer of ${subjectOf(orphan)}, which may be a shared root`;
    rejectFile(file, `${reason}; ${explain(requiredBy)}`);
  }
}

function isIssuedBy(certificate: X509Certificate, authority: X509Certificate): boolean {
  return certificate.issuer === authority.subject && certificate.verify(authority.publicKey);
}

function explain(requiredBy: string): string {
  return (
    `with ${requiredBy}, no client's certificate may pass for a member's: ` +
    'add --peer-cert-allowed-cn or --peer-cert-allowed-hostname, ' +
    'or give --peer-trusted-ca-file a root CA of its own'
  );
}
