/**
 * The network interface of the member loop. Production implements it with real links, and the
 * simulator with a queue in virtual time.
 */

import type {
  CoreMessage,
  LogIndex,
  MemberRecord,
  NodeId,
  PeerStatus,
} from '../../../include/node.ts';
import type { KvorumError, MemberReport } from '../../../include/rpc.ts';
import type { Traffic } from './traffic.ts';

/** Receives whether the snapshot was delivered, and its index (0 if the transfer never began). */
export type OnSnapshotDone = (isDelivered: boolean, index: LogIndex) => void;

/** How a member reaches the others. */
export type Transport = {
  /** Queues a message. It is dropped if the peer is unreachable, which Raft tolerates. */
  readonly send: (message: CoreMessage) => void;
  /** Sends a report to a peer. It is dropped if the peer is unreachable, so repeat it. */
  readonly report: (to: NodeId, report: MemberReport) => void;
  /** Sends everything queued in this event-loop iteration now, to peers and to clients. */
  readonly flush: () => void;
  /**
   * Sets the members, including this one, and which of them are learners. A message to any other
   * node is sent on that node's inbound connection, if it has one.
   */
  readonly setPeers: (members: readonly MemberRecord[], learners: readonly NodeId[]) => void;
  /** Notifies and disconnects the peers whose removal has been applied. */
  readonly dropRemoved: () => void;
  /** Returns the status of the other members, in ascending order of id. */
  readonly peers: () => readonly PeerStatus[];
  /** Message counts in both directions, collected only while there is an observer. */
  readonly traffic: Traffic;
  /**
   * Returns the protocol version that a peer last used. For a peer not reached yet, returns this
   * member's own version in a new cluster, and otherwise 0.
   */
  readonly versionOf: (id: NodeId) => number;
  /** Sends this member's current introduction to every peer that is online. */
  readonly introduce: () => void;
  /** Closes the connections to and from the chosen peers. Both sides then dial again. */
  readonly disconnect: (isChosen: (id: NodeId) => boolean, error: KvorumError) => void;
  /** Returns whether a peer is online, and pings it so that a dead connection is noticed. */
  readonly probe: (id: NodeId) => boolean;
  /** Returns whether every other peer has answered or failed to answer at least once. */
  readonly haveAllBeenTried: (except?: NodeId) => boolean;
  /** Starts to stream the whole state to a peer; `onDone` is called once. */
  readonly sendSnapshot: (to: NodeId, onDone: OnSnapshotDone) => void;
};
