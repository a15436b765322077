/**
 * Accepts connections on the node's native port, reads their HELLO and dispatches them by role.
 *
 * A connection that fails the handshake (wrong magic, version, cluster, node or role, or no HELLO
 * in time) is sent the reason and closed, without affecting other connections. One link is kept per
 * peer, for as long as it responds (peer-slots.ts).
 *
 * The node's own threads, and the clients that its gateway relays, connect without a port
 * (`adoptLocal`).
 *
 * Limits: CONNECTIONS_MAX, CONNECTIONS_PER_ADDRESS_MAX and CONNECTIONS_RESERVED; HELLO_TIMEOUT_MS;
 * DESCRIPTORS_RESERVED; a first frame of HELLO_LENGTH_MAX.
 */

import type { Duplex } from 'node:stream';
import { LIMITS, type Limits } from '../../../include/limits.ts';
import type { Log } from '../../../include/log.ts';
import {
  type CoreMessage,
  type Introduction,
  NO_NODE,
  type NodeId,
} from '../../../include/node.ts';
import {
  CLIENTS_QUEUED_BYTES_MAX,
  CloseReason,
  CONNECTIONS_MAX,
  CONNECTIONS_PER_ADDRESS_MAX,
  CONNECTIONS_RESERVED,
  ConnectionRole,
  ErrorCode,
  FrameType,
  HELLO_TIMEOUT_MS,
  type Hello,
  KvorumError,
  type Lineage,
  type MemberReport,
  PEER_QUEUED_BYTES_MAX,
  PROTOCOL_VERSION,
  type Redirect,
  type RelayedClient,
  supports,
} from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import type { PortTls } from '../../tls/member-tls.ts';
import { writeHello, writeRedirect } from '../codecs/connection.ts';
import { decodeIntroduction, introductionFor } from '../codecs/introduction.ts';
import { decodeMessageBetween, writeMessage } from '../codecs/raft.ts';
import { decodeReport, isReportType } from '../codecs/report.ts';
import type { FlushQueue } from '../frames/flush-queue.ts';
import { bypassesClientTls, checkTlsRole } from './check-tls-role.ts';
import { Connection, type OnClose, type OnFrame } from './connection.ts';
import { checkDescriptor } from './descriptors.ts';
import { checkIncomingHello, type Introducer, makesRequests, readHello } from './handshake.ts';
import {
  CLIENT_LIMITS,
  CONNECTION_TICK_MS,
  type ConnectionLimits,
  HANDSHAKE_LIMITS,
  peerLimits,
  SNAPSHOT_RECEIVER_LIMITS,
  withRequestLimit,
} from './limits.ts';
import {
  compareAndRefuse,
  isMistakenId,
  questionAndRefuse,
  type Refuser,
} from './mistaken-peer.ts';
import { PeerSlots } from './peer-slots.ts';
import { Port } from './port.ts';
import { ConnectionQuota, type ConnectionsMax } from './quota.ts';
import { RejectionLog } from './rejection-log.ts';
import { addressOf } from './remote-name.ts';
import { addTraffic, createTraffic, type Traffic } from './traffic.ts';
import { OVERFULL_MULTIPLE } from './unread-budget.ts';
import { findSlowest } from './unread-replies.ts';

const CLIENTS_MAX: ConnectionsMax = {
  inAll: CONNECTIONS_MAX,
  perAddress: CONNECTIONS_PER_ADDRESS_MAX,
};

/** One port of a server. */
export type Listener = {
  /** The host name, IP address or `unix:PATH` to listen on. */
  readonly address: string;
  /** 0 to 65535; 0 picks a free port. If undefined, connections come only from `adopt`. */
  readonly port: number | undefined;
  /** Whether a wildcard address covers both IPv4 and IPv6. Default: false. */
  readonly isDualStack?: boolean | undefined;
  /** If omitted, the port is plaintext. */
  readonly tls?: PortTls | undefined;
};

