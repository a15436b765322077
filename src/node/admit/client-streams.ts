/** Writes the watches and v2 waits of one connection to it, and accounts for them. */

import { type KeySpan, WATCH_QUEUED_BYTES_MAX, type WatchSink } from '../../../include/kvstore.ts';
import { type ErrorCode, FrameType, type Requests } from '../../../include/rpc.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import { writeV2WaitResult } from '../../rpc/codecs/v2.ts';
import { sendWatchBatch, writeWatchCancelled, writeWatchNote } from '../../rpc/codecs/watch.ts';
import type { Clients } from '../clients/clients.ts';
import type { MemberLoop } from '../member/options.ts';
import type { Responder } from '../respond/responder.ts';
import type { WatchNotifier } from '../respond/watch-notifier.ts';
import type { ClientResponder } from './client-responder.ts';
import { ClientV2Waits, type V2WaitSink } from './v2-waits.ts';
import { ClientWatches } from './watches.ts';

/** Milliseconds between checks whether other clients have freed memory. */
const ROOM_POLL_MS = 50;

/** A request that opens a watch or a v2 wait. The two share one space of ids. */
export type OpenRequest = Requests[typeof FrameType.WatchCreate | typeof FrameType.V2Wait];

/** The event streams of one connection. They pause while the client has too much unread. */
export class ClientStreams {
  readonly watches: ClientWatches;
  readonly v2Waits: ClientV2Waits;
  readonly #client: ClientResponder;
  readonly #load: Clients['load'];
  readonly #clock: Clock;
  #arePaused = false;
  /** Runs while the streams wait for other clients to free memory. */
  #poll: Timer | undefined;

  constructor(
    member: MemberLoop,
    { load }: Clients,
    notifier: WatchNotifier,
    client: ClientResponder,
  ) {
    this.#client = client;
    this.#load = load;
    this.#clock = member.options.clock;
    this.watches = new ClientWatches(
      member,
      notifier,
      this.#watchSink(member),
      () => client.isGateway,
    );
    this.v2Waits = new ClientV2Waits(member, this.#waitSink());
  }

  /** Serves the request, and tracks its watch or wait under the caller if it stays open. */
  open(responder: Responder, id: number, request: OpenRequest): void {
    const { watches, v2Waits } = this;
    const { accounting, connection } = this.#client;
    const caller = accounting.callerOf(id);
    const count = watches.count + v2Waits.count;
    if (request.type === FrameType.WatchCreate) watches.request(responder, id, request);
    else v2Waits.request(responder, id, request.body);
    if (caller === undefined || connection.isClosed || watches.count + v2Waits.count === count)
      return;
    const tracked = accounting.trackWatches({
      keysOf: this.keysOf,
      lagOf: (watchId) => watches.lagOf(watchId),
    });
    tracked.add(request.body.watchId, caller);
  }

  /** Returns the keys of a watch or a wait, or undefined if there is none with this id. */
  readonly keysOf = (watchId: number): KeySpan | undefined =>
    this.watches.keysOf(watchId) ?? this.v2Waits.keysOf(watchId);

  /** Resumes delivery after the client has read its output. */
  drained(): void {
    const werePaused = this.#arePaused;
    this.#arePaused = false;
    this.#poll?.cancel();
    if (werePaused) this.watches.drained();
    this.v2Waits.drained();
  }

  /** Ends all streams after the client has disconnected. */
  close(): void {
    this.#poll?.cancel();
    this.watches.close();
    this.v2Waits.close();
  }

  readonly #isFull = (sizeBytes: number = 0): boolean => {
    const { connection, hasRoom } = this.#client;
    if (connection.queuedBytes < WATCH_QUEUED_BYTES_MAX && hasRoom(sizeBytes)) return false;
    this.#arePaused = true;
    if (connection.queuedBytes > 0) return true;
    this.#poll?.cancel();
    this.#poll = this.#clock.every(ROOM_POLL_MS, () => {
      if (hasRoom(sizeBytes)) this.drained();
    });
    return true;
  };

  readonly #cancelled = (watchId: number, code: ErrorCode, compactRevision = 0): void => {
    const { accounting, connection } = this.#client;
    accounting.watches?.ended(watchId);
    writeWatchCancelled(connection.writer, watchId, { code, compactRevision });
  };

  #watchSink({ metrics }: MemberLoop): WatchSink {
    const { connection, accounting } = this.#client;
    const { writer } = connection;
    let sentBatchNumber = 0;
    return {
      isFull: this.#isFull,
      cancelled: this.#cancelled,
      progress: (watchId, revision) => writeWatchNote(writer, watchId, revision),
      events: (watchId, batch) => {
        metrics.watchEvents += batch.events.length;
        const callers = accounting.watches?.callers;
        if (callers) this.#load.recordEvents(callers, watchId, batch.events);
        sentBatchNumber = sendWatchBatch(writer, watchId, batch, sentBatchNumber);
      },
    };
  }

  #waitSink(): V2WaitSink {
    const { connection, accounting } = this.#client;
    return {
      isFull: this.#isFull,
      cancelled: this.#cancelled,
      deliver: (watchId, result) => {
        const caller = accounting.watches?.callers.get(watchId);
        for (const { node } of result.events) {
          const sizeBytes = node.key.length + (node.value?.length ?? 0);
          if (caller) this.#load.recordPath(caller, 'events', node.key, 1, sizeBytes);
        }
        accounting.watches?.ended(watchId);
        writeV2WaitResult(connection.writer, watchId, result);
      },
    };
  }
}
