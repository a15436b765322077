/**
 * Accepts connections on the node's one port, hears their HELLO and hands them over by role.
 *
 * A connection that is wrong (magic, version, cluster, node, role, no HELLO in time) is told why
 * and closed; none of that touches another connection. Of each peer one connection is kept, as long
 * as it answers (peer-places.ts).
 *
 * A program that has its node inside connects without a port (`adopt`), by the same rules.
 *
 * Limits: CONNECTIONS_MAX, CONNECTIONS_PER_ADDRESS_MAX and CONNECTIONS_RESERVED; HELLO_TIMEOUT_MS;
 * a first frame of HELLO_LENGTH_MAX.
 */

import type { Duplex } from 'node:stream';
import { LIMITS, type Limits } from '../../../include/limits.ts';
import type { Log } from '../../../include/log.ts';
import {
  INCARNATIONS_VERSION,
  type Introduction,
  type Message,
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
  type MemberReport,
  PEER_QUEUED_BYTES_MAX,
  PROTOCOL_VERSION,
  type Redirect,
} from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../clock.ts';
import type { Guest } from '../../tls/door.ts';
import type { PortTls } from '../../tls/member-tls.ts';
import { decodeHello, writeHello, writeRedirect } from '../codecs/connection.ts';
import { decodeIntroduction } from '../codecs/introduction.ts';
import { decodeMessageBetween, writeMessage } from '../codecs/raft.ts';
import { decodeReport, isReportType } from '../codecs/report.ts';
import type { FlushQueue } from '../frames/flush-queue.ts';
import { checkGuest } from './check-guest.ts';
import { Connection, type OnClose, type OnFrame } from './connection.ts';
import { checkCaller, type Introducer } from './handshake.ts';
import {
  CLIENT_LIMITS,
  CONNECTION_TICK_MS,
  type ConnectionLimits,
  peerLimits,
  SNAPSHOT_RECEIVER_LIMITS,
  STRANGER_LIMITS,
  takingRequests,
} from './limits.ts';
import { PeerPlaces } from './peer-places.ts';
import { Port } from './port.ts';
import { ConnectionQuota, type ConnectionsMax } from './quota.ts';
import { Refusals } from './refusals.ts';
import { addTraffic, createTraffic, type Traffic } from './traffic.ts';
import { findSlowest } from './unread-replies.ts';

const CLIENTS_MAX: ConnectionsMax = {
  inAll: CONNECTIONS_MAX,
  perAddress: CONNECTIONS_PER_ADDRESS_MAX,
};

/** What a server is made from, and whom it tells. Callbacks must not throw. */
export type ServerOptions = {
  /** Host name or IP address to listen on; `unix:PATH`. */
  readonly address: string;
  /** 0 to 65535; 0 for any free one. Undefined: connections come from within, by `adopt`. */
  readonly port: number | undefined;
  readonly clusterId: bigint;
  readonly nodeId: NodeId;
  /** Of clients; CONNECTIONS_MAX and CONNECTIONS_PER_ADDRESS_MAX when left out. */
  readonly connectionsMax?: ConnectionsMax;
  /** LIMITS when left out. */
  readonly limits?: Limits | undefined;
  /** CLIENTS_QUEUED_BYTES_MAX when left out. */
  readonly clientsQueuedBytesMax?: number;
  /** Plain when left out. */
  readonly tls?: PortTls | undefined;
  /** Where a member is reached, which its certificate must be valid for. */
  readonly addressOf?: (nodeId: NodeId) => string | undefined;
  readonly clock: Clock;
  readonly flushQueue: FlushQueue;
  readonly log: Log;
  /**
   * Whether a node is a member. Others may connect as peers, a few of them: they may have become
   * members by what this node does not know yet.
   */
  readonly isMember: (nodeId: NodeId) => boolean;
  /** Whether a node was a member and is none any more: it may not connect as a peer. */
  readonly wasRemoved: (nodeId: NodeId) => boolean;
  /** What this node speaks; PROTOCOL_VERSION when left out. */
  readonly protocolVersion?: number;
  /** What a peer must speak; any version when left out. */
  readonly clusterVersion?: () => number;
  /** Without it the server neither sends nor reads introductions. */
  readonly introducer?: Introducer | undefined;
  /** A client said HELLO. Set onFrame and onClose here: frames may follow at once. */
  readonly onClient: (connection: Connection) => void;
  /** A peer has connected: it is up, so dial it at once (PeerLink.wake). */
  readonly onPeer: (nodeId: NodeId) => void;
  /** A message of a peer, from it and to this node. */
  readonly onMessage: (message: Message) => void;
  /** What a peer says about itself. */
  readonly onReport: (from: NodeId, report: MemberReport) => void;
  /** The connection of a peer has ended. */
  readonly onPeerLost: (
    nodeId: NodeId,
    reason: CloseReason,
    error: KvorumError | undefined,
  ) => void;
  /** A peer will stream a snapshot. Set onFrame and onClose here (receiveSnapshot does). */
  readonly onSnapshot: (connection: Connection, nodeId: NodeId) => void;
};

