/**
 * The member's production network: a link to each peer, the ports for peers and native clients,
 * the connection that forwards requests to the leader, and snapshot streams in both directions.
 *
 * Links follow the current configuration. If this member cannot dial a peer (the peer is newer than
 * the known configuration, or its address is changing), it replies on the peer's own inbound
 * connection. A removed member is notified of its removal and then stops itself.
 *
 * A peer is online if its link is. The loss of a connection in either direction is passed to the
 * Raft core as a hint, because a process that dies drops both at once.
 */

import type { Duplex } from 'node:stream';
import type { Limits } from '../../include/limits.ts';
import type { Log } from '../../include/log.ts';
import type { MetricFamily } from '../../include/metrics.ts';
import {
  type CoreMessage,
  type Introduction,
  type MemberRecord,
  type NodeId,
  type PeerStatus,
  Role,
} from '../../include/node.ts';
import {
  CloseReason,
  ConnectionRole,
  FrameType,
  type Hello,
  PEER_SILENCE_MAX_MS,
  type Redirect,
  type RelayedClient,
} from '../../include/rpc.ts';
import type { TlsNodeSettings } from '../../include/tls.ts';
import { assert } from '../base/assert.ts';
import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/errors.ts';
import { hardMemoryBudget, memoryBudget } from '../base/memory.ts';
import { counter } from '../base/metrics.ts';
import type { Random } from '../base/random.ts';
import type { Store } from '../kvstore/store.ts';
import { servingAddressOf } from '../model/member-urls.ts';
import type { Connection } from '../rpc/connections/connection.ts';
import { type DialCallbacks, dial, type OpenStream } from '../rpc/connections/dial.ts';
import type { Introducer } from '../rpc/connections/handshake.ts';
import { clientSideLimits } from '../rpc/connections/limits.ts';
import { resolveHost } from '../rpc/connections/lookup.ts';
import { createMemoryPair } from '../rpc/connections/memory-pair.ts';
import { isAskedAsSuccessor } from '../rpc/connections/mistaken-peer.ts';
import { PeerLink } from '../rpc/connections/peer-link.ts';
import type { ConnectionsMax } from '../rpc/connections/quota.ts';
import { isHostName, unmapped } from '../rpc/connections/remote-name.ts';
import { type Listener, listen, type Server } from '../rpc/connections/server.ts';
import { FlushQueue } from '../rpc/frames/flush-queue.ts';
import { receiveSnapshot } from '../rpc/snapshots/receiver.ts';
import { sendSnapshot } from '../rpc/snapshots/sender.ts';
import {
  openPortTls,
  PeerDialer,
  type PortTls,
  usesPeerTls,
  verifiesPeers,
} from '../tls/member-tls.ts';
import { Authenticator, type AuthenticatorOptions } from './admit/authenticator.ts';
import { serveClient } from './admit/client-connection.ts';
import { Forwarder } from './admit/forwarder.ts';
import { lineageOf } from './admit/standing.ts';
import type { Member } from './member/member.ts';
import { networkFamilies } from './metrics/network-families.ts';
import { PeerLocator } from './peers/locator.ts';
import { type DialAddress, PeerRoute } from './peers/peer-route.ts';
import { type PeerAddress, peerAddressesOf, recordOf, wasRemoved } from './peers/roster.ts';
import { Traffic } from './peers/traffic.ts';
import type { OnSnapshotDone, Transport } from './peers/transport.ts';
import { PassRunner } from './read/pass-runner.ts';
import { failSnapshot } from './snapshots/snapshot-exports.ts';
import { IncomingSnapshots } from './snapshots/snapshot-receiver.ts';
import { PEER_SNAPSHOT_LIMITS, type SnapshotView } from './snapshots/snapshot-views.ts';

/** A parsed listen URL for peers. */
export type PeerListener = DialAddress & {
  /** Whether a wildcard address covers both IPv4 and IPv6. */
  readonly isDualStack?: boolean | undefined;
};

