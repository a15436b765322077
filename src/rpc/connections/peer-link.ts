/**
 * The outgoing connection to one peer, which carries this member's messages. The peer's messages
 * arrive on the connection that the peer opens, or on this one if the peer does not know this
 * member's address yet. The link reconnects with exponential backoff and jitter, pings every
 * PING_INTERVAL_MS, and disconnects after Limits.peerReadMs without incoming data.
 *
 *   waiting --pause over, wake()--> dialling --HELLO answered--> online
 *      ^----------- failed ------------|                            |
 *      ^----------------- lost, silent, too much queued ------------|
 *
 * Invariants: every transition to or from online is reported once; a message is sent or dropped
 * immediately, never held for a later connection, because Raft retransmits what it needs.
 */

import { LIMITS, type Limits } from '../../../include/limits.ts';
import type { Log } from '../../../include/log.ts';
import { ROUND_TRIP_SECONDS_BOUNDS } from '../../../include/metrics.ts';
import {
  type CoreMessage,
  type Introduction,
  NO_INCARNATION,
  type NodeId,
} from '../../../include/node.ts';
import {
  CloseReason,
  ConnectionRole,
  ErrorCode,
  FrameType,
  type Hello,
  KvorumError,
  type MemberReport,
  PEER_ARRIVAL_MAX_MS,
  PEER_QUEUED_BYTES_MAX,
  PEER_SILENCE_MAX_MS,
  PROTOCOL_VERSION,
  RECONNECT_MAX_MS,
  RECONNECT_MIN_MS,
} from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import { backoffMs, RECONNECT } from '../../base/backoff.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { Histogram } from '../../base/metrics.ts';
import type { Random } from '../../base/random.ts';
import { decodeStamp, writePing } from '../codecs/connection.ts';
import { introductionFor, writeIntroduction } from '../codecs/introduction.ts';
import { decodeMessageBetween, isMessageType, writeMessage } from '../codecs/raft.ts';
import { writeReport } from '../codecs/report.ts';
import { malformed } from '../frames/body-reader.ts';
import type { FlushQueue } from '../frames/flush-queue.ts';
import type { Connection, OnClose, OnFrame } from './connection.ts';
import { dial, type OpenStream } from './dial.ts';
import type { Introducer } from './handshake.ts';
import { CONNECTION_TICK_MS, peerLimits } from './limits.ts';
import { successorId } from './mistaken-peer.ts';
import { remoteName } from './remote-name.ts';
import { addTraffic, createTraffic, type Traffic } from './traffic.ts';

/** The options and callbacks of a PeerLink. Callbacks must not throw. */
export type PeerLinkOptions = {
  readonly clusterId: bigint;
  /** This member's id. */
  readonly selfId: NodeId;
  readonly peerId: NodeId;
  /** The address that the peer listens on. */
  readonly address: string;
  readonly port: number;
  /** For a peer with several addresses: the one to dial, and how to move on after a failure. */
  readonly route?: {
    readonly current: { readonly address: string; readonly port: number };
    readonly advance: () => void;
  };
  readonly clock: Clock;
  readonly random: Random;
  readonly flushQueue: FlushQueue;
  /** Defaults to LIMITS. */
  readonly limits?: Limits | undefined;
  /** The dialer; defaults to plain TCP. */
  readonly openStream?: OpenStream;
  readonly log: Log;
  /** This member's protocol version; defaults to PROTOCOL_VERSION. */
  readonly protocolVersion?: number;
  /** Returns the lowest protocol version that the peer must support; by default, any. */
  readonly clusterVersion?: () => number;
  /** Without it the link neither sends nor reads introductions. */
  readonly introducer?: Introducer | undefined;
  /** Receives a Raft message, already checked to be from the peer and to this member. */
  readonly onMessage: (message: CoreMessage) => void;
  /** The link came online: messages now reach the peer. */
  readonly onOnline: (peerId: NodeId) => void;
  /** The link went offline: messages are dropped. */
  readonly onOffline: (peerId: NodeId, reason: CloseReason, error: KvorumError | undefined) => void;
};

/** Another cluster id, under which a refused member dials only to exchange introductions. */
type Alias = { readonly clusterId: bigint; readonly asksForSuccessor: boolean };

/** The further dials of an attempt, and the refusal that is reported if they are refused too. */
type Retry = { readonly aliases: readonly Alias[]; readonly refusal: KvorumError };

/** The link to one peer. */
export class PeerLink {
  readonly #options: PeerLinkOptions;
  #remote: string;