/**
 * Starts to listen.
 *
 * @throws KvorumError BadEndpoint (as rejection): says address, port and what to do
 */
export async function listen(options: ServerOptions): Promise<Server> {
  const server = new Server(options);
  await server.start();
  return server;
}

/** A listening port and its connections. Made by `listen`. */
export class Server {
  readonly #options: ServerOptions;
  readonly #openMax: number;
  readonly #quota: ConnectionQuota;
  readonly #refusals: Refusals;
  readonly #entrance: Port;
  readonly #connections: Set<Connection> = new Set();
  readonly #places: PeerPlaces;
  /** Connections of peers whose introduction is still to come. */
  readonly #unintroduced: WeakSet<Connection> = new WeakSet();
  /** Of connections that are gone, by member; all others' under NO_NODE. */
  readonly #goneTraffic: Map<NodeId, Traffic> = new Map();
  #ticker: Timer | undefined = undefined;
  /** Called when the last connection is gone. */
  #onEmpty: () => void = () => {};
  #port = 0;

  constructor(options: ServerOptions) {
    this.#options = options;
    const max = options.connectionsMax ?? CLIENTS_MAX;
    this.#openMax = max.inAll + CONNECTIONS_RESERVED;
    this.#quota = new ConnectionQuota(max);
    this.#places = new PeerPlaces(options.isMember);
    this.#refusals = new Refusals(options.clock, options.log);
    this.#entrance = new Port({
      ...options,
      openMax: this.#openMax,
      onConnection: (stream, remote, guest) => this.adopt(stream, remote, guest),
      onFailed: (error, remote) => this.#refusals.add(error, remote),
    });
  }

  /** The port listened on; 0 for none. */
  get port(): number {
    return this.#port;
  }

  /** Connections open, of whatever role. */
  get connectionCount(): number {
    return this.#connections.size;
  }

  /** Connections refused since the start, for whatever reason. */
  get refusedCount(): number {
    return this.#refusals.count;
  }

  /** Bytes of all connections of a member, or with NO_NODE of all others, since the start. */
  trafficOf(nodeId: NodeId): Traffic {
    const total = { ...(this.#goneTraffic.get(nodeId) ?? createTraffic()) };
    for (const connection of this.#connections) {
      if (this.#countedFor(connection) === nodeId) addTraffic(total, connection);
    }
    return total;
  }

  /** Starts to listen; see `listen`. */
  async start(): Promise<void> {
    const { address, port, clock } = this.#options;
    if (port !== undefined) this.#port = await this.#entrance.open(address, port);
    this.#ticker = clock.every(CONNECTION_TICK_MS, () => this.#tick());
  }

  /**
   * Takes a connection as if it had been accepted.
   *
   * @param stream one end of a pair within this process; the other end is the caller's
   * @param remote who has the other end, for people
   * @param guest what it has shown at the door; undefined for one from within, or without a door
   */
  adopt(stream: Duplex, remote: string, guest?: Guest): void {
    const { clock, flushQueue } = this.#options;
    const connection = new Connection(stream, remote, STRANGER_LIMITS, clock, flushQueue);
    if (this.#connections.size >= this.#openMax) {
      const why = `this node holds ${this.#openMax} connections: ask another one`;
      const error = new KvorumError(ErrorCode.TooManyConnections, why);
      this.#refusals.add(error, remote);
      connection.refuse(error);
      return;
    }
    connection.guest = guest;
    this.#connections.add(connection);
    this.#awaitHello(connection);
    if (guest?.refusal !== undefined) connection.refuse(guest.refusal);
  }

  /**
   * Sends a message back on the connection that a peer opened, to one that cannot be dialled:
   * dropped if there is none, or too much waits there already.
   */
  answerPeer(message: Message): void {
    const connection = this.#places.linkOf(message.to);
    if (connection === undefined || connection.queuedBytes > PEER_QUEUED_BYTES_MAX) return;
    if (!this.#unintroduced.has(connection)) writeMessage(connection.writer, message);
  }

  /** Closes the connections that the chosen peers have opened, and tells them why. */
  dropPeers(isChosen: (peerId: NodeId) => boolean, error: KvorumError): void {
    for (const [peerId, connection] of this.#places.links()) {
      if (isChosen(peerId)) connection.refuse(error, CloseReason.Local);
    }
  }

  /** Tells those peers that were removed, and are still connected, that they were. */
  dropRemoved(): void {
    for (const [peerId, connection] of this.#places.links()) {
      if (!this.#options.wasRemoved(peerId)) continue;
      connection.refuse(new KvorumError(ErrorCode.MemberRemoved));
    }
  }

  /**
   * Stops to listen, tells every connection that the node stops, clients also whom to ask then, the
   * best last, and waits until all are closed.
   */
  async close(others: (client: Connection) => readonly Redirect[] = () => []): Promise<void> {
    this.#ticker?.cancel();
    const closed = this.#entrance.close();
    const stopped = new KvorumError(ErrorCode.Stopped);
    for (const connection of [...this.#connections]) {
      const told = connection.hello?.role === ConnectionRole.Client ? others(connection) : [];
      for (const other of told) writeRedirect(connection.writer, 0, other);
      connection.refuse(stopped, CloseReason.Local);
    }
    await closed;
    if (this.#connections.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#onEmpty = resolve;
    });
  }

  readonly #onGone = (connection: Connection): void => this.#forget(connection);

  #tick(): void {
    for (const connection of this.#connections) connection.tick();
    const { clientsQueuedBytesMax = CLIENTS_QUEUED_BYTES_MAX } = this.#options;
    for (;;) {
      const slowest = findSlowest(this.#connections, clientsQueuedBytesMax);
      if (slowest === undefined) return;
      const why = `${slowest.queuedBytes} bytes were left unread, and others need the memory`;
      slowest.refuse(new KvorumError(ErrorCode.SlowReader, why), CloseReason.SlowReader);
    }
  }

  #awaitHello(connection: Connection): void {
    const timer = this.#options.clock.after(HELLO_TIMEOUT_MS, () => {
      const why = `no HELLO within ${HELLO_TIMEOUT_MS} ms`;
      connection.refuse(new KvorumError(ErrorCode.HelloExpected, why));
    });
    connection.onFrame = (_connection, type, _id, buffer, start, end) => {
      const hello = this.#hear(type, buffer, start, end);
      checkGuest(hello, connection.guest, this.#options);
      timer.cancel();
      this.#welcome(connection, hello);
    };
    connection.onClose = () => timer.cancel();
    connection.onGone = this.#onGone;
  }

  /** Reads a HELLO and judges it. @throws KvorumError with the reason of the refusal */
  #hear(type: number, buffer: Buffer, start: number, end: number): Hello {
    if (type !== FrameType.Hello) {
      const why = `frame type ${type} came before HELLO: is this a kvorum client?`;
      throw new KvorumError(ErrorCode.HelloExpected, why);
    }
    const hello = decodeHello(buffer, start, end);
    const { clusterId, nodeId, wasRemoved } = this.#options;
    checkCaller(hello, clusterId, nodeId, wasRemoved, this.#options.clusterVersion?.());
    return hello;
  }

  #welcome(connection: Connection, hello: Hello): void {
    const { clusterId, nodeId, limits = LIMITS, introducer } = this.#options;
    if (hello.role === ConnectionRole.Client) {
      const refusal = this.#quota.take(addressOf(connection));
      if (refusal !== undefined) throw refusal;
    } else {
      this.#places.take(hello.role, hello.nodeId, connection);
    }
    connection.hello = hello;
    const isIntroduced =
      hello.role === ConnectionRole.Peer && hello.version >= INCARNATIONS_VERSION;
    const introduction = isIntroduced ? introducer?.introduce(hello.nodeId) : undefined;
    writeHello(connection.writer, {
      version: this.#options.protocolVersion ?? PROTOCOL_VERSION,
      role: hello.role,
      // Who does not know it is not told: this comes before anything that could be proven.
      clusterId: hello.clusterId === 0n ? 0n : clusterId,
      nodeId,
      targetId: hello.nodeId,
      ...(introduction === undefined ? {} : { introduction }),
    });
    switch (hello.role) {
      case ConnectionRole.Client:
        settle(connection, takingRequests(CLIENT_LIMITS, limits.requestBytesMax));
        this.#options.onClient(connection);
        break;
      case ConnectionRole.Peer:
        settle(connection, peerLimits(limits));
        this.#adoptPeer(connection, hello.nodeId);
        break;
      case ConnectionRole.Snapshot:
        settle(connection, SNAPSHOT_RECEIVER_LIMITS);
        this.#options.onSnapshot(connection, hello.nodeId);
        break;
    }
  }

  #adoptPeer(connection: Connection, peerId: NodeId): void {
    const { nodeId, introducer, onMessage, onReport, onPeer, onPeerLost } = this.#options;
    let isAccepted = false;
    const accept = (introduction: Introduction | undefined): void => {
      introducer?.hear(peerId, introduction, false);
      if (isAccepted) return;
      isAccepted = true;
      this.#unintroduced.delete(connection);
      onPeer(peerId);
    };
    connection.onFrame = (_connection, type, _id, buffer, start, end) => {
      if (type === FrameType.Pong) return;
      if (type === FrameType.Introduce) return accept(decodeIntroduction(buffer, start, end));
      if (!isAccepted) accept(undefined);
      if (isReportType(type)) return onReport(peerId, decodeReport(type, buffer, start, end));
      onMessage(decodeMessageBetween(peerId, nodeId, type, buffer, start, end));
    };
    connection.onClose = (_connection, reason, error) => {
      this.#places.give(ConnectionRole.Peer, peerId, connection);
      if (isAccepted) onPeerLost(peerId, reason, error);
    };
    this.#unintroduced.add(connection);
    if (introducer === undefined || connection.hello!.version < INCARNATIONS_VERSION) {
      accept(undefined);
    }
  }

  #keepTraffic(connection: Connection): void {
    if (connection.hello === undefined) return;
    const nodeId = this.#countedFor(connection);
    const total = this.#goneTraffic.get(nodeId) ?? createTraffic();
    addTraffic(total, connection);
    this.#goneTraffic.set(nodeId, total);
  }

  #countedFor({ hello }: Connection): NodeId {
    return hello !== undefined && this.#options.isMember(hello.nodeId) ? hello.nodeId : NO_NODE;
  }

  /**
   * The socket is gone. What the other side did wrong is worth a line; how else it ended is not.
   */
  #forget(connection: Connection): void {
    this.#connections.delete(connection);
    this.#keepTraffic(connection);
    const { hello } = connection;
    if (hello?.role === ConnectionRole.Client) this.#quota.give(addressOf(connection));
    else if (hello !== undefined) this.#places.give(hello.role, hello.nodeId, connection);
    if (this.#connections.size === 0) this.#onEmpty();
    const { closeReason, closeError } = connection;
    const isTheirFault =
      closeReason === CloseReason.Protocol || closeReason === CloseReason.SlowReader;
    if (isTheirFault && closeError !== undefined) this.#refusals.add(closeError, connection.remote);
  }
}

/** Where a connection comes from, without the port. */
function addressOf({ remote }: Connection): string {
  const colon = remote.lastIndexOf(':');
  return colon < 0 ? remote : remote.slice(0, colon);
}

/** Ends the handshake: from here on the connection is its owner's. */
function settle(connection: Connection, limits: ConnectionLimits): void {
  connection.setLimits(limits);
  connection.onFrame = refuseFrame;
  connection.onClose = ignoreClose;
}

const ignoreClose: OnClose = () => {};

const refuseFrame: OnFrame = (_connection, type) => {
  throw new KvorumError(ErrorCode.FrameUnknown, `frame type ${type} is not expected here`);
};
