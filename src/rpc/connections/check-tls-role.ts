/**
 * Checks that the TLS credentials of an accepted connection permit the role in its HELLO. No I/O.
 *
 * Clients and peers must each use TLS if their side of the port is configured for it. Another
 * member's gateway presents a peer certificate and may make requests as a client.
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

/** The port's TLS settings and member addresses. */
export type TlsRoleRules = {
  readonly tls?: PortTls | undefined;
  /** Returns a member's address, or undefined if the node is not a known member. */
  readonly addressOf?: ((nodeId: NodeId) => string | undefined) | undefined;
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
  { tls, addressOf }: TlsRoleRules,
): void {
  if (accepted === undefined || tls === undefined) return;
  const { isSecure, isPeer } = accepted;
  const isClient = role === ConnectionRole.Client;
  const side = isClient ? tls.client : tls.peer;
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
  const address = addressOf?.(nodeId);
  if (!tls.checksPeerNames || address === undefined || accepted.isValidFor(address)) return;
  const reason = `the certificate shown is not valid for ${address}, the address of node ${nodeId}`;
  throw new KvorumError(ErrorCode.CertificateRefused, reason);
}

/** Returns whether the certificate could be a member's, regardless of that member's address. */
function mayBeMember({ certificate }: AcceptedConnection, { checksPeerNames }: PortTls): boolean {
  if (!checksPeerNames) return true;
  return (
    certificate !== undefined && certificate.hostnames.length + certificate.addresses.length > 0
  );
}
