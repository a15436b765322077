/**
 * Copies the keys under a prefix from one cluster to another, then replicates their changes.
 *
 * Changes are written in order, and a revision stays in one transaction if it fits. After the
 * initial copy, the destination therefore matches the source at some revision. Every write sets a
 * key's final state and is idempotent, so a write with an unknown outcome is simply retried.
 */

import type { Client, Operation } from '../../../../include/client.ts';
import { EventKind, type KeyValue, type WatchEvent } from '../../../../include/kvstore.ts';
import { whenAborted } from '../../line/interrupts.ts';
import { retryTransient } from './retry.ts';
import { BATCH_BYTES, WriteBatch } from './write-batch.ts';

/** The clusters and settings of a mirror. */
export type MirrorOptions = {
  readonly source: Client;
  readonly destination: Client;
  /** Prefix of the keys to mirror; empty for all keys. */
  readonly prefix: Buffer;
  /** Replaces `prefix` in the destination's keys. */
  readonly destinationPrefix: Buffer;
  /** First revision to replicate, without an initial copy. 0 copies first, then replicates. */
  readonly startRevision: number;
  /** Maximum number of writes per transaction. */
  readonly operationsMax: number;
  /** Called once when a transient failure starts, and once when it ends. */
  readonly onWarning: (text: string) => void;
};

/** A write operation and its size. */
type Write = {
  readonly key: Buffer;
  readonly sizeBytes: number;
  readonly operation: Operation;
};

/** Mirrors keys from a source cluster to a destination cluster. */
export class Mirror {
  /** Keys written and deleted so far. */
  writtenCount = 0;
  readonly #options: MirrorOptions;
  #batch: WriteBatch;

  constructor(options: MirrorOptions) {
    this.#options = options;
    this.#batch = this.#newBatch();
  }

  /** Runs until `signal` aborts, rejecting with its reason, or until a permanent error. */
  async run(signal: AbortSignal): Promise<void> {
    const { startRevision } = this.#options;
    const start =
      startRevision > 0
        ? startRevision
        : (await this.#retry('source', signal, () => this.#copy(signal))) + 1;
    await this.#follow(start, signal);
  }

  /** Copies all pairs and returns the revision at which they were read. */
  async #copy(signal: AbortSignal): Promise<number> {
    const { source, prefix } = this.#options;
    let revision = 0;
    this.#batch = this.#newBatch();
    for await (const page of source.pages(prefix, { prefix: true })) {
      revision = page.revision;
      for (const pair of page.kvs) await this.#add([this.#putOf(pair)], signal);
    }
    await this.#send(signal);
    return revision;
  }

  async #follow(startRevision: number, signal: AbortSignal): Promise<void> {
    const { source, prefix } = this.#options;
    const watcher = source.watch(prefix, { prefix: true, startRevision });
    void whenAborted(signal).then(() => watcher.close());
    for await (const { events } of watcher) {
      for (const revision of groupByRevision(events)) {
        await this.#add(
          revision.map((event) => this.#writeOf(event)),
          signal,
        );
      }
      await this.#send(signal);
    }
    signal.throwIfAborted();
  }

  /** Adds one revision's writes, splitting them across transactions only if they do not fit. */
  async #add(writes: readonly Write[], signal: AbortSignal): Promise<void> {
    if (!this.#batch.fits(writes)) await this.#send(signal);
    for (const write of writes) {
      if (!this.#batch.fits([write])) await this.#send(signal);
      this.#batch.add(write.key, write.sizeBytes, write.operation);
    }
  }

  async #send(signal: AbortSignal): Promise<void> {
    const batch = this.#batch;
    if (batch.count === 0) return;
    this.#batch = this.#newBatch();
    await this.#retry('destination', signal, () => batch.write(this.#options.destination));
    this.writtenCount += batch.count;
  }

  #retry<T>(
    serverName: 'source' | 'destination',
    signal: AbortSignal,
    attempt: () => Promise<T>,
  ): Promise<T> {
    const { onWarning } = this.#options;
    return retryTransient({ serverName: `the ${serverName}`, signal, onWarning }, attempt);
  }

  #newBatch(): WriteBatch {
    const { operationsMax } = this.#options;
    return new WriteBatch({ operationsMax, bytesMax: BATCH_BYTES });
  }

  #writeOf({ kind, kv }: WatchEvent): Write {
    if (kind === EventKind.Put) return this.#putOf(kv);
    const key = this.#keyOf(kv.key);
    return { key, sizeBytes: key.length, operation: { delete: key } };
  }

  #putOf({ key: sourceKey, value }: KeyValue): Write {
    const key = this.#keyOf(sourceKey);
    return { key, sizeBytes: key.length + value.length, operation: { put: key, value } };
  }

  #keyOf(key: Buffer): Buffer {
    const { prefix, destinationPrefix } = this.#options;
    return Buffer.concat([destinationPrefix, key.subarray(prefix.length)]);
  }
}

/** Groups events by revision. */
export function groupByRevision(events: readonly WatchEvent[]): WatchEvent[][] {
  const revisions: WatchEvent[][] = [];
  let last = 0;
  for (const event of events) {
    if (event.kv.modRevision !== last) revisions.push([]);
    revisions.at(-1)?.push(event);
    last = event.kv.modRevision;
  }
  return revisions;
}
