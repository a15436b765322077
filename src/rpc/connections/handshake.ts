/**
 * Validates the HELLO that each side receives. No I/O. decodeHello checks the magic number and the
 * minimum version. The rules are in docs/internals/protocol.md#handshake.
 *
 * A rejection repeats what the caller sent and discloses nothing that it did not already know.
 */

import { type Introduction, NO_NODE, type NodeId } from '../../../include/node.ts';
import {
  ConnectionRole,
  ErrorCode,
  FrameType,
  type Hello,
  KvorumError,
  WIRE_VERSION_MIN,
} from '../../../include/rpc.ts';
import { decodeHello } from '../codecs/connection.ts';

/** Reads the first frame of an accepted connection. @throws KvorumError unless it is a HELLO */
export function readHello(type: number, buffer: Buffer, start: number, end: number): Hello {
  if (type === FrameType.Hello) return decodeHello(buffer, start, end);
  const reason = `frame type ${type} arrived before HELLO: is this a kvorum client?`;
  throw new KvorumError(ErrorCode.HelloExpected, reason);
}

/** Returns whether a connection carries requests, as opposed to Raft messages or a snapshot. */
export function makesRequests({ role }: Hello): boolean {
  return role === ConnectionRole.Client || role === ConnectionRole.Member;
}

/**
 * Validates the HELLO of an incoming connection.
 *
 * @param clusterId this node's cluster
 * @param nodeId this node's id
 * @param wasRemoved returns whether a node was removed from the cluster
 * @param clusterVersion the lowest protocol version that a member must support
 * @throws KvorumError ClusterMismatch, NodeMismatch, RoleRefused, MemberRemoved, VersionMismatch
 */
export function checkIncomingHello(
  hello: Hello,
  clusterId: bigint,
  nodeId: NodeId,
  wasRemoved: (nodeId: NodeId) => boolean,
  clusterVersion: number = WIRE_VERSION_MIN,
): void {
  const isClient = makesRequests(hello);
  if (hello.clusterId !== clusterId && !(isClient && hello.clusterId === 0n)) {
    const reason = 'this node belongs to another cluster: compare nodes.conf on both nodes';
    throw new KvorumError(ErrorCode.ClusterMismatch, reason);
  }
  if (hello.targetId !== nodeId && !(isClient && hello.targetId === NO_NODE)) {
    const reason = `this is not node ${hello.targetId}: check nodes.conf`;
    throw new KvorumError(ErrorCode.NodeMismatch, reason);
  }
  if (isClient && hello.nodeId === NO_NODE) return;
  if (hello.role === ConnectionRole.Client) {
    throw new KvorumError(
      ErrorCode.RoleRefused,
      `a client's HELLO must not carry a node ID, but has ${hello.nodeId}`,
    );
  }
  if (hello.nodeId === NO_NODE || hello.nodeId === nodeId) {
    const reason = `node ${hello.nodeId} cannot be a peer of node ${nodeId}: check nodes.conf`;
    throw new KvorumError(ErrorCode.RoleRefused, reason);
  }
  if (wasRemoved(hello.nodeId)) throw new KvorumError(ErrorCode.MemberRemoved);
  if (hello.version < clusterVersion) throw tooOld(hello, clusterVersion);
}

/**
 * Validates the HELLO of the node that was dialled.
 *
 * @param sent this side's HELLO; a cluster id of 0n or a target of NO_NODE accepts any
 * @param remote `address:port` of the node
 * @param versionMin the lowest protocol version that the node must support
 * @throws KvorumError ClusterMismatch, NodeMismatch, RoleRefused, VersionMismatch
 */
export function checkHelloResponse(
  sent: Hello,
  received: Hello,
  remote: string,
  versionMin: number = WIRE_VERSION_MIN,
): void {
  if (sent.clusterId !== 0n && received.clusterId !== sent.clusterId) {
    const reason = `${remote} belongs to another cluster: compare nodes.conf on both nodes`;
    throw new KvorumError(ErrorCode.ClusterMismatch, reason);
  }
  if (
    received.nodeId === NO_NODE ||
    (sent.targetId !== NO_NODE && received.nodeId !== sent.targetId)
  ) {
    const reason = `${remote} is node ${received.nodeId}, not ${sent.targetId}: check nodes.conf`;
    throw new KvorumError(ErrorCode.NodeMismatch, reason);
  }
  if (received.role !== sent.role || received.targetId !== sent.nodeId) {
    const reason =
      `${remote} sent a HELLO for the wrong role or node: role ${received.role}, ` +
      `node ${received.targetId}`;
    throw new KvorumError(ErrorCode.RoleRefused, reason);
  }
  if (received.version < versionMin) throw tooOld(received, versionMin);
}

/** Creates the error for a member whose protocol version is below the cluster's. */
function tooOld({ nodeId, version }: Hello, clusterVersion: number): KvorumError {
  const reason = `node ${nodeId} uses protocol version ${version}`;
  const rule = `but this cluster requires ${clusterVersion}: upgrade that node`;
  return new KvorumError(ErrorCode.VersionMismatch, `${reason}, ${rule}`);
}

/** What a refused handshake has shown about the other node. */
export type Findings = {
  /** It has dialled this member under an id that this member does not have. */
  readonly isListedUnderOtherId?: boolean;
  /** It has the id of the member that was dialled, or advertises that member's address. */
  readonly isInPlace?: boolean;
};

/** How a member exchanges introductions with its peers (include/incarnation.ts). */
export type Introducer = {
  /** Returns this member's current introduction to a peer. */
  readonly introduce: (peerId: NodeId) => Introduction;
  /**
   * Receives a peer's introduction, before any Raft message on that connection.
   *
   * @param isDialled whether this member opened the connection
   * @param address the address that was dialled, or the host that has dialled
   * @throws KvorumError if the connection must be refused
   */
  readonly receiveIntroduction: (
    peerId: NodeId,
    introduction: Introduction,
    isDialled: boolean,
    address: string,
  ) => void;
  /** Receives the introduction of a node that may not be this peer, and is refused in any case. */
  readonly compareHistories: (
    peerId: NodeId,
    introduction: Introduction,
    isDialled: boolean,
    address: string,
    findings?: Findings,
  ) => void;
  /** Returns whether this member is about to begin a history, and so must know who dials it. */
  readonly isBeginning: () => boolean;
  /** Receives the introduction of a caller that does not know this member's cluster id. */
  readonly receiveStranger: (peerId: NodeId, introduction: Introduction, address: string) => void;
};