/** The options and callbacks of a Server. Callbacks must not throw. */
export type ServerOptions = Listener & {
  /** Further ports, which serve the same roles as the first. */
  readonly otherListeners?: readonly Listener[];
  readonly clusterId: bigint;
  /** Returns the cluster id derived from a restored cluster's member list alone, or else 0. */
  readonly bornId?: () => bigint;
  /** Returns whether a HELLO asks for this node as a successor (mistaken-peer.ts). */
  readonly isSuccessor?: (hello: Hello, localIp: string | undefined) => boolean;
  readonly nodeId: NodeId;
  /** Limits on client connections; defaults to CONNECTIONS_MAX and CONNECTIONS_PER_ADDRESS_MAX. */
  readonly connectionsMax?: ConnectionsMax;
  /** Defaults to LIMITS. */
  readonly limits?: Limits | undefined;
  /** Defaults to CLIENTS_QUEUED_BYTES_MAX. */
  readonly clientsQueuedBytesMax?: number;
  /** Returns a member's peer hosts. Its certificate must be valid for one of them. */
  readonly hostsOf?: (nodeId: NodeId) => readonly string[] | undefined;
  readonly clock: Clock;
  readonly flushQueue: FlushQueue;
  readonly log: Log;
  /**
   * Returns whether a node is a member. A few non-members may also connect as peers, because
   * entries that this node lacks may have added them.
   */
  readonly isMember: (nodeId: NodeId) => boolean;
  /** Returns whether a node was removed from the cluster, and so may not connect as a peer. */
  readonly wasRemoved: (nodeId: NodeId) => boolean;
  /** This node's protocol version; defaults to PROTOCOL_VERSION. */
  readonly protocolVersion?: number;
  /** Returns the lowest protocol version that a peer must support; by default, any. */
  readonly clusterVersion?: () => number;
  /** Without it the server neither sends nor reads introductions. */
  readonly introducer?: Introducer | undefined;
  /** Returns the lineage to send to a client. */
  readonly lineage?: () => Lineage;
  /**
   * A client, or a member that makes requests, completed the handshake. Set onFrame and onClose
   * here: frames may follow at once.
   */
  readonly onClient: (connection: Connection) => void;
  /** A peer has connected: it is up, so dial it at once (PeerLink.wake). */
  readonly onPeer: (nodeId: NodeId) => void;
  /** Receives a Raft message, already checked to be from the connected peer and to this node. */
  readonly onMessage: (message: CoreMessage) => void;
  /** Receives a peer's report about itself. */
  readonly onReport: (from: NodeId, report: MemberReport) => void;
  /** A peer's connection has ended. */
  readonly onPeerLost: (
    nodeId: NodeId,
    reason: CloseReason,
    error: KvorumError | undefined,
  ) => void;
  /** A peer will stream a snapshot. Set onFrame and onClose here (receiveSnapshot does). */
  readonly onSnapshot: (connection: Connection, nodeId: NodeId) => void;
};

/**
 * Creates a server and starts listening.
 *
 * @throws KvorumError BadEndpoint (as a rejection), naming the address, the port and the remedy
 */
export async function listen(options: ServerOptions): Promise<Server> {
  const server = new Server(options);
  await server.start();
  return server;
}

/** A listening port and its connections. Use `listen` to create one. */
export class Server {
  readonly #options: ServerOptions;
  readonly #openMax: number;
  readonly #quota: ConnectionQuota;
  readonly #rejections: RejectionLog;
  readonly #ports: ReadonlyMap<Listener, Port>;
  readonly #connections: Set<Connection> = new Set();
  readonly #peerSlots: PeerSlots;
  /** Peer connections that have not sent their introduction yet. */
  readonly #unintroduced: WeakSet<Connection> = new WeakSet();
  /** The error for a client, if the connection has a descriptor that is reserved for peers. */
  readonly #peersOnly: WeakMap<Connection, KvorumError | undefined> = new WeakMap();
  /** The traffic of closed connections by member; that of non-members is under NO_NODE. */
  readonly #closedTraffic: Map<NodeId, Traffic> = new Map();
  #ticker: Timer | undefined = undefined;
  /** Called when the last connection is gone. */
  #onEmpty: () => void = () => {};
  #port = 0;

