/**
 * Keeps the name table in sync with the store: reads a prefix, then watches it from that revision.
 * If the watch falls behind a compaction, the prefix is read again. The watch runs on the local
 * node and survives reconnections.
 */

import { PAGE_BYTES, type WatchEvents } from '../../include/client.ts';
import { DNS_KEY_BYTES_MAX } from '../../include/dns.ts';
import { CLUSTER, EventKind, type KeyValue } from '../../include/kvstore.ts';
import type { Log } from '../../include/log.ts';
import { ErrorCode, FrameType, KvorumError } from '../../include/rpc.ts';
import { messageOf } from '../base/errors.ts';
import { ResumableWatch, type WatchSink } from '../client/operations/resumable-watch.ts';
import { rangeRequest, watchRequest } from '../client/requests/key-requests.ts';
import { rangeAfter } from '../client/requests/range-cursor.ts';
import type { MemberClient } from '../internal-client/member-client.ts';
import { isIn } from '../model/admission-table.ts';
import type { NamedEntry, Pair } from './entries.ts';
import type { NameTable } from './name-table.ts';

/** Delay before retrying a failed read. */
const RETRY_MS = 500;

/** Options for following a prefix. */
export type PrefixMirrorOptions = {
  readonly node: MemberClient;
  readonly table: NameTable;
  readonly prefix: string;
  /** Returns the entries that a key registers. */
  readonly read: (pair: Pair) => NamedEntry[];
  readonly log: Log;
};

/** Mirrors one key prefix into the name table. */
export class PrefixMirror implements WatchSink {
  /** Whether a read has completed, and the node has not declared its data wrong since. */
  isLoaded = false;
  /** The latest revision received. */
  revision = 0;
  readonly #options: PrefixMirrorOptions;
  #flow: ResumableWatch | undefined = undefined;
  #hasDroppedKeys = false;
  #isClosed = false;

  constructor(options: PrefixMirrorOptions) {
    this.#options = options;
    void this.#load();
  }

  /** Reloads the prefix if keys were dropped earlier and the table now has free space. */
  reloadIfSpace(): void {
    if (this.#hasDroppedKeys && this.isLoaded && this.#options.table.hasSpace) this.onFailed();
  }

  /** Stops following the prefix. */
  close(): void {
    this.#isClosed = true;
    this.#flow?.end(new KvorumError(ErrorCode.Stopped));
  }

  onAccepted(): void {}

  isFull(): boolean {
    return false;
  }

  onBatch({ revision, events }: WatchEvents): void {
    this.revision = revision;
    for (const { kind, kv } of events) {
      if (kind === EventKind.Put) this.#store(kv);
      else this.#options.table.set(kv.key.toString(), [], 0);
    }
  }

  /** Ends the watch and reloads the prefix, for example after a compaction. */
  onFailed(): void {
    this.#flow?.end(new KvorumError(ErrorCode.Stopped));
    this.#hasDroppedKeys = false;
    if (!this.#isClosed) void this.#load();
  }

  /** Reads the whole prefix, then watches it. Existing entries stay in use meanwhile. */
  async #load(): Promise<void> {
    const { node, table, prefix, log } = this.#options;
    try {
      // A node that is corrupt or has a conflict ends its watches, and has this state.
      if (this.isLoaded) {
        const { state } = await node.requestLocal({ type: FrameType.Status });
        if (isIn(state, 'corrupt')) this.isLoaded = false;
      }
      table.keepOnly(prefix, await this.#read());
    } catch (cause) {
      const reason = messageOf(cause);
      log.debug('names cannot be read', { prefix, reason, againMs: RETRY_MS });
      node.clock.after(RETRY_MS, () => this.onFailed());
      return;
    }
    if (this.#isClosed) return;
    this.isLoaded = true;
    this.#flow = new ResumableWatch({
      router: node.channel,
      principal: CLUSTER,
      only: node.endpoint,
      request: watchRequest(prefix, { prefix: true, startRevision: this.revision + 1 }),
      sink: this,
    });
    this.#flow.start();
  }

  /** Loads all keys into the table, page by page at one revision, and returns them. */
  async #read(): Promise<Set<string>> {
    const { node, prefix } = this.#options;
    const keys = new Set<string>();
    const paging = { prefix: true, pageBytes: PAGE_BYTES, uncounted: true };
    let body = rangeRequest(prefix, paging);
    for (;;) {
      const page = await node.requestLocal({ type: FrameType.Range, body });
      for (const kv of page.kvs) {
        keys.add(kv.key.toString());
        this.#store(kv);
      }
      if (body.revision === 0) this.revision = page.revision;
      const rest = rangeAfter(body, page);
      if (rest === undefined) return keys;
      body = rest;
    }
  }

  #store({ key, value, lease }: KeyValue): void {
    const { table, read, log, prefix } = this.#options;
    const name = key.toString();
    const sizeBytes = key.length + value.length;
    const pair = { key: name, value: value.toString(), isLeased: lease !== 0n };
    const entries = sizeBytes > DNS_KEY_BYTES_MAX ? [] : read(pair);
    if (table.set(name, entries, sizeBytes)) return;
    if (!this.#hasDroppedKeys)
      log.warn('names left out: too many', { prefix, keyCount: table.count });
    this.#hasDroppedKeys = true;
  }
}
