/**
 * Tracks which client sent each request on one native connection, so that load reports, rate limits
 * and blocks apply to that client. Such a client is a Caller: a user on a client connection.
 *
 * A gateway thread serves HTTP and gRPC. It sends its clients' requests to the node over a native
 * connection (kvorum's own protocol), each in an envelope that says whose it is (envelope.ts).
 *
 * The caller depends on what is at the other end of the native connection:
 *
 *   a client           the connection's user, on this connection
 *   a gateway thread   the user of the request, on the HTTP or gRPC connection that the request's
 *                      envelope names. The gateway's own requests name none, and have no caller
 *   another member     no caller: the member that forwards a request has already counted it
 *
 * Each request calls `setCaller` when it arrives. If it has a caller and is not free of charge
 * (`load` in request-table.ts), it also calls `expectResponse` when ClientGate admits it, and
 * `chargeResponse` when it ends.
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

/** Matches `address:port` and `[address]:port`. */
const ADDRESS_AND_PORT = /^\[?(.*?)\]?:(\d+)$/;

/** The accounting of one native connection. */
export class ClientAccounting {
  /** The member's registry of clients. Its `connections` are the ones that an operator can list. */
  readonly #clients: Clients;
  readonly #connection: Connection;
  /** The record of the native connection itself. It is listed only if it belongs to a client. */
  readonly #direct: TrackedConnection;
  /** The HTTP and gRPC connections of a gateway, by its ids. Undefined if this is no gateway. */
  #gatewayClients: Map<number, TrackedConnection> | undefined;
  #isFromMember: boolean;

  // The state of each request, at `slotOf(id)`. Parallel arrays avoid an object per request.
  readonly #callers: (Caller | undefined)[] = [];
  /** Set from `expectResponse` to `chargeResponse`. */
  readonly #unchargedRequests: (OwnRequest | undefined)[] = [];
  readonly #limiters: (readonly Limiter[])[] = [];

  /** The callers of the connection's open watches. Undefined until `trackWatches` is called. */
  watches: TrackedWatches | undefined;

