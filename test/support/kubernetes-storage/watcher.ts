/**
 * A watch like that of kube-apiserver's cache. It uses `prev_kv`, has its own connection, and
 * requests progress notifications (bookmarks).
 *
 * If each write changes one key, each revision has one event. The watcher therefore fails at once
 * if an event is duplicated, or arrives after the bookmark of its revision. A watcher of all keys
 * also fails if one is missing.
 */

import type { Socket } from 'node:net';
import type { SecureContext } from 'node:tls';
import { encode } from '../../../src/etcd/protobuf/encode.ts';
import { WatchCreateRequest, WatchRequest } from '../../../src/etcd/schema/watch.ts';
import { ETCD_WATCH_METHOD } from '../wire/etcd-messages.ts';
import { EtcdStream, messageFrame } from '../wire/etcd-stream.ts';
import { eachField, findField, readVarint } from '../wire/protobuf.ts';
import { connectRejoining } from '../wire/rejoiner.ts';
import { endOf } from './storage.ts';

/** Fields of WatchResponse, of Event and of KeyValue. */
const HEADER = 1;
const CANCELED = 4;
const EVENTS = 11;
const EVENT_KV = 2;
const KV_MOD_REVISION = 3;
/** Field of ResponseHeader. */
const REVISION = 3;

/** Selects all keys when used as both key and range end. */
const EVERYTHING = Buffer.alloc(1);

/** Receives a protobuf-encoded Event. The buffer is valid only during the call. */
export type OnEvent = (bytes: Buffer, start: number, end: number) => void;

/** The keys that a Watcher watches, which are all by default, and how it connects. */
export type WatcherOptions = { readonly prefix?: Buffer; readonly tls?: SecureContext };

/** One watch. */
export class Watcher {
  /** The highest revision received. */
  revision: number;
  bookmarkCount = 0;
  readonly #socket: Socket;
  readonly #stream: EtcdStream;
  readonly #onEvent: OnEvent | undefined;
  readonly #seesAll: boolean;
  #isCreated = false;

  /**
   * @param endpoint `host:port` of a member
   * @param from the watch starts after this revision
   * @param failed called if the watch ends or receives an incorrect response
   */
  constructor(
    endpoint: string,
    from: number,
    failed: (error: Error) => void,
    onEvent?: OnEvent,
    { prefix, tls }: WatcherOptions = {},
  ) {
    this.#seesAll = prefix === undefined;
    this.revision = from;
    this.#onEvent = onEvent;
    this.#stream = new EtcdStream(ETCD_WATCH_METHOD, endpoint);
    this.#socket = connectRejoining(endpoint, (bytes) => this.#read(bytes), tls);
    this.#socket.write(this.#stream.opening);
    this.#send({
      create_request: {
        ...WatchCreateRequest.create(),
        ...{ key: prefix ?? EVERYTHING, range_end: prefix ? endOf(prefix) : EVERYTHING },
        ...{ start_revision: from + 1, prev_kv: true, progress_notify: true },
      },
    });
    this.#socket.on('error', failed);
    this.#socket.on('end', () => failed(new Error(`${endpoint} ended a watch`)));
  }

  /** Asks for a bookmark. */
  askProgress(): void {
    this.#send({ progress_request: {} });
  }

  close(): void {
    this.#socket.destroy();
  }

  #send(request: Partial<WatchRequest>): void {
    const message = encode(WatchRequest, { ...WatchRequest.create(), ...request });
    const frame = messageFrame(message);
    this.#stream.spend(frame);
    this.#socket.write(frame);
  }

  #read(bytes: Buffer): number {
    const readBytes = this.#stream.read(bytes, this.#onMessage);
    const owed = this.#stream.takeOwed();
    if (owed !== undefined) this.#socket.write(owed);
    return readBytes;
  }

  readonly #onMessage = (bytes: Buffer, start: number, end: number): void => {
    if (findField(bytes, start, end, CANCELED) >= 0) throw new Error('a watch was cancelled');
    if (!this.#isCreated) {
      this.#isCreated = true;
      return;
    }
    const before = this.revision;
    eachField(bytes, start, end, EVENTS, this.#onOne);
    if (this.revision !== before) return;
    const told = revisionAt(bytes, findField(bytes, start, end, HEADER), end, REVISION);
    if (this.#seesAll ? told !== before : told < before) {
      throw new Error(`a bookmark of ${told} follows revision ${before}`);
    }
    this.revision = told;
    this.bookmarkCount += 1;
  };

  readonly #onOne = (bytes: Buffer, start: number, end: number): void => {
    const kv = findField(bytes, start, end, EVENT_KV);
    const revision = revisionAt(bytes, kv, end, KV_MOD_REVISION);
    if (this.#seesAll ? revision !== this.revision + 1 : revision <= this.revision) {
      throw new Error(`the event of revision ${revision} follows that of ${this.revision}`);
    }
    this.revision = revision;
    this.#onEvent?.(bytes, start, end);
  };
}

/** Reads a revision from a nested message. The field must be present. */
function revisionAt(bytes: Buffer, start: number, end: number, field: number): number {
  return readVarint(bytes, findField(bytes, start, end, field));
}
