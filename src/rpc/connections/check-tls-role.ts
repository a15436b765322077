/**
 * Checks that the TLS credentials of an accepted connection permit the role in its HELLO. No I/O.
 *
 * Clients and peers must each use TLS if their side of the port is configured for it. A member
 * that makes requests is checked as a peer. It may also connect as a client with its peer
 * certificate.
 *
 * The connecting party chooses the side. If one CA signs for both sides, a client certificate also
 * passes the peer side's verification, so a certificate that is valid for no host is not accepted
 * as a member's.
 */

import type { NodeId } from '../../../include/node.ts';
import { ConnectionRole, ErrorCode, type Hello, KvorumError } from '../../../include/rpc.ts';
import { ClientCertificates } from '../../../include/tls.ts';
import type { AcceptedConnection } from '../../tls/acceptor.ts';
import type { PortTls } from '../../tls/member-tls.ts';
import { addressOfSocket } from './remote-name.ts';

/** The port's TLS settings and member addresses. */
export type TlsRoleRules = {
  readonly tls?: PortTls | undefined;
  /** Returns the hosts of a member's peer URLs, or undefined if it is not a known member. */
  readonly hostsOf?: ((nodeId: NodeId) => readonly string[] | undefined) | undefined;
};

/**
 * Checks an accepted connection's TLS credentials against the role that it claims.
 *
 * @param accepted the TLS acceptor's result; undefined if the connection did not go through one
 * @throws KvorumError TlsExpected, CertificateRefused
 */
export function checkTlsRole(
  { role, nodeId }: Hello,
  accepted: AcceptedConnection | undefined,
  { tls, hostsOf }: TlsRoleRules,
): void {
  if (accepted === undefined || tls === undefined) return;
  const { isSecure, isPeer } = accepted;
  const isClient = role === ConnectionRole.Client;
  const side = isClient ? tls.client : tls.peer;
  if (!isSecure && tls.isTlsOnly) throw new KvorumError(ErrorCode.TlsExpected);
  if (side === undefined) return;
  if (!isSecure && !tls.isPlainAllowed) throw new KvorumError(ErrorCode.TlsExpected);
  if (!isSecure) return;
  if (isClient) {
    const isVerified = tls.peer?.clientCertificates !== ClientCertificates.Ignored;
    if (!isPeer || (isVerified && mayBeMember(accepted, tls))) return;
    if (side.clientCertificates !== ClientCertificates.Demanded) return;
    const reason =
      'this port requires a client certificate, not a peer certificate: set --cert and --key';
    throw new KvorumError(ErrorCode.CertificateRefused, reason);
  }
  if (!isPeer) {
    const remedy = 'check its --peer-cert-file';
    const text = `node ${nodeId} did not present a peer certificate: ${remedy}`;
    throw new KvorumError(ErrorCode.CertificateRefused, text);
  }
  if (!mayBeMember(accepted, tls)) {
    const reason =
      'the certificate shown has no host name or IP address, ' +
      `so it cannot identify node ${nodeId}`;
    throw new KvorumError(ErrorCode.CertificateRefused, reason);
  }
  const hosts = hostsOf?.(nodeId);
  if (hosts === undefined || identifiesMember(accepted, tls, hosts)) return;
  const address = hosts.join(' or ');
  const reason = `the certificate shown is not valid for ${address}, the address of node ${nodeId}`;
  throw new KvorumError(ErrorCode.CertificateRefused, reason);
}

/**
 * Returns whether a connection in the Member role would avoid the port's client TLS without having
 * proved with a certificate that it comes from a member.
 */
export function bypassesClientTls(
  accepted: AcceptedConnection | undefined,
  tls: PortTls | undefined,
): boolean {
  if (accepted === undefined || tls?.client === undefined || tls.isPlainAllowed) return false;
  return !accepted.isPeer || tls.peer?.clientCertificates === ClientCertificates.Ignored;
}

/** Returns whether a verified peer certificate has the names of the member at these hosts. */
export function identifiesMember(
  accepted: AcceptedConnection,
  { checksPeerNames, hasPeerClientCertificate }: PortTls,
  hosts: readonly string[],
): boolean {
  if (!checksPeerNames || hosts.some(accepted.isValidFor)) return true;
  if (!hasPeerClientCertificate) return false;
  // A certificate that is used only for dialing need not name the member's URL. etcd accepts it if
  // it names no host at all, or the address that the connection comes from.
  return !hasHosts(accepted) || accepted.isValidFor(addressOfSocket(accepted.stream));
}

/** Returns whether the certificate could be a member's, regardless of that member's address. */
function mayBeMember(accepted: AcceptedConnection, tls: PortTls): boolean {
  return !tls.checksPeerNames || tls.hasPeerClientCertificate || hasHosts(accepted);
}

function hasHosts({ certificate }: AcceptedConnection): boolean {
  return (
    certificate !== undefined && certificate.hostnames.length + certificate.addresses.length > 0
  );
}