  /** The connection that is being dialled or is online. */
  #connection: Connection | undefined = undefined;
  #isOnline = false;
  #isClosed = false;
  #isStarted = false;
  #wasTried = false;
  /** A message was sent since the last tick. */
  #isInUse = false;
  /** Send a PING with the next message, which wakes the peer anyway. */
  #isPingDue = false;
  #ticker: Timer | undefined = undefined;
  #backoffTimer: Timer | undefined = undefined;
  #dialledMs = 0;
  #failedAttempts = 0;
  /** Until this time, an unreachable peer may just be starting and causes no warning. */
  #graceUntilMs = 0;
  #isAbsenceLogged = false;
  /** Causes logged since the link was last online, so that each is logged once. */
  readonly #loggedCodes: Set<ErrorCode> = new Set();

  /** The round-trip times of all PINGs, in seconds. */
  readonly roundTrips = new Histogram(ROUND_TRIP_SECONDS_BOUNDS);
  /** How often the peer went offline. */
  offlineCount = 0;
  /** The traffic of closed connections. */
  readonly #closedTraffic = createTraffic();
  #peerVersion = 0;
  #roundTripMicros = 0;
  #droppedCount = 0;

  constructor(options: PeerLinkOptions) {
    assert(options.selfId !== options.peerId, 'a member does not dial itself', options.selfId);
    this.#options = options;
    this.#remote = remoteName(options.address, options.port);
  }

  /** Whether an attempt to connect has succeeded or failed since the start. */
  get wasTried(): boolean {
    return this.#wasTried;
  }

  /** Whether messages reach the peer, as far as known. */
  get isOnline(): boolean {
    return this.#isOnline;
  }

  /** The IP addresses of both ends, while the link is online over TCP. */
  get ips(): Connection['ips'] {
    return this.#isOnline ? this.#connection!.ips : undefined;
  }

  /** The protocol version in the peer's latest HELLO; 0 before the first connection. */
  get peerVersion(): number {
    return this.#peerVersion;
  }

  /** Round-trip time of the last PING in microseconds; 0 before the first. */
  get roundTripMicros(): number {
    return this.#roundTripMicros;
  }

  /** Messages dropped since the start because the peer was not online. */
  get droppedCount(): number {
    return this.#droppedCount;
  }

