/**
 * Downloads a snapshot of one node's state over a dedicated connection, so that the bulk transfer
 * does not delay other requests. Two reads come first. The list of alarms shows whether the node is
 * corrupt. After the linearizable list of members, the node has every acknowledged write.
 *
 * Reading pauses until the promise from `consume` settles, which applies backpressure to
 * the node. It also pings the node, and fails after SNAPSHOT_SILENCE_MAX_MS of silence.
 */

import { crc32 } from 'node:zlib';
import type { SavedSnapshot, SnapshotFormat, SnapshotOptions } from '../../../include/client.ts';
import { AlarmKind, type TableSize } from '../../../include/kvstore.ts';
import { MEMBER_TIMEOUT_MS, NO_NODE } from '../../../include/node.ts';
import {
  type AlarmsReply,
  type AsRequest,
  ConnectionRole,
  ErrorCode,
  type ForwardedPrincipal,
  FrameType,
  KvorumError,
  PROTOCOL_VERSION,
  type SnapshotSaveReply,
  type StatusReply,
} from '../../../include/rpc.ts';
import { onAbort } from '../../base/abort.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { decodeError, writePing } from '../../rpc/codecs/connection.ts';
import { decodeReply } from '../../rpc/codecs/reply.ts';
import { writeRequest } from '../../rpc/codecs/request.ts';
import { decodeSnapshotSizes } from '../../rpc/codecs/snapshot.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import { dial, type OpenStream } from '../../rpc/connections/dial.ts';
import { CONNECTION_TICK_MS, DOWNLOAD_LIMITS } from '../../rpc/connections/limits.ts';
import { FlushQueue } from '../../rpc/frames/flush-queue.ts';
import {
  beginLogin,
  type Credentials,
  endLogin,
  LOGIN_ID,
  withPrincipal,
} from '../routing/credentials.ts';
import type { Endpoint } from '../routing/endpoint.ts';
import type { HistoryGuard } from '../routing/history-guard.ts';
import { SnapshotFileWriter } from './snapshot-file.ts';

/** The ids of the requests on the connection. */
const STATUS_ID = 1;
const SAVE_ID = 2;
const ALARMS_ID = 3;
const MEMBERS_ID = 4;

/** Milliseconds between attempts of the linearizable read, which an election makes fail. */
const READ_RETRY_MS = 100;

/** The errors of that read which a member without a quorum, or far behind it, returns. */
const NOT_CURRENT: ReadonlySet<ErrorCode> = new Set([
  ...[ErrorCode.NoLeader, ErrorCode.TimedOut, ErrorCode.TooManyRequests],
  ...[ErrorCode.SnapshotFailed, ErrorCode.CorruptCluster],
]);

/** The node to download a snapshot from, and how to reach it. */
export type DownloadOptions = {
  readonly endpoint: Endpoint;
  /** The endpoint to name in a remedy, if the caller cannot use `endpoint`. */
  readonly shownEndpoint?: string | undefined;
  readonly dialTimeoutMs: number;
  readonly clock: Clock;
  readonly openStream: OpenStream;
  /** Login credentials. The download is anonymous if omitted. */
  readonly credentials?: Credentials | undefined;
  /** Refuses a node of another cluster. */
  readonly guard?: HistoryGuard | undefined;
  /** The principal on whose behalf a gateway downloads, if any. */
  readonly principal?: ForwardedPrincipal | undefined;
};

/** Consumes one piece of the snapshot file. */
type ChunkConsumer = (piece: Buffer) => Promise<void> | void;

/**
 * Downloads a snapshot and passes the file to `consume`, piece by piece.
 *
 * @throws KvorumError (as rejection) Unreachable, ConnectionLost, DeadlineExceeded, NoLeader or the
 *   node's own error. Errors from `consume` and the signal's abort reason are propagated.
 */
export async function downloadSnapshot(
  options: DownloadOptions,
  consume: ChunkConsumer,
  { signal, timeoutMs, format, serializable = false }: SnapshotOptions,
): Promise<SavedSnapshot> {
  signal?.throwIfAborted();
  const { clock } = options;
  const download = new Download(options, consume, format ?? new SnapshotFileWriter(), serializable);
  const stopListening = signal && onAbort(signal, () => download.fail(signal.reason));
  const timer =
    timeoutMs === undefined ? undefined : clock.after(timeoutMs, () => download.timeOut());
  const ticker = clock.every(CONNECTION_TICK_MS, () => download.tick());
  try {
    return await download.saved;
  } finally {
    ticker.cancel();
    timer?.cancel();
    stopListening?.();
    download.close();
  }
}

