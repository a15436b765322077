/**
 * Reports a gateway thread's HTTP connections to its node, which accounts for their load, lists
 * them and may have them closed. A request then names its connection by a number.
 *
 * Notices travel on the connection that carries the requests, so the node learns of a client before
 * its first request. After a reconnection, all open connections are reported again.
 */

import type { Socket } from 'node:net';
import { type ClientNotice, type ClientProtocol, NoticeKind } from '../../../include/clients.ts';
import { FrameType } from '../../../include/rpc.ts';
import { writeClientNotice } from '../../rpc/codecs/clients.ts';
import type { Connection } from '../../rpc/connections/connection.ts';
import { addressOfSocket } from '../../rpc/connections/remote-name.ts';

/** Connection ids range from 1 to this value. */
const CONNECTION_ID_MAX = 0x7fff_ffff;

/** Cached reads per notice. It is prime, so that clients that take turns are all sampled. */
const CACHED_READS_PER_NOTICE = 61;

/** One gateway thread's reports to its node. */
export class ClientNotices {
  readonly #open: Map<number, { socket: Socket; opened: ClientNotice }> = new Map();
  readonly #ids: WeakMap<object, number> = new WeakMap();
  #node: Connection | undefined;
  #lastId = 0;
  #cachedReadCount = 0;

  /** Reports a connection now, and again when it closes. */
  add(socket: Socket, protocol: ClientProtocol): void {
    do this.#lastId = (this.#lastId % CONNECTION_ID_MAX) + 1;
    while (this.#open.has(this.#lastId));
    const id = this.#lastId;
    const address = addressOfSocket(socket);
    const opened = { kind: NoticeKind.Opened, address, port: socket.remotePort ?? 0, protocol };
    this.#ids.set(socket, id);
    this.#open.set(id, { socket, opened });
    this.send(id, opened);
    socket.once('close', () => {
      this.#open.delete(id);
      this.send(id, { kind: NoticeKind.Closed });
    });
  }

  /** Returns the id of a socket that was added. */
  readonly idOf = (socket: object): number | undefined => this.#ids.get(socket);

  /** Sends a notice, unless the node is not connected. */
  send(connectionId: number | undefined, notice: ClientNotice): void {
    if (connectionId === undefined || this.#node?.isClosed !== false) return;
    writeClientNotice(this.#node.writer, connectionId, notice);
  }

  /** Counts a v2 read that never reached the node. */
  countCachedRead(connectionId: number | undefined, path: string, eachBytes: number): void {
    const count = CACHED_READS_PER_NOTICE;
    this.#cachedReadCount = (this.#cachedReadCount + 1) % count;
    if (this.#cachedReadCount > 0) return;
    this.send(connectionId, { kind: NoticeKind.CachedReads, path, count, eachBytes });
  }

  /** Takes the node's notices off a new connection, and reports all clients on it. */
  attach(connection: Connection): void {
    const { onFrame } = connection;
    connection.onFrame = (own, type, id, buffer, start, end) => {
      // The node's only notice is that it wants a client's connection closed.
      if (type === FrameType.ClientNotice) this.#open.get(id)?.socket.destroy();
      else onFrame(own, type, id, buffer, start, end);
    };
    this.#node = connection;
    for (const [id, { opened }] of this.#open) this.send(id, opened);
  }
}