/** The options of a Network. */
export type NetworkOptions = {
  readonly clusterId: bigint;
  /** See NodeOptions. */
  readonly onRestored?: ((clusterId: bigint) => void) | undefined;
  readonly selfId: NodeId;
  /** The listen address. */
  readonly address: string;
  readonly port: number;
  /** The peer address in the member's settings, if it has one. */
  readonly advertised?: PeerAddress | undefined;
  /**
   * The listen URLs, in place of that address. A member that has them uses TLS according to each
   * URL's scheme, also when it dials. Otherwise `tls` decides for all peers. Such a member serves
   * clients only through its gateway (admit/peer-port.ts).
   */
  readonly listeners?: readonly PeerListener[] | undefined;
  /** Whether to open the port. If false, the node is reachable only from within its process. */
  readonly listens: boolean;
  /** Client connection limits. The server's defaults apply if omitted. */
  readonly connectionsMax?: ConnectionsMax;
  readonly store: Store;
  readonly clock: Clock;
  readonly random: Random;
  /** Opens a plaintext connection to another member. */
  readonly openStream: OpenStream;
  /** TLS settings. Connections are plaintext if omitted. */
  readonly tls?: TlsNodeSettings | undefined;
  /** Lets a gateway in this process act on behalf of users. If omitted, no such gateway can. */
  readonly secret?: string | undefined;
  readonly log: Log;
  /** This member's protocol version. */
  readonly protocolVersion: number;
  /** How the member authenticates clients. */
  readonly gate: AuthenticatorOptions | undefined;
  /** Default: LIMITS. */
  readonly limits?: Limits | undefined;
};

/** A member that this one dials. */
type Peer = {
  readonly id: NodeId;
  readonly route: PeerRoute;
  isLearner: boolean;
  readonly link: PeerLink;
  /** The snapshot that is being sent to the peer. */
  snapshot?: Pick<SnapshotView, 'progress'> | undefined;
};

/** The network of one member. `attach` the member before `open`. */
export class Network {
  readonly transport: Transport;
  readonly #options: NetworkOptions;
  readonly #flushQueue: FlushQueue;
  readonly #peers: Map<NodeId, Peer> = new Map();
  readonly #locator: PeerLocator;
  /** Whether the peers dial this member by a host name. */
  #isNamed = false;
  #isOpen = false;
  readonly #stopped = new AbortController();
  /** The dialer for peer connections. Set when the network opens. */
  #dialer: PeerDialer | undefined;
  /** The certificates that the port presents and requires. */
  #tls: PortTls | undefined;
  #member: Member | undefined;
  #server: Server | undefined;
  #authenticator: Authenticator | undefined;
  #forwarder: Forwarder | undefined;