  /** Returns the bytes sent and received on the link since it started. */
  traffic(): Traffic {
    const total = { ...this.#closedTraffic };
    if (this.#connection !== undefined) addTraffic(total, this.#connection);
    return total;
  }

  /** Bytes of messages that the kernel has not taken yet. */
  get queuedBytes(): number {
    return this.#isOnline ? this.#connection!.queuedBytes : 0;
  }

  /** Dials, and keeps the link up until `close`. */
  start(): void {
    assert(!this.#isStarted, 'a link is started once', this.#options.peerId);
    this.#isStarted = true;
    this.#startGracePeriod();
    this.#ticker = this.#options.clock.every(CONNECTION_TICK_MS, () => this.#tick());
    this.#dial();
  }

  /**
   * Queues a message for the write at the end of this event-loop iteration.
   *
   * @param message borrowed: it is encoded at once
   * @returns false if it was dropped because the peer is offline or too slow
   */
  send(message: CoreMessage): boolean {
    if (!this.#isOnline) {
      this.#droppedCount += 1;
      return false;
    }
    const connection = this.#connection!;
    writeMessage(connection.writer, message);
    this.#isInUse = true;
    if (this.#isPingDue) this.#ping();
    if (connection.queuedBytes <= PEER_QUEUED_BYTES_MAX) return true;

    const detail = `${this.#remote} left ${connection.queuedBytes} bytes unread`;
    connection.close(CloseReason.SlowReader, new KvorumError(ErrorCode.SlowReader, detail));
    return false;
  }

  /** Sends a report about this member, unless the peer is offline. */
  report(report: MemberReport): void {
    if (this.#isOnline) writeReport(this.#connection!.writer, report);
  }

  /** Sends this member's current introduction, if the peer is online. */
  introduce(): void {
    const { introducer, peerId } = this.#options;
    if (introducer === undefined || !this.#isOnline) return;
    const connection = this.#connection!;
    respond(connection, introducer.introduce(peerId), connection.hello!.introduction!);
  }

  /** Closes the connection, so that the link dials again and repeats the handshake. */
  reconnect(error: KvorumError): void {
    if (this.#isOnline) this.#connection!.close(CloseReason.Local, error);
  }

  /**
   * Dials immediately, skipping the backoff. Call it when the peer is known to be up.
   *
   * @param ip where to connect in this one attempt, in place of resolving the peer's name
   */
  wake(ip?: string): void {
    if (this.#isClosed || !this.#isStarted) return;
    if (this.#isOnline) {
      // If the peer has restarted, the ping makes it reset the stale connection.
      this.#ping();
      return;
    }
    this.#failedAttempts = 0;
    const isFresh = this.#options.clock.nowMs() - this.#dialledMs < RECONNECT_MIN_MS;
    if (this.#connection !== undefined && isFresh && ip === undefined) return;
    this.#dial(ip);
  }

  /** Closes the link permanently, without calling any callback. */
  close(): void {
    this.#isClosed = true;
    this.#isOnline = false;
    this.#ticker?.cancel();
    this.#backoffTimer?.cancel();
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.close();
  }

  /** @param retry dials under its first alias */
  #dial(ip?: string, retry?: Retry): void {
    const [alias, ...untried] = retry?.aliases ?? [];
    const { selfId, peerId, clusterId, clock, flushQueue, openStream } = this.#options;
    const { address, port } = this.#options.route?.current ?? this.#options;
    this.#remote = remoteName(ip ?? address, port);
    this.#backoffTimer?.cancel();
    this.#backoffTimer = undefined;
    const previous = this.#connection;
    this.#connection = undefined;
    previous?.close();

    if (retry === undefined) this.#dialledMs = clock.nowMs();
    const hello = {
      version: this.#options.protocolVersion ?? PROTOCOL_VERSION,
      role: ConnectionRole.Peer,
      clusterId: alias?.clusterId ?? clusterId,
      nodeId: selfId,
      targetId: peerId,
    };
    const timeoutMs = PEER_SILENCE_MAX_MS;
    const limits = peerLimits(this.#options.limits ?? LIMITS);
    const versionMin = this.#options.clusterVersion?.();
    const connection: Connection = dial(
      {
        address,
        port,
        ip,
        hello,
        versionMin,
        limits,
        timeoutMs,
        clock,
        flushQueue,
        openStream,
      },
      {
        onHello: (received) => this.#onHello(connection, received),
        onIntroduction: (received) => this.#compareHistories(connection, received, alias),
        onReady: () => this.#goOnline(connection),
        onFailed: (reason, error) => {
          const isRefused = reason === CloseReason.Refused && connection === this.#connection;
          if (!isRefused) return this.#onFailed(connection, reason, error);
          const refusal = alias?.asksForSuccessor ? retry!.refusal : error;
          const aliases = retry === undefined ? this.#aliasesAfter(error) : untried;
          if (aliases.length === 0) this.#onFailed(connection, reason, refusal);
          else this.#dial(ip, { aliases, refusal });
        },
      },
    );
    this.#connection = connection;
  }

  /** Returns the ids under which a node that has refused this member may still know it. */
  #aliasesAfter({ code }: KvorumError): Alias[] {
    const { introducer, peerId, route } = this.#options;
    const isOtherCluster = code === ErrorCode.ClusterMismatch;
    if (introducer === undefined || !(isOtherCluster || code === ErrorCode.NodeMismatch)) return [];
    const { ids, cluster: history, recorded } = introducer.introduce(peerId);
    const aliases: Alias[] = [];
    // A wiped member of this restored cluster computes the born id.
    if (isOtherCluster && ids.bornId !== 0n)
      aliases.push({ clusterId: ids.bornId, asksForSuccessor: false });
    // Nothing succeeds a member that has never run.
    if (recorded !== NO_INCARNATION) {
      const clusterId = successorId(history, route?.current ?? this.#options);
      aliases.push({ clusterId, asksForSuccessor: true });
    }
    return aliases;
  }

  #onHello(connection: Connection, { introduction, clusterId }: Hello): void {
    const { introducer, peerId } = this.#options;
    if (introducer === undefined) return;
    if (introduction === undefined) throw malformed('introduction', 'missing from HELLO');
    if (clusterId !== this.#options.clusterId) {
      this.#compareHistories(connection, introduction);
      const reason = `${this.#remote} does not belong to this restored cluster`;
      throw new KvorumError(ErrorCode.ClusterMismatch, reason);
    }
    // Taken first, so that both sides judge each other from the same two introductions.
    const own = introducer.introduce(peerId);
    try {
      introducer.receiveIntroduction(peerId, introduction, true, this.#remote);
    } catch (cause) {
      // The peer may not know this member's address, and would never learn why it is refused.
      respond(connection, own, introduction);
      throw cause;
    }
  }

  #compareHistories(connection: Connection, received: Introduction, alias?: Alias): void {
    const { introducer, peerId } = this.#options;
    if (introducer === undefined) return;
    respond(connection, introducer.introduce(peerId), received);
    const findings = { isInPlace: alias?.asksForSuccessor === true };
    introducer.compareHistories(peerId, received, true, this.#remote, findings);
  }

  #goOnline(connection: Connection): void {
    assert(connection === this.#connection, 'only the newest attempt succeeds');
    const { peerId, log, onOnline } = this.#options;
    connection.onFrame = this.#onFrame;
    connection.onClose = this.#onClose;
    this.#isOnline = true;
    this.#isAbsenceLogged = true;
    this.#peerVersion = connection.hello?.version ?? 0;
    this.#wasTried = true;
    this.#loggedCodes.clear();
    this.introduce();
    this.#ping();
    log.info('peer online', { peer: peerId, address: this.#remote });
    onOnline(peerId);
  }

  #onFailed(connection: Connection, reason: CloseReason, error: KvorumError): void {
    if (connection !== this.#connection) return;
    this.#connection = undefined;
    this.#wasTried = true;
    this.#logFailure(reason, error);
    this.#options.route?.advance();
    // An empty peer waits only FOUNDING_WAIT_MS, so the time of a slow attempt counts as backoff.
    const tookMs = this.#options.clock.nowMs() - this.#dialledMs;
    this.#waitAndDial(Math.max(RECONNECT_MIN_MS, RECONNECT_MAX_MS - tookMs));
  }

  /** Logs each cause of failure once. A peer that may still be starting gets only an info line. */
  #logFailure(reason: CloseReason, { code, message }: KvorumError): void {
    const { peerId, log, clock } = this.#options;
    const fields = { peer: peerId, address: this.#remote, reason: message };
    if (reason === CloseReason.Unreachable && clock.nowMs() < this.#graceUntilMs) {
      if (!this.#isAbsenceLogged) log.info('peer not there yet', fields);
      this.#isAbsenceLogged = true;
      return;
    }
    if (this.#loggedCodes.has(code)) return;
    this.#loggedCodes.add(code);
    log.warn('peer cannot be reached', fields);
  }

  #startGracePeriod(): void {
    this.#graceUntilMs = this.#options.clock.nowMs() + PEER_ARRIVAL_MAX_MS;
  }

  readonly #onClose: OnClose = (connection, reason, error) => {
    if (connection !== this.#connection) return;
    const { peerId, log, onOffline } = this.#options;
    this.#connection = undefined;
    this.#isOnline = false;
    this.offlineCount += 1;
    addTraffic(this.#closedTraffic, connection);
    const detail = error?.message ?? `${this.#remote} closed the connection`;
    this.#startGracePeriod();
    log.warn('peer offline', { peer: peerId, address: this.#remote, reason: detail });
    this.#waitAndDial();
    onOffline(peerId, reason, error);
  };

  readonly #onFrame: OnFrame = (_connection, type, _id, buffer, start, end) => {
    if (isMessageType(type)) {
      const { peerId, selfId, onMessage } = this.#options;
      return onMessage(decodeMessageBetween(peerId, selfId, type, buffer, start, end));
    }
    if (type !== FrameType.Pong) {
      throw new KvorumError(
        ErrorCode.FrameUnknown,
        `frame type ${type} is not valid on a peer connection`,
      );
    }
    // Reset the backoff only now, since the peer could still have rejected the introduction.
    this.#failedAttempts = 0;
    const micros = this.#nowMicros() - decodeStamp(buffer, start, end);
    if (micros < 0) return;
    this.#roundTripMicros = micros;
    this.roundTrips.observe(micros / 1_000_000);
  };

  /** Redials after a backoff that doubles with each failure, jittered to 50-100% of its value. */
  #waitAndDial(waitMsMax: number = RECONNECT_MAX_MS): void {
    const { clock, random } = this.#options;
    const half = backoffMs(RECONNECT, this.#failedAttempts) / 2;
    this.#failedAttempts += 1;
    const waitMs = Math.min(half + random.below(half + 1), waitMsMax);
    this.#backoffTimer = clock.after(waitMs, () => this.#dial());
  }

  #tick(): void {
    if (!this.#isOnline) return;
    this.#connection!.tick();
    if (!this.#isOnline) return;
    // If a ping has been due since the last tick, send it without waiting for a message.
    if (this.#isInUse && !this.#isPingDue) this.#isPingDue = true;
    else this.#ping();
    this.#isInUse = false;
  }

  #ping(): void {
    this.#isPingDue = false;
    writePing(this.#connection!.writer, this.#nowMicros());
  }

  #nowMicros(): number {
    return Math.round(this.#options.clock.nowMs() * 1000);
  }
}

/** Sends an introduction in the form of the one that the peer has sent. */
function respond({ writer }: Connection, own: Introduction, received: Introduction): void {
  writeIntroduction(writer, introductionFor(own, received.tenure !== undefined));
}
