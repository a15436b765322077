/**
 * Attributes the requests of one native connection to their callers. The connection is either a
 * client's own, or a gateway thread's, which carries the requests of many clients. Requests of the
 * member itself have no caller, nor have forwarded ones, which the first member has accounted for.
 */

import { type ClientNotice, NoticeKind } from '../../../include/clients.ts';
import { NO_NODE } from '../../../include/node.ts';
import { CLIENT_INFLIGHT_MAX, ConnectionRole, type OwnRequest } from '../../../include/rpc.ts';
import { writeClientNotice } from '../../rpc/codecs/clients.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import { type Caller, callerOn, type TrackedConnection } from '../clients/caller.ts';
import type { Clients } from '../clients/clients.ts';
import type { Limiter } from '../clients/limiter.ts';
import { TrackedWatches, type WatchSource } from '../clients/tracked-watches.ts';

/** What is known of the latest request with an id. Slots are reused, so requests allocate none. */
type Slot = {
  caller: Caller | undefined;
  /** Set while a response is to be charged. */
  request: OwnRequest | undefined;
  limiters: readonly Limiter[];
};

/** The callers on one native connection. */
export class ClientAccount {
  readonly #clients: Clients;
  readonly #connection: Connection;
  /** The connection itself. For a gateway, it stands for clients that have disconnected. */
  readonly #own: TrackedConnection;
  #isMember: boolean;
  /** A gateway's client connections by their ids; undefined for any other connection. */
  #relayed: Map<number, TrackedConnection> | undefined;
  /** By request id. kvorum's clients use ids below CLIENT_INFLIGHT_MAX, which never collide. */
  readonly #slots: (Slot | undefined)[] = [];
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

  /** Records and returns the caller of a new request. @param connectionId from its envelope */
  identify(id: number, user: string, connectionId: number | undefined): Caller | undefined {
    const connection = this.#connectionOf(connectionId);
    const caller = connection && callerOn(connection, user);
    const slot = this.#slots[id % CLIENT_INFLIGHT_MAX];
    if (slot !== undefined) slot.caller = caller;
    else if (caller !== undefined) {
      this.#slots[id % CLIENT_INFLIGHT_MAX] = { caller, request: undefined, limiters: [] };
    }
    return caller;
  }

  /** Returns the caller of a request. It stays known until the id is used again. */
  callerOf(id: number): Caller | undefined {
    return this.#slots[id % CLIENT_INFLIGHT_MAX]?.caller;
  }

  /** Has the response to an identified request charged to its keys and rate limits. */
  expectResponse(id: number, request: OwnRequest, limiters: readonly Limiter[]): void {
    const slot = this.#slots[id % CLIENT_INFLIGHT_MAX]!;
    slot.request = request;
    slot.limiters = limiters;
  }

  /** Charges a response. @param sizeBytes 0 for an error or a redirect */
  responded(id: number, sizeBytes: number): void {
    const slot = this.#slots[id % CLIENT_INFLIGHT_MAX];
    if (slot?.request === undefined) return;
    const { caller, request, limiters } = slot;
    slot.request = undefined;
    if (caller === undefined || sizeBytes === 0) return;
    this.#clients.load.record(caller, 'bytes', request, sizeBytes);
    for (const limiter of limiters) limiter.chargeResponse(sizeBytes);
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
    if (this.#isMember) return undefined;
    if (this.#relayed === undefined) return this.#own;
    return connectionId === undefined ? undefined : (this.#relayed.get(connectionId) ?? this.#own);
  }
}