  constructor(clients: Clients, connection: Connection) {
    const { hello, remote } = connection;
    const [, address = '', port = 0] = ADDRESS_AND_PORT.exec(remote) ?? [];
    const disconnect = (): void => connection.close();
    this.#clients = clients;
    this.#connection = connection;
    this.#direct = clients.open({ address, port: Number(port), protocol: 'native', disconnect });
    // A server that is still joining has no node id, and counts as a client.
    this.#isFromMember = hello?.role === ConnectionRole.Member && hello.nodeId !== NO_NODE;
    if (this.#isFromMember) clients.connections.delete(this.#direct);
  }

  /** From now on, lists the gateway's clients instead of the gateway's own connection. */
  loggedInAsGateway(): void {
    this.#gatewayClients ??= new Map();
    this.#clients.connections.delete(this.#direct);
  }

  /**
   * From now on, treats the connection as a client's. Members never log in as users, so a user
   * cannot escape limits and blocks by claiming to be a member in its HELLO.
   */
  loggedInAsUser(): void {
    const needsListing = this.#isFromMember && !this.#connection.isClosed;
    if (needsListing) this.#clients.connections.add(this.#direct);
    this.#isFromMember = false;
  }

  /**
   * Records the caller of a request that has just arrived.
   *
   * @param connectionId the gateway's id of the client's connection, if the envelope has one
   */
  setCaller(id: number, user: string, connectionId: number | undefined): void {
    if (this.#isFromMember) return;
    const connection = this.#clientConnectionOf(connectionId);
    this.#callers[slotOf(id)] = connection && callerOn(connection, user);
  }

  /** Returns the caller of a request, if it has one. It is known until its slot is reused. */
  callerOf(id: number): Caller | undefined {
    return this.#callers[slotOf(id)];
  }

  /** Keeps an admitted request and the rate limits that apply to it, for `chargeResponse`. */
  expectResponse(id: number, request: OwnRequest, limiters: readonly Limiter[]): void {
    // The response to a plain put contains no data, so only a rate limit needs its size.
    const isPlainPut = request.type === FrameType.Put && !request.body.prevKv;
    if (isPlainPut && limiters.length === 0) return;
    this.#unchargedRequests[slotOf(id)] = request;
    this.#limiters[slotOf(id)] = limiters;
  }

  /**
   * Adds the size of a response to its caller's load and rate limits, and releases the request.
   *
   * @param sizeBytes 0 for an error or a redirect, which is free
   */
  chargeResponse(id: number, sizeBytes: number): void {
    const slot = slotOf(id);
    const request = this.#unchargedRequests[slot];
    if (request === undefined) return;
    this.#unchargedRequests[slot] = undefined;
    const caller = this.#callers[slot];
    if (caller === undefined || sizeBytes === 0) return;
    this.#clients.load.record(caller, 'bytes', request, sizeBytes);
    for (const limiter of this.#limiters[slot]!) limiter.chargeResponse(request, sizeBytes);
  }

  /** Returns `watches`. The first call creates it and adds it to the member's registry. */
  trackWatches(source: WatchSource): TrackedWatches {
    this.watches ??= new TrackedWatches(source, this.#clients.limits);
    this.#clients.watches.add(this.watches);
    return this.watches;
  }

  /**
   * Records what a gateway reports about one of its clients, which the member cannot see itself.
   *
   * @returns false if the sender is not a gateway
   */
  handleNotice(connectionId: number, notice: ClientNotice): boolean {
    const gatewayClients = this.#gatewayClients;
    if (gatewayClients === undefined) return false;
    const known = gatewayClients.get(connectionId);
    switch (notice.kind) {
      case NoticeKind.Opened: {
        // If the id is already in use, its old record would otherwise stay listed for ever.
        if (known !== undefined) this.#clients.connections.delete(known);
        // The socket belongs to the gateway, so the member asks the gateway to close it.
        const disconnect = (): void =>
          writeClientNotice(this.#connection.writer, connectionId, { kind: NoticeKind.Closed });
        gatewayClients.set(connectionId, this.#clients.open({ ...notice, disconnect }));
        break;
      }
      case NoticeKind.Closed:
        if (known !== undefined) this.#clients.connections.delete(known);
        gatewayClients.delete(connectionId);
        break;
      // A gateway cancels a watch whose client does not read. It stays listed until it is released.
      case NoticeKind.Paused:
        this.watches?.pause(notice.watchId, notice.next);
        break;
      case NoticeKind.Released:
        this.watches?.release(notice.watchId);
        break;
      case NoticeKind.CachedReads: {
        // The gateway has served these v2 reads from its cache. The notice names no user.
        const { path, count, eachBytes } = notice;
        const connection = known ?? this.#direct;
        connection.requestCount += count;
        this.#clients.load.recordPath(callerOn(connection, ''), 'reads', path, count, eachBytes);
      }
    }
    return true;
  }

  /** Removes the connection's clients and watches from the registry. Call it when it closes. */
  close(): void {
    const { connections, watches } = this.#clients;
    connections.delete(this.#direct);
    for (const each of this.#gatewayClients?.values() ?? []) connections.delete(each);
    this.watches?.close();
    if (this.watches !== undefined) watches.delete(this.watches);
  }

  /** Returns the connection on which a client sent a request; undefined for a gateway's own. */
  #clientConnectionOf(connectionId: number | undefined): TrackedConnection | undefined {
    if (this.#gatewayClients === undefined) return this.#direct;
    if (connectionId === undefined) return undefined;
    // If the client has disconnected meanwhile, its request counts under the gateway's connection.
    return this.#gatewayClients.get(connectionId) ?? this.#direct;
  }
}

/**
 * Maps a request id to an array index. kvorum's clients use ids below CLIENT_INFLIGHT_MAX, which
 * get a slot each. Their login has the id 2^32 - 1. Adding 1 moves it from the last slot to the
 * first, which it shares with the highest id. The arrays of a connection with few requests then
 * stay short.
 */
function slotOf(id: number): number {
  return (id + 1) & (CLIENT_INFLIGHT_MAX - 1);
}
