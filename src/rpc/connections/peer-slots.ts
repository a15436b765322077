/**
 * Connection slots for peers on a node's port: one link and one snapshot stream per peer.
 *
 * A peer's id is self-declared, so an established connection keeps its slot while it responds. A
 * newer connection that claims the same id is refused, and the older one is pinged. If the peer has
 * restarted or the network lost the older connection, that connection ends in response to the ping
 * or after PEER_SILENCE_MAX_MS, and the peer's next attempt finds the slot free.
 *
 * Peers that are not known members are limited to UNKNOWN_PEER_CONNECTIONS_MAX connections.
 */

import type { NodeId } from '../../../include/node.ts';
import {
  ConnectionRole,
  ErrorCode,
  KvorumError,
  UNKNOWN_PEER_CONNECTIONS_MAX,
} from '../../../include/rpc.ts';
import { writePing } from '../codecs/connection.ts';
import type { Connection } from './connection.ts';

/** Tracks which connection holds each peer's slots. */
export class PeerSlots {
  readonly #isMember: (nodeId: NodeId) => boolean;
  readonly #links: Map<NodeId, Connection> = new Map();
  readonly #streams: Map<NodeId, Connection> = new Map();

  constructor(isMember: (nodeId: NodeId) => boolean) {
    this.#isMember = isMember;
  }

  /** Returns the link that a peer has opened, if any. */
  linkOf(peerId: NodeId): Connection | undefined {
    return this.#links.get(peerId);
  }

  /** Returns every connected peer's id and link. */
  links(): Iterable<readonly [NodeId, Connection]> {
    return this.#links;
  }

  /** Claims a peer's slot. @throws KvorumError AlreadyConnected, TooManyConnections */
  acquire(role: ConnectionRole, peerId: NodeId, connection: Connection): void {
    const slots = this.#slotsOf(role);
    const older = slots.get(peerId);
    if (older !== undefined && !older.isClosed) {
      writePing(older.writer, 0);
      const reason = `node ${peerId} is already connected from ${older.remote}`;
      throw new KvorumError(ErrorCode.AlreadyConnected, reason);
    }
    if (!this.#isMember(peerId) && this.#unknownPeerCount() >= UNKNOWN_PEER_CONNECTIONS_MAX) {
      const reason =
        `the limit of ${UNKNOWN_PEER_CONNECTIONS_MAX} peer connections ` +
        'from non-members has been reached';
      throw new KvorumError(ErrorCode.TooManyConnections, reason);
    }
    slots.set(peerId, connection);
  }

  /** Releases a peer's slot when its connection has ended. */
  release(role: ConnectionRole, peerId: NodeId, connection: Connection): void {
    const slots = this.#slotsOf(role);
    if (slots.get(peerId) === connection) slots.delete(peerId);
  }

  #slotsOf(role: ConnectionRole): Map<NodeId, Connection> {
    return role === ConnectionRole.Peer ? this.#links : this.#streams;
  }

  #unknownPeerCount(): number {
    const ids = [...this.#links.keys(), ...this.#streams.keys()];
    return ids.filter((id) => !this.#isMember(id)).length;
  }
}