  constructor(options: ServerOptions) {
    this.#options = options;
    const max = options.connectionsMax ?? CLIENTS_MAX;
    this.#openMax = max.inAll + CONNECTIONS_RESERVED;
    this.#quota = new ConnectionQuota(max);
    this.#peerSlots = new PeerSlots(options.isMember);
    this.#rejections = new RejectionLog(options.clock, options.log);
    const listeners = [options, ...(options.otherListeners ?? [])];
    this.#ports = new Map(listeners.map((listener) => [listener, this.#createPort(listener)]));
  }

  #createPort({ tls }: Listener): Port {
    const { clock, log } = this.#options;
    return new Port({
      tls,
      clock,
      log,
      openMax: this.#openMax,
      onConnection: (stream, remote, accepted) => {
        const connection = this.adopt(stream, remote);
        this.#peersOnly.set(connection, checkDescriptor(stream, 'client'));
        connection.accepted = accepted;
        connection.portTls = tls;
        if (accepted?.rejection !== undefined) connection.reject(accepted.rejection);
      },
      onFailed: (error, remote) => this.#rejections.add(error, remote),
    });
  }

  /** The first port listened on; 0 for none. */
  get port(): number {
    return this.#port;
  }

  /** The IP address of the first port, unless it is a wildcard. */
  get ip(): string | undefined {
    return this.#ports.get(this.#options)!.ip;
  }

  /** The number of open connections, of any role. */
  get connectionCount(): number {
    return this.#connections.size;
  }

  /** The number of connections refused since the start, for any reason. */
  get refusedCount(): number {
    return this.#rejections.count;
  }

  /** Returns a member's total traffic since the start, or that of all non-members for NO_NODE. */
  trafficOf(nodeId: NodeId): Traffic {
    const total = { ...(this.#closedTraffic.get(nodeId) ?? createTraffic()) };
    for (const connection of this.#connections) {
      if (this.#countedFor(connection) === nodeId) addTraffic(total, connection);
    }
    return total;
  }

  /** Starts listening; see `listen`. */
  async start(): Promise<void> {
    try {
      for (const [{ address, port, isDualStack }, listener] of this.#ports) {
        const bound = port === undefined ? 0 : await listener.open(address, port, isDualStack);
        this.#port ||= bound;
      }
    } catch (cause) {
      await this.close();
      throw cause;
    }
    this.#ticker = this.#options.clock.every(CONNECTION_TICK_MS, () => this.#tick());
  }

  /**
   * Takes over a stream as an accepted connection and waits for its HELLO.
   *
   * @param remote names the other end in logs and error messages
   */
  adopt(stream: Duplex, remote: string): Connection {
    const { clock, flushQueue } = this.#options;
    const connection = new Connection(stream, remote, HANDSHAKE_LIMITS, clock, flushQueue);
    if (this.#connections.size >= this.#openMax) {
      const detail = `this node is at its limit of ${this.#openMax} connections: try another node`;
      const error = new KvorumError(ErrorCode.TooManyConnections, detail);
      this.#rejections.add(error, remote);
      connection.reject(error);
      return connection;
    }
    this.#connections.add(connection);
    this.#awaitHello(connection);
    return connection;
  }

  /** Takes over one end of an in-process pair. @param client set if the gateway relays a client */
  adoptLocal(stream: Duplex, client?: RelayedClient): void {
    this.adopt(stream, client?.remote ?? 'this process').local = { user: client?.user ?? '' };
  }

  /**
   * Sends a message to a peer that cannot be dialled, over the connection that the peer opened.
   * Drops the message if there is no such connection or its queue is full.
   */
  sendOnInboundLink(message: CoreMessage): void {
    const connection = this.#peerSlots.linkOf(message.to);
    if (connection === undefined || connection.queuedBytes > PEER_QUEUED_BYTES_MAX) return;
    if (!this.#unintroduced.has(connection)) writeMessage(connection.writer, message);
  }

  /** Closes the connections that the chosen peers have opened, sending them `error`. */
  dropPeers(isChosen: (peerId: NodeId) => boolean, error: KvorumError): void {
    for (const [peerId, connection] of this.#peerSlots.links()) {
      if (isChosen(peerId)) connection.reject(error, CloseReason.Local);
    }
  }

  /** Closes the connections of removed members with a MemberRemoved error. */
  dropRemoved(): void {
    for (const [peerId, connection] of this.#peerSlots.links()) {
      if (!this.#options.wasRemoved(peerId)) continue;
      connection.reject(new KvorumError(ErrorCode.MemberRemoved));
    }
    // These have logged in with the cluster secret. Their requests are retried at other members.
    for (const connection of [...this.#connections]) {
      const { role, nodeId = NO_NODE } = connection.hello ?? {};
      if (role !== ConnectionRole.Member || nodeId === NO_NODE) continue;
      if (this.#options.wasRemoved(nodeId))
        connection.reject(new KvorumError(ErrorCode.MemberRemoved));
    }
  }

  /**
   * Stops listening, closes every connection with a Stopped error, and waits until all are closed.
   * Each client is first sent the redirects that `others` returns, with the best choice last.
   */
  async close(others: (client: Connection) => readonly Redirect[] = () => []): Promise<void> {
    this.#ticker?.cancel();
    const closed = Promise.all([...this.#ports.values()].map((port) => port.close()));
    const stopped = new KvorumError(ErrorCode.Stopped);
    for (const connection of [...this.#connections]) {
      const redirects = connection.hello?.role === ConnectionRole.Client ? others(connection) : [];
      for (const other of redirects) writeRedirect(connection.writer, 0, other);
      connection.reject(stopped, CloseReason.Local);
    }
    await closed;
    if (this.#connections.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#onEmpty = resolve;
    });
  }

  readonly #onSocketClosed = (connection: Connection): void => this.#forget(connection);

  #tick(): void {
    for (const connection of this.#connections) connection.tick();
    const { clientsQueuedBytesMax = CLIENTS_QUEUED_BYTES_MAX } = this.#options;
    for (;;) {
      const slowest = findSlowest(this.#connections, OVERFULL_MULTIPLE * clientsQueuedBytesMax);
      if (slowest === undefined) return;
      const detail =
        `${slowest.queuedBytes} bytes of responses are unread and the node's send buffers are ` +
        'full: read responses as they arrive';
      slowest.reject(new KvorumError(ErrorCode.SlowReader, detail), CloseReason.SlowReader);
    }
  }

  #awaitHello(connection: Connection): void {
    const timer = this.#options.clock.after(HELLO_TIMEOUT_MS, () => {
      const detail = `no HELLO within ${HELLO_TIMEOUT_MS} ms`;
      connection.reject(new KvorumError(ErrorCode.HelloExpected, detail));
    });
    connection.onFrame = (_connection, type, _id, buffer, start, end) => {
      const hello = readHello(type, buffer, start, end);
      timer.cancel();
      if (this.#isFormerMember(connection, hello))
        return this.#refuseFormerMember(connection, hello);
      try {
        this.#admit(connection, hello);
      } catch (cause) {
        if (!this.#comparesHistories(hello)) throw cause;
        const refuser = this.#refuser;
        if (isMistakenId(hello, cause)) return compareAndRefuse(connection, hello, cause, refuser);
        const isStranger = cause instanceof KvorumError && cause.code === ErrorCode.ClusterMismatch;
        if (!isStranger || !refuser.introducer.isBeginning()) throw cause;
        return questionAndRefuse(connection, hello, cause, refuser);
      }
      this.#acceptHello(connection, hello);
    };
    connection.onClose = () => timer.cancel();
    connection.onSocketClosed = this.#onSocketClosed;
  }

  /** Checks a HELLO, and takes a slot for its connection. @throws KvorumError */
  #admit(connection: Connection, hello: Hello): void {
    const { clusterId, nodeId, wasRemoved, clusterVersion } = this.#options;
    // A removed peer is refused only after the introductions, even if its release is too old.
    // Nothing else shows it that it was removed, or that this member was forced from its cluster.
    if (this.#comparesHistories(hello) && wasRemoved(hello.nodeId))
      checkIncomingHello(hello, clusterId, nodeId, () => false);
    else checkIncomingHello(hello, clusterId, nodeId, wasRemoved, clusterVersion?.());
    this.#checkRole(connection, hello);
    if (makesRequests(hello)) {
      const isClient = hello.role === ConnectionRole.Client;
      const rejection =
        (isClient ? this.#peersOnly.get(connection) : undefined) ??
        this.#quota.acquire(
          addressOf(connection),
          !isClient || connection.local !== undefined,
          connection.accepted?.isSecure,
        );
      if (rejection !== undefined) throw rejection;
    } else {
      this.#peerSlots.acquire(hello.role, hello.nodeId, connection);
    }
  }

  /** Returns whether the histories are compared before the caller is refused for its id. */
  #comparesHistories({ role }: Hello): boolean {
    return role === ConnectionRole.Peer && this.#options.introducer !== undefined;
  }

  /** @throws KvorumError TlsExpected, CertificateRefused, RoleRefused */
  #checkRole(connection: Connection, hello: Hello): void {
    const { accepted, portTls: tls } = connection;
    const { role, nodeId } = hello;
    checkTlsRole(hello, accepted, { tls, hostsOf: this.#options.hostsOf });
    if (role !== ConnectionRole.Member || nodeId === NO_NODE) return;
    if (!bypassesClientTls(accepted, tls)) return;
    // Without a certificate, the only evidence is that the same host holds the member's peer link.
    const link = this.#peerSlots.linkOf(nodeId);
    if (link !== undefined && addressOf(link) === addressOf(connection)) return;
    const reason = `node ${nodeId} has no peer connection from ${addressOf(connection)}`;
    throw new KvorumError(ErrorCode.RoleRefused, reason);
  }

  /**
   * Returns whether the caller is a member of this restored cluster that lost its data directory,
   * and so knows only the cluster id derived from the member list. A member of the cluster before
   * the restore has that id too, or asks for its successor. It may know this machine under another
   * node id.
   */
  #isFormerMember(connection: Connection, hello: Hello): boolean {
    const { bornId, isSuccessor } = this.#options;
    if (hello.clusterId === 0n || !this.#comparesHistories(hello)) return false;
    return hello.clusterId === bornId?.() || isSuccessor?.(hello, connection.ips?.local) === true;
  }

  /** Shows the actual cluster id in an introduction, and closes. */
  #refuseFormerMember(connection: Connection, hello: Hello): void {
    const detail =
      `node ${hello.nodeId} has a data directory that ` +
      'does not belong to this restored cluster';
    const error = new KvorumError(ErrorCode.ClusterMismatch, detail);
    compareAndRefuse(connection, hello, error, this.#refuser);
  }

  get #refuser(): Refuser {
    const { introducer, clock } = this.#options;
    return { introducer: introducer!, clock, adapt: this.#adapt };
  }

  readonly #adapt = (own: Introduction, { version }: Hello): Introduction => {
    const { protocolVersion = PROTOCOL_VERSION } = this.#options;
    return introductionFor(own, supports(Math.min(version, protocolVersion), 'tenure'));
  };

  #acceptHello(connection: Connection, hello: Hello): void {
    const { clusterId, nodeId, limits = LIMITS, introducer } = this.#options;
    connection.hello = hello;
    const { protocolVersion: version = PROTOCOL_VERSION, lineage } = this.#options;
    const own = hello.role === ConnectionRole.Peer && introducer?.introduce(hello.nodeId);
    writeHello(connection.writer, {
      version,
      role: hello.role,
      // The caller is not authenticated yet, so do not disclose a cluster id that it lacks.
      clusterId: hello.clusterId === 0n ? 0n : clusterId,
      nodeId,
      targetId: hello.nodeId,
      ...(own && { introduction: this.#adapt(own, hello) }),
      ...(hello.role === ConnectionRole.Client && lineage && { lineage: lineage() }),
    });
    switch (hello.role) {
      case ConnectionRole.Client:
      case ConnectionRole.Member:
        finishHandshake(connection, withRequestLimit(CLIENT_LIMITS, limits.requestBytesMax));
        this.#options.onClient(connection);
        break;
      case ConnectionRole.Peer:
        finishHandshake(connection, peerLimits(limits));
        this.#adoptPeer(connection, hello.nodeId);
        break;
      case ConnectionRole.Snapshot:
        finishHandshake(connection, SNAPSHOT_RECEIVER_LIMITS);
        this.#options.onSnapshot(connection, hello.nodeId);
        break;
    }
  }

  #adoptPeer(connection: Connection, peerId: NodeId): void {
    const { nodeId, introducer, onMessage, onReport, onPeer, onPeerLost } = this.#options;
    let isAccepted = false;
    const accept = (): void => {
      if (isAccepted) return;
      isAccepted = true;
      this.#unintroduced.delete(connection);
      onPeer(peerId);
    };
    connection.onFrame = (_connection, type, _id, buffer, start, end) => {
      if (type === FrameType.Pong) return;
      if (type === FrameType.Introduce) {
        const introduction = decodeIntroduction(buffer, start, end);
        introducer?.receiveIntroduction(peerId, introduction, false, addressOf(connection));
        return accept();
      }
      if (!isAccepted) {
        throw new KvorumError(ErrorCode.FrameUnknown, `frame type ${type} came before INTRODUCE`);
      }
      if (isReportType(type)) return onReport(peerId, decodeReport(type, buffer, start, end));
      onMessage(decodeMessageBetween(peerId, nodeId, type, buffer, start, end));
    };
    connection.onClose = (_connection, reason, error) => {
      this.#peerSlots.release(ConnectionRole.Peer, peerId, connection);
      if (isAccepted) onPeerLost(peerId, reason, error);
    };
    this.#unintroduced.add(connection);
    if (introducer === undefined) accept();
  }

  #keepTraffic(connection: Connection): void {
    if (connection.hello === undefined) return;
    const nodeId = this.#countedFor(connection);
    addTraffic(this.#closedTraffic.getOrInsertComputed(nodeId, createTraffic), connection);
  }

  #countedFor({ hello }: Connection): NodeId {
    return hello !== undefined && this.#options.isMember(hello.nodeId) ? hello.nodeId : NO_NODE;
  }

  /** Cleans up after a closed socket. Logs the close only if it was the remote side's fault. */
  #forget(connection: Connection): void {
    this.#connections.delete(connection);
    this.#keepTraffic(connection);
    const { hello } = connection;
    if (hello !== undefined && makesRequests(hello)) this.#quota.release(addressOf(connection));
    else if (hello !== undefined) this.#peerSlots.release(hello.role, hello.nodeId, connection);
    if (this.#connections.size === 0) this.#onEmpty();
    const { closeReason, closeError } = connection;
    const isTheirFault =
      closeReason === CloseReason.Protocol || closeReason === CloseReason.SlowReader;
    if (isTheirFault && closeError !== undefined)
      this.#rejections.add(closeError, connection.remote);
  }
}

/** Ends the handshake: applies the role's limits and resets the handlers for the new owner. */
function finishHandshake(connection: Connection, limits: ConnectionLimits): void {
  connection.setLimits(limits);
  connection.onFrame = rejectFrame;
  connection.onClose = ignoreClose;
}

const ignoreClose: OnClose = () => {};

const rejectFrame: OnFrame = (_connection, type) => {
  throw new KvorumError(ErrorCode.FrameUnknown, `frame type ${type} is not expected here`);
};
