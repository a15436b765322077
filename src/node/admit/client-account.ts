/**
 * Attributes the requests of one native connection to their callers. The connection is either a
 * client's own, or a gateway thread's, which carries the requests of many clients. Requests of the
 * member itself have no caller, nor have forwarded ones, which the first member has accounted for.
 */

import { type ClientNotice, NoticeKind } from '../../../include/clients.ts';
import { NO_NODE } from '../../../include/node.ts';
import {
  CLIENT_INFLIGHT_MAX,
  ConnectionRole,
  FrameType,
  type OwnRequest,
} from '../../../include/rpc.ts';
import { writeClientNotice } from '../../rpc/codecs/clients.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import { type Caller, callerOn, type TrackedConnection } from '../clients/caller.ts';
import type { Clients } from '../clients/clients.ts';
import type { Limiter } from '../clients/limiter.ts';
import { TrackedWatches, type WatchSource } from '../clients/tracked-watches.ts';

/** Returns a request's array index. The login's id, 2^32 - 1, gets 0 and keeps the arrays dense. */
function slotOf(id: number): number {
  return (id + 1) & (CLIENT_INFLIGHT_MAX - 1);
}

/** The callers on one native connection. */
export class ClientAccount {
  readonly #clients: Clients;
  readonly #connection: Connection;
  /** The connection itself. For a gateway, it stands for clients that have disconnected. */
  readonly #own: TrackedConnection;
  #isMember: boolean;
  /** A gateway's client connections by their ids; undefined for any other connection. */
  #relayed: Map<number, TrackedConnection> | undefined;
  // By request id. kvorum's clients use ids below CLIENT_INFLIGHT_MAX, which never collide.
  readonly #callers: (Caller | undefined)[] = [];
  /** The requests whose responses are to be charged, and the limits to charge. */
  readonly #requests: (OwnRequest | undefined)[] = [];
  readonly #limiters: (readonly Limiter[])[] = [];
  watches: TrackedWatches | undefined;

  constructor(clients: Clients, connection: Connection) {
    const { hello, remote } = connection;
    const [, address = '', port = 0] = /^\[?(.*?)\]?:(\d+)$/.exec(remote) ?? [];
    const disconnect = (): void => connection.close();
    this.#clients = clients;
    this.#connection = connection;
    this.#own = clients.open({ address, port: Number(port), protocol: 'native', disconnect });
    this.#isMember = hello?.role === ConnectionRole.Member && hello.nodeId !== NO_NODE;
    if (this.#isMember) clients.connections.delete(this.#own);
  }

  /** Stops regarding the connection as a client, because it has logged in as a gateway. */
  becomeGateway(): void {
    this.#relayed ??= new Map();
    this.#clients.connections.delete(this.#own);
  }

  /** Regards the connection as a client's, whatever its HELLO claimed: members are not users. */
  becomeUser(): void {
    if (this.#isMember && !this.#connection.isClosed) this.#clients.connections.add(this.#own);
    this.#isMember = false;
  }

  /** Records the caller of a new request. @param connectionId from its envelope */
  identify(id: number, user: string, connectionId: number | undefined): void {
    if (this.#isMember) return;
    const connection = this.#connectionOf(connectionId);
    this.#callers[slotOf(id)] = connection && callerOn(connection, user);
  }

  /** Returns the caller of a request. It stays known until the id is used again. */
  callerOf(id: number): Caller | undefined {
    return this.#callers[slotOf(id)];
  }

  /** Has the response to a request charged to its keys and rate limits, if it can contain data. */
  expectResponse(id: number, request: OwnRequest, limiters: readonly Limiter[]): void {
    if (request.type === FrameType.Put && !request.body.prevKv && limiters.length === 0) return;
    this.#requests[slotOf(id)] = request;
    this.#limiters[slotOf(id)] = limiters;
  }

  /** Charges a response. @param sizeBytes 0 for an error or a redirect */
  responded(id: number, sizeBytes: number): void {
    const slot = slotOf(id);
    const request = this.#requests[slot];
    if (request === undefined) return;
    this.#requests[slot] = undefined;
    const caller = this.#callers[slot];
    if (caller === undefined || sizeBytes === 0) return;
    this.#clients.load.record(caller, 'bytes', request, sizeBytes);
    for (const limiter of this.#limiters[slot]!) limiter.chargeResponse(sizeBytes);
  }

  /** Returns the connection's watches, which are tracked from the first call on. */
  trackWatches(source: WatchSource): TrackedWatches {
    this.watches ??= new TrackedWatches(source, this.#clients.limits);
    this.#clients.watches.add(this.watches);
    return this.watches;
  }

  /** Handles a notice. Returns false if the sender is not a gateway. */
  handleNotice(connectionId: number, notice: ClientNotice): boolean {
    const relayed = this.#relayed;
    if (relayed === undefined) return false;
    const known = relayed.get(connectionId);
    if (notice.kind === NoticeKind.Paused) this.watches?.pause(notice.watchId, notice.next);
    else if (notice.kind === NoticeKind.Released) this.watches?.release(notice.watchId);
    else if (notice.kind === NoticeKind.CachedReads) {
      const { path, count, eachBytes } = notice;
      const connection = known ?? this.#own;
      connection.requestCount += count;
      this.#clients.load.recordPath(callerOn(connection, ''), 'reads', path, count, eachBytes);
    } else {
      if (known !== undefined) this.#clients.connections.delete(known);
      if (notice.kind === NoticeKind.Closed) relayed.delete(connectionId);
      else {
        const disconnect = (): void =>
          writeClientNotice(this.#connection.writer, connectionId, { kind: NoticeKind.Closed });
        relayed.set(connectionId, this.#clients.open({ ...notice, disconnect }));
      }
    }
    return true;
  }

  /** Forgets the connection's clients after it has closed. */
  close(): void {
    const { connections, watches } = this.#clients;
    connections.delete(this.#own);
    for (const each of this.#relayed?.values() ?? []) connections.delete(each);
    this.watches?.close();
    if (this.watches !== undefined) watches.delete(this.watches);
  }

  #connectionOf(connectionId: number | undefined): TrackedConnection | undefined {
    if (this.#relayed === undefined) return this.#own;
    return connectionId === undefined ? undefined : (this.#relayed.get(connectionId) ?? this.#own);
  }
}