/** One download. */
class Download {
  readonly connection: Connection;
  readonly saved: Promise<SavedSnapshot>;
  readonly #options: DownloadOptions;
  readonly #consume: ChunkConsumer;
  readonly #file: SnapshotFormat;
  readonly #isSerializable: boolean;
  /** Until when the linearizable read is repeated. */
  #readDueMs = 0;
  #readTimer: Timer | undefined;
  #clusterId = 0n;
  #isBegun = false;
  #resolve: (saved: SavedSnapshot) => void = () => {};
  /** Fails the download. Only the first reason is reported. */
  fail: (reason: unknown) => void = () => {};
  #isReady = false;
  /** Number of writes that `consume` has not finished, and the promise of the last one. */
  #pendingCount = 0;
  #consumed: Promise<void> = Promise.resolve();
  #streamBytes = 0;
  #checksum = 0;

  constructor(
    options: DownloadOptions,
    consume: ChunkConsumer,
    file: SnapshotFormat,
    isSerializable: boolean,
  ) {
    const { endpoint, dialTimeoutMs, clock, openStream } = options;
    this.#options = options;
    this.saved = new Promise((resolve, reject) => {
      this.#resolve = resolve;
      this.fail = reject;
    });
    this.#consume = consume;
    this.#file = file;
    this.#isSerializable = isSerializable;
    const hello = {
      version: PROTOCOL_VERSION,
      role: ConnectionRole.Client,
      clusterId: 0n,
      nodeId: NO_NODE,
      targetId: NO_NODE,
    };
    const { host: address, port } = endpoint;
    const flushQueue = new FlushQueue(clock);
    this.connection = dial(
      {
        address,
        port,
        hello,
        clock,
        flushQueue,
        openStream,
        limits: DOWNLOAD_LIMITS,
        timeoutMs: dialTimeoutMs,
      },
      {
        onHello: ({ lineage }) => options.guard?.checkSource(endpoint.name, lineage),
        onReady: (connection) => this.#begin(connection),
        onFailed: (_, error) => this.fail(error),
      },
    );
  }

  /** Pings the node and advances the connection's silence timer. */
  tick(): void {
    if (!this.#isReady) return;
    writePing(this.connection.writer, 0);
    this.connection.tick();
  }

  /** Closes the connection. */
  close(): void {
    this.#readTimer?.cancel();
    this.connection.close();
  }

  /** Fails the download with DeadlineExceeded. */
  timeOut(): void {
    const reason = `${this.connection.remote} did not send its snapshot in time`;
    this.fail(new KvorumError(ErrorCode.DeadlineExceeded, reason));
  }

  #begin(connection: Connection): void {
    const { credentials, endpoint } = this.#options;
    this.#isReady = true;
    connection.onFrame = (_connection, type, id, buffer, start, end) => {
      if (type === FrameType.Pong) return;
      if (id === LOGIN_ID) {
        const loginError = endLogin(credentials, endpoint, type, buffer, start, end);
        if (loginError === undefined) this.#request(STATUS_ID, { type: FrameType.Status });
        else this.fail(loginError);
      } else if (type === FrameType.SnapshotSizes) {
        this.#start(decodeSnapshotSizes(buffer, start, end));
      } else if (type === FrameType.SnapshotChunk) this.#chunk(buffer.subarray(start, end));
      else if (type === FrameType.Error) this.#handleError(id, decodeError(buffer, start, end));
      else if (type === FrameType.Reply && id === ALARMS_ID) {
        this.#handleAlarms(decodeReply(FrameType.AlarmList, buffer, start, end).body);
      } else if (type === FrameType.Reply && id === MEMBERS_ID) {
        this.#requestSnapshot();
      } else if (type === FrameType.Reply && id === STATUS_ID) {
        this.#handleStatus(decodeReply(FrameType.Status, buffer, start, end).body);
      } else if (type === FrameType.Reply && id === SAVE_ID) {
        this.#end(decodeReply(FrameType.SnapshotSave, buffer, start, end).body);
      }
    };
    connection.onClose = (_connection, _reason, error) => {
      const reason = `${connection.remote} closed the connection during the snapshot download`;
      this.fail(error ?? new KvorumError(ErrorCode.ConnectionLost, reason));
    };
    const isAwaited = beginLogin(connection, credentials, endpoint);
    if (!isAwaited) this.#request(STATUS_ID, { type: FrameType.Status });
  }