  constructor(options: NetworkOptions) {
    this.#options = options;
    this.#flushQueue = new FlushQueue(options.clock, memoryBudget(options.limits).pooledBytesMax);
    this.#locator = new PeerLocator({
      selfId: options.selfId,
      peers: this.#peers,
      isNamed: () => this.#isNamed,
      listenIp: () => this.#server?.ip,
      resolve: resolveHost,
      clock: options.clock,
      log: options.log,
    });
    const traffic = new Traffic(options.clock);
    this.transport = {
      traffic,
      send: (message) => {
        traffic.sent(message);
        const peer = this.#peers.get(message.to);
        if (peer?.link.isOnline) peer.link.send(message);
        else this.#server?.sendOnInboundLink(message);
      },
      report: (to, report) => this.#peers.get(to)?.link.report(report),
      flush: () => this.#flushQueue.flush(),
      setPeers: (members, learners) => this.#setPeers(members, learners),
      dropRemoved: () => this.#server?.dropRemoved(),
      peers: () => this.#statuses(),
      versionOf: (id) => this.#peers.get(id)?.link.peerVersion || this.#assumedVersion(),
      introduce: () => {
        for (const { link } of this.#peers.values()) link.introduce();
      },
      disconnect: (isChosen, error) => {
        for (const { id, link } of this.#peers.values()) if (isChosen(id)) link.reconnect(error);
        this.#server?.dropPeers(isChosen, error);
      },
      probe: (id) => {
        const link = this.#peers.get(id)?.link;
        if (link?.isOnline) link.wake();
        return link?.isOnline ?? false;
      },
      haveAllBeenTried: (except) =>
        this.#peers.values().every(({ id, link }) => id === except || link.wasTried),
      sendSnapshot: (to, onDone) => void this.#sendSnapshot(to, onDone),
    };
  }

  /** Sets the member that receives messages and requests. */
  attach(member: Member): void {
    assert(this.#member === undefined, 'only one member is attached to a network');
    this.#member = member;
  }

  /**
   * Listens, then dials the peers.
   *
   * @throws KvorumError BadEndpoint: the port is taken or the address is not this machine's;
   *   BadCredentials
   */
  async open(): Promise<void> {
    const { clusterId, selfId, clock, log, protocolVersion } = this.#options;
    const { connectionsMax, limits, tls, secret, listeners } = this.#options;
    const member = this.#member;
    assert(member !== undefined, 'a member is attached before the network opens');
    const incoming = new IncomingSnapshots(member);
    const [first, ...otherListeners] = this.#openListeners();
    this.#tls = otherListeners.find((each) => each.tls?.peer)?.tls ?? first.tls;
    this.#dialer = new PeerDialer(tls, this.#options.openStream, { clock, log });
    const forwarder = new Forwarder(member, {
      placed: member.applying.placed,
      dial: (id, callbacks) => this.#dialLeader(id, callbacks),
      onMismatch: (leader, index) => member.background.maintenance.handleMismatch(leader, index),
    });
    this.#forwarder = forwarder;
    member.onApplied = () => forwarder.release();
    const gatewaySecret = secret === undefined ? undefined : Buffer.from(secret);
    const gate = new Authenticator(member, {
      gatewaySecret,
      verifiesPeers: verifiesPeers(tls),
      ...this.#options.gate,
    });
    this.#authenticator = gate;
    this.#server = await listen({
      ...first,
      otherListeners,
      clusterId,
      // An added member learns it from its peers, after the port has opened.
      bornId: () => member.cluster.standing.bornId,
      isSuccessor: (hello, localIp) => this.#isSuccessor(hello, localIp),
      nodeId: selfId,
      ...(connectionsMax === undefined ? {} : { connectionsMax }),
      limits,
      clientsQueuedBytesMax: hardMemoryBudget(limits).clientsQueuedBytesMax,
      clock,
      flushQueue: this.#flushQueue,
      log,
      protocolVersion,
      introducer: this.#introducer(),
      lineage: () => lineageOf(member.raft, member.cluster.standing),
      hostsOf: (id) => this.#peers.get(id)?.route.hosts,
      clusterVersion: () => member.background.logTrim.versionMin,
      isMember: (id) => member.raft.progress.has(id),
      wasRemoved: (id) => wasRemoved(member.store.applied().configuration, id),
      onClient: (connection: Connection) => {
        const isAtPeerUrl = listeners !== undefined && !connection.local;
        serveClient(member, connection, gate, forwarder, isAtPeerUrl);
      },
      onPeer: (id) => this.#peers.get(id)?.link.wake(),
      onMessage: this.#receive,
      onReport: (from, report) => {
        if (report.type === FrameType.TokenUses) gate.recordTokenUses(report.body.digests);
        else if (report.type === FrameType.Locations)
          this.#locator.receive(from, report.body.locations);
        else member.handleReport(from, report);
      },
      onPeerLost: (id, reason) => this.#hintLost(id, reason),
      onSnapshot: (connection, from) => receiveSnapshot(connection, incoming.receiver(from)),
    });
    this.#isOpen = true;
    for (const { link } of this.#peers.values()) link.start();
  }

  /** Returns the ports to open, each with its TLS credentials. */
  #openListeners(): [Listener, ...Listener[]] {
    const { address, port, listens, listeners = [], tls, clock, log } = this.#options;
    const [first, ...others] = listeners.map((url) => ({
      ...url,
      tls: openPortTls(tls, { clock, log }, url.isSecure),
    }));
    if (first !== undefined) return [first, ...others];
    return [{ address, port: listens ? port : undefined, tls: openPortTls(tls, { clock, log }) }];
  }

  /** Returns the connection and audit log metrics. */
  families(): MetricFamily[] {
    const server = this.#server;
    if (server === undefined) return [];
    const peers = [...this.#peers.values()];
    return [
      ...networkFamilies(this.#options.selfId, server, peers, this.#tls),
      counter(
        'kvorum_audit_dropped_lines_total',
        'Audit log lines that were dropped.',
        this.#authenticator?.audit?.droppedCount ?? 0,
      ),
    ];
  }

  /** Opens an in-process connection to this node. The caller owns the stream. */
  openStream(): Duplex {
    const [near, far] = createMemoryPair();
    this.adoptLocal(far);
    return near;
  }

  /** Serves a stream as if the port had accepted it. @param remote display name of the client */
  adopt(stream: Duplex, remote: string): void {
    if (this.#server === undefined) stream.destroy();
    else this.#server.adopt(stream, remote);
  }

  /** Serves one end of an in-process pair. @param client set if the gateway relays a client */
  adoptLocal(stream: Duplex, client?: RelayedClient): void {
    if (this.#server === undefined) stream.destroy();
    else this.#server.adoptLocal(stream, client);
  }

  /** Closes the port and all links, and tells clients which members to use instead. */
  async close(): Promise<void> {
    const others = this.#alternativeMembers();
    this.#stopped.abort();
    this.#locator.close();
    this.transport.traffic.stop();
    for (const { link } of this.#peers.values()) link.close();
    const server = this.#server;
    this.#server = undefined;
    await this.#forwarder?.close();
    this.#dialer?.close();
    await Promise.all([
      server?.close((client) => (this.#authenticator?.maySeeCluster(client) ? others : [])),
      this.#authenticator?.close(),
    ]);
  }

  /** Returns the addresses of the other voters, with the leader last. */
  #alternativeMembers(): Redirect[] {
    if (this.#member === undefined) return [];
    const { raft } = this.#member;
    const { membership } = this.#member.cluster;
    const others = raft.configuration.voters.filter((id) => id !== raft.id && id !== raft.leader);
    const ids = raft.leader === raft.id ? others : [...others, raft.leader];
    const records = ids.map((id) => membership.record(id)).filter((record) => record !== undefined);
    return records.map((record) => ({ leaderId: record.id, ...servingAddressOf(record) }));
  }

  /**
   * Returns a dialer that uses TLS if the route's current address needs it. While the peer's link
   * is online, the dialer connects to the same IP address, whatever DNS answers.
   */
  #openStreamTo(id: NodeId, route: PeerRoute): OpenStream {
    return (address, port, ip = this.#peers.get(id)?.link.ips?.remote) =>
      this.#dialer!.open(address, port, route.current.isSecure, ip);
  }

  #dialLeader(id: NodeId, callbacks: DialCallbacks): Connection {
    const { clusterId, selfId: nodeId, clock, protocolVersion: version, limits } = this.#options;
    // The peers may lag behind the configuration within an event-loop iteration.
    const route =
      this.#peers.get(id)?.route ??
      new PeerRoute(this.#addressesOf(this.#member!.cluster.membership.record(id)!));
    const options = {
      ...route.current,
      hello: { version, role: ConnectionRole.Member, clusterId, nodeId, targetId: id },
      limits: clientSideLimits(limits?.requestBytesMax),
      timeoutMs: PEER_SILENCE_MAX_MS,
      clock,
      flushQueue: this.#flushQueue,
      openStream: this.#openStreamTo(id, route),
    };
    return dial(options, callbacks);
  }

  #addressesOf(record: MemberRecord): DialAddress[] {
    const { listeners, tls } = this.#options;
    return peerAddressesOf(record).map(({ address, port, isSecure }) => ({
      address,
      port,
      isSecure: (listeners === undefined ? undefined : isSecure) ?? usesPeerTls(tls),
    }));
  }

  #setPeers(members: readonly MemberRecord[], learners: readonly NodeId[]): void {
    const { selfId } = this.#options;
    const ids = new Set(members.map(({ id }) => id));
    for (const { id, link } of [...this.#peers.values()]) {
      if (ids.has(id)) continue;
      link.close();
      this.#peers.delete(id);
    }
    for (const record of members) {
      const { id } = record;
      if (id === selfId) {
        this.#isNamed = peerAddressesOf(record).some(({ address }) => isHostName(address));
        continue;
      }
      const isLearner = learners.includes(id);
      const known = this.#peers.get(id);
      const addresses = this.#addressesOf(record);
      if (known?.route.update(addresses)) {
        known.isLearner = isLearner;
        continue;
      }
      known?.link.close();
      const route = new PeerRoute(addresses);
      const link = this.#createLink(id, route);
      this.#peers.set(id, {
        id,
        route,
        isLearner,
        link,
      });
      if (this.#isOpen) link.start();
    }
  }

  #createLink(id: NodeId, route: PeerRoute): PeerLink {
    const { clusterId, selfId, clock, random, log, protocolVersion, limits } = this.#options;
    return new PeerLink({
      limits,
      protocolVersion,
      clusterVersion: () => this.#versionMin(),
      clusterId,
      selfId,
      peerId: id,
      ...route.current,
      route,
      clock,
      random,
      flushQueue: this.#flushQueue,
      openStream: this.#openStreamTo(id, route),
      log,
      introducer: this.#introducer(),
      onMessage: this.#receive,
      onOnline: (peer) => {
        this.#locator.announce();
        this.#member?.peerReachable(peer);
      },
      onOffline: (peer, reason) => this.#hintLost(peer, reason),
    });
  }

  #isSuccessor(hello: Hello, localIp: string | undefined): boolean {
    const { selfId, advertised } = this.#options;
    const { raft, cluster } = this.#member!;
    const record = raft.configuration.roster && recordOf(raft.configuration.roster, selfId);
    // A restore with default flags records another address than the member is started with.
    const addresses = [
      ...(record ? peerAddressesOf(record) : []),
      ...(advertised ? [advertised] : []),
    ];
    // A caller that has dialled this very IP address cannot have been misled by a name.
    const byIp = localIp ? addresses.map(({ port }) => ({ address: unmapped(localIp), port })) : [];
    return isAskedAsSuccessor(hello, cluster.standing.ancestors, [...addresses, ...byIp]);
  }

  /** Links are created before the member is attached, and dial only afterwards. */
  #introducer(): Introducer {
    const { clusterId, onRestored } = this.#options;
    const guard = () => this.#member!.cluster.incarnationGuard;
    const checkRestored = ({ ids }: Introduction): void => {
      if (ids.bornId === clusterId && guard().handleRestoredPeer()) onRestored?.(ids.clusterId);
    };
    return {
      introduce: (id) => guard().introduce(id),
      receiveIntroduction: (id, introduction, ...contact) => {
        checkRestored(introduction);
        guard().handleIntroduction(id, introduction, ...contact);
      },
      compareHistories: (id, introduction, ...contact) => {
        checkRestored(introduction);
        guard().compareHistories(id, introduction, ...contact);
      },
      isBeginning: () => this.#member!.cluster.firstElection.isBeginning,
      receiveStranger: (...caller) => guard().noteCaller(...caller),
    };
  }

  /** A new cluster gets this release's version even if a member of nodes.conf never starts. */
  #assumedVersion(): number {
    return this.#member?.cluster.incarnationGuard.isClusterNew ? this.#options.protocolVersion : 0;
  }

  #versionMin(): number {
    return this.#member?.background.logTrim.versionMin ?? this.#options.store.clusterVersion();
  }

  readonly #receive = (message: CoreMessage): void => {
    this.transport.traffic.received(message);
    this.#member?.receive(message);
  };

  #statuses(): PeerStatus[] {
    const raft = this.#member?.raft;
    const isLeading = raft?.role === Role.Leader;
    return [...this.#peers.values()]
      .map(({ link, route, snapshot, ...facts }) => ({
        ...facts,
        snapshotSentBytes: snapshot?.progress().doneBytes ?? 0,
        snapshotSizeBytes: snapshot?.progress().totalBytes ?? 0,
        address: route.current.address,
        port: route.current.port,
        isOnline: link.isOnline,
        roundTripMicros: link.roundTripMicros,
        matchIndex: isLeading ? (raft.progress.get(facts.id)?.match ?? 0) : 0,
      }))
      .sort((a, b) => a.id - b.id);
  }

  /** Reports a lost peer. A connection that this member closed says nothing about the peer. */
  #hintLost(id: NodeId, reason: CloseReason): void {
    if (reason === CloseReason.Local) return;
    this.#member?.peerLost(id);
  }

  async #sendSnapshot(to: NodeId, onDone: OnSnapshotDone): Promise<void> {
    const { clusterId, selfId, clock, log, protocolVersion } = this.#options;
    const peer = this.#peers.get(to);
    if (peer === undefined) return onDone(false, 0);
    const ended = this.#member!.metrics.snapshotsSent.begin(to, clock);
    let index = 0;
    try {
      const reader = await this.#member!.background.snapshots.open(PEER_SNAPSHOT_LIMITS);
      index = reader.applied.index;
      peer.snapshot = reader;
      const { store, metrics, isStoreOpen: isOpen } = this.#member!;
      const runner = new PassRunner(
        { store, clock, metrics, isOpen },
        { kind: 'snapshot-send', progress: reader.progress, pause: (next) => clock.soon(next) },
      );
      try {
        await sendSnapshot(
          {
            clusterId,
            selfId,
            peerId: to,
            ...peer.route.current,
            clock,
            flushQueue: this.#flushQueue,
            openStream: this.#openStreamTo(to, peer.route),
            protocolVersion,
            versionMin: this.#versionMin(),
            meta: reader.applied,
            sizes: reader.sizes,
            nextChunk: () => runner.step(reader.position(), () => reader.next(), failSnapshot),
            checksum: reader.checksum,
          },
          this.#stopped.signal,
        );
      } finally {
        reader.close();
        runner.end();
        if (peer.snapshot === reader) peer.snapshot = undefined;
      }
    } catch (cause) {
      const reason = messageOf(cause);
      log.warn('snapshot stream failed', { peer: to, reason });
      ended(false);
      return onDone(false, index);
    }
    ended(true);
    onDone(true, index);
  }
}
