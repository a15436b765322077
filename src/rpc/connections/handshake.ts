/**
 * Validates the HELLO that each side receives. No I/O. decodeHello checks the magic number and the
 * minimum version. The rules are in docs/PROTOCOL.md 3.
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
  PROTOCOL_VERSION_MIN,
} from '../../../include/rpc.ts';
import { decodeHello } from '../codecs/connection.ts';

/** Reads the first frame of an accepted connection. @throws KvorumError unless it is a HELLO */
export function readHello(type: number, buffer: Buffer, start: number, end: number): Hello {
  if (type === FrameType.Hello) return decodeHello(buffer, start, end);
  const why = `frame type ${type} came before HELLO: is this a kvorum client?`;
  throw new KvorumError(ErrorCode.HelloExpected, why);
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
export function checkCaller(
  hello: Hello,
  clusterId: bigint,
  nodeId: NodeId,
  wasRemoved: (nodeId: NodeId) => boolean,
  clusterVersion: number = PROTOCOL_VERSION_MIN,
): void {
  const isClient = hello.role === ConnectionRole.Client;
  if (hello.clusterId !== clusterId && !(isClient && hello.clusterId === 0n)) {
    const why = 'this node belongs to another cluster: compare the nodes.conf of both';
    throw new KvorumError(ErrorCode.ClusterMismatch, why);
  }
  if (hello.targetId !== nodeId && !(isClient && hello.targetId === NO_NODE)) {
    const why = `this is not node ${hello.targetId}: check nodes.conf`;
    throw new KvorumError(ErrorCode.NodeMismatch, why);
  }
  if (isClient) {
    if (hello.nodeId === NO_NODE) return;
    throw new KvorumError(ErrorCode.RoleRefused, `a client is no node, so not ${hello.nodeId}`);
  }
  if (hello.nodeId === NO_NODE || hello.nodeId === nodeId) {
    const why = `node ${hello.nodeId} is no peer of node ${nodeId}: check nodes.conf`;
    throw new KvorumError(ErrorCode.RoleRefused, why);
  }
  if (wasRemoved(hello.nodeId)) throw new KvorumError(ErrorCode.MemberRemoved);
  if (hello.version < clusterVersion) throw tooOld(hello, clusterVersion);
}

/**
 * Validates the HELLO of the node that was dialled.
 *
 * @param said this side's HELLO; a cluster id of 0n or a target of NO_NODE accepts any
 * @param remote `address:port` of the node
 * @param versionMin the lowest protocol version that the node must support
 * @throws KvorumError ClusterMismatch, NodeMismatch, RoleRefused, VersionMismatch
 */
export function checkAnswer(
  said: Hello,
  heard: Hello,
  remote: string,
  versionMin: number = PROTOCOL_VERSION_MIN,
): void {
  if (said.clusterId !== 0n && heard.clusterId !== said.clusterId) {
    const why = `${remote} belongs to another cluster: compare the nodes.conf of both`;
    throw new KvorumError(ErrorCode.ClusterMismatch, why);
  }
  if (heard.nodeId === NO_NODE || (said.targetId !== NO_NODE && heard.nodeId !== said.targetId)) {
    const why = `${remote} is node ${heard.nodeId}, not ${said.targetId}: check nodes.conf`;
    throw new KvorumError(ErrorCode.NodeMismatch, why);
  }
  if (heard.role !== said.role || heard.targetId !== said.nodeId) {
    const why = `${remote} took this side for role ${heard.role}, node ${heard.targetId}`;
    throw new KvorumError(ErrorCode.RoleRefused, why);
  }
  if (heard.version < versionMin) throw tooOld(heard, versionMin);
}

/** Creates the error for a member whose protocol version is below the cluster's. */
function tooOld({ nodeId, version }: Hello, clusterVersion: number): KvorumError {
  const why = `node ${nodeId} speaks protocol version ${version}`;
  const rule = `all members of this cluster speak ${clusterVersion}: upgrade it`;
  return new KvorumError(ErrorCode.VersionMismatch, `${why}, ${rule}`);
}

/** How a member exchanges introductions with its peers (include/incarnation.ts). */
export type Introducer = {
  /** Returns this member's current introduction to a peer. */
  readonly introduce: (peerId: NodeId) => Introduction;
  /**
   * Receives a peer's introduction, before any Raft message on that connection.
   *
   * @param introduction undefined if the peer sent none
   * @param isDialled whether this member opened the connection
   * @throws KvorumError if the connection must be refused
   */
  readonly hear: (
    peerId: NodeId,
    introduction: Introduction | undefined,
    isDialled: boolean,
  ) => void;
};