  #request(id: number, request: AsRequest['request']): void {
    const { principal } = this.#options;
    writeRequest(this.connection.writer, id, withPrincipal(principal, request));
  }

  /** Records the cluster ID for the file header, and sends the next request. */
  #handleStatus({ clusterId }: StatusReply): void {
    this.#clusterId = clusterId;
    this.#readDueMs = this.#options.clock.nowMs() + MEMBER_TIMEOUT_MS;
    if (this.#isSerializable) this.#requestSnapshot();
    else this.#read();
  }

  #read(): void {
    this.#request(ALARMS_ID, { type: FrameType.AlarmList });
  }

  #handleError(id: number, error: KvorumError): void {
    const isRead = id === ALARMS_ID || id === MEMBERS_ID;
    if (!isRead || !NOT_CURRENT.has(error.code)) return this.fail(error);
    const { clock } = this.#options;
    if (clock.nowMs() < this.#readDueMs) {
      this.#readTimer = clock.after(READ_RETRY_MS, () => this.#read());
      return;
    }
    const what = `the member cannot confirm that its data is current (${error.message})`;
    // After a crash, the store lacks the member's last writes until a leader commits them again.
    const remedy =
      'if the quorum is lost for good, start the survivor with --force-new-cluster and save again';
    this.fail(new KvorumError(ErrorCode.NoLeader, refusal(what, remedy), { cause: error }));
  }

  #handleAlarms({ nodeId: own, alarms }: AlarmsReply): void {
    const isCorrupt = alarms.some(
      ({ nodeId, kind }) => nodeId === own && kind === AlarmKind.Corrupt,
    );
    const body = { serializable: false };
    if (!isCorrupt) return this.#request(MEMBERS_ID, { type: FrameType.MemberList, body });
    const what = 'the member has a CORRUPT alarm, so its data may be wrong';
    this.fail(new KvorumError(ErrorCode.CorruptCluster, refusal(what, this.#inspection())));
  }

  /** Returns the remedy that saves the member's data as it is. */
  #inspection(): string {
    const { endpoint, shownEndpoint = endpoint.name } = this.#options;
    // Only a conversion to etcd's format asks for a preview.
    const format = this.#file.preview === undefined ? '' : ' --format etcd';
    const flags = `--consistency s${format} --endpoints ${shownEndpoint}`;
    return (
      `to inspect this one's data, run \`kvorum snapshot save suspect.db ${flags}\` with your ` +
      'TLS and login flags (`serializable: true` in the library)'
    );
  }

  #requestSnapshot(): void {
    const body = this.#file.preview === undefined ? {} : ({ hasPreview: true } as const);
    this.#request(SAVE_ID, { type: FrameType.SnapshotSave, body });
  }

  /** Writes the file header once. */
  #start(sizes: readonly TableSize[]): void {
    if (this.#isBegun) return;
    this.#isBegun = true;
    this.#deliver(() => this.#file.begin(this.#clusterId, sizes));
  }

  #chunk(bytes: Buffer): void {
    if (this.#file.preview !== undefined && !this.#isBegun) {
      this.#deliver(() => {
        this.#file.preview!(this.#clusterId, bytes);
        return [];
      });
      return;
    }
    this.#streamBytes += bytes.length;
    this.#checksum = crc32(bytes, this.#checksum);
    this.#start([]);
    this.#deliver(() => this.#file.chunk(bytes));
  }

  #end(reply: SnapshotSaveReply): void {
    if (reply.bytes !== this.#streamBytes || reply.crc32 !== this.#checksum) {
      const reason = `${this.connection.remote}: the snapshot was corrupted in transit`;
      return this.fail(new KvorumError(ErrorCode.SnapshotFailed, reason));
    }
    const { clusterId, nodeId, revision } = reply;
    this.#deliver(() => this.#file.end()).then(() => {
      this.#resolve({ clusterId, nodeId, revision, sizeBytes: this.#file.sizeBytes });
    }, this.fail);
  }

  /** Passes pieces from `make` to `consume`, pausing the connection until they are consumed. */
  #deliver(make: () => Iterable<Buffer>): Promise<void> {
    this.#pendingCount += 1;
    this.connection.pause();
    this.#consumed = this.#consumed.then(async () => {
      for (const piece of make()) await this.#consume(piece);
      this.#pendingCount -= 1;
      if (this.#pendingCount === 0) this.connection.resume();
    });
    this.#consumed.catch(this.fail);
    return this.#consumed;
  }
}

function refusal(what: string, remedy: string): string {
  return `kvorum: no snapshot was saved: ${what}; use another member or, ${remedy}`;
}
