/**
 * What a server may learn before it has joined, while authentication is enabled.
 *
 * It has no password and no cluster secret yet, and needs two facts to start: the cluster id and
 * its member id. It names its peer address and receives the record of the member at that address.
 * It is not a user, and every other request is rejected as unauthenticated.
 */

import type { Configuration } from '../../../include/node.ts';
import { ClientCertificates } from '../../../include/tls.ts';
import { identifiesMember } from '../../rpc/connections/check-tls-role.ts';
import type { AcceptedConnection } from '../../tls/acceptor.ts';
import type { PortTls } from '../../tls/member-tls.ts';
import { isAt, peerAddressesOf } from '../peers/roster.ts';

/** A connection that claims to be the member at an address. */
export type Joiner = {
  readonly address: string;
  readonly port: number;
  /** Whether its peer certificate proves the claim. */
  readonly isVerified: boolean;
  /** Whether its HELLO had the cluster id, with which it could already act as any member. */
  readonly knowsCluster?: boolean;
};

/**
 * Checks the claim against the certificate, as strictly as the port checks a peer.
 *
 * @param accepted undefined if the port has no TLS
 * @returns undefined if the connection could not act as that member
 */
export function admitJoiner(
  { address, port }: Pick<Joiner, 'address' | 'port'>,
  accepted: AcceptedConnection | undefined,
  tls: PortTls | undefined,
): Joiner | undefined {
  if (tls?.peer === undefined || tls.peer.clientCertificates === ClientCertificates.Ignored) {
    return { address, port, isVerified: false };
  }
  const isVerified = accepted?.isPeer === true && identifiesMember(accepted, tls, [address]);
  return isVerified || tls.isPlainAllowed ? { address, port, isVerified } : undefined;
}

/**
 * Returns the part of the configuration that a joiner may see: its own member, or undefined.
 *
 * Without proof or the cluster id, that is only a member which root has added and which has not
 * started yet.
 */
export function configurationFor(
  joiner: Joiner,
  { voters, outgoing, learners, roster }: Configuration,
): Configuration | undefined {
  const own = roster?.members.find((member) =>
    peerAddressesOf(member).some((each) => isAt(each, joiner)),
  );
  const isTrusted = joiner.isVerified || joiner.knowsCluster === true;
  if (own === undefined || (own.name !== '' && !isTrusted)) return undefined;
  const isOwn = (id: number): boolean => id === own.id;
  return {
    voters: voters.filter(isOwn),
    outgoing: outgoing.filter(isOwn),
    learners: learners.filter(isOwn),
    roster: { nextId: own.id + 1, members: [own] },
  };
}
