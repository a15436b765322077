/**
 * Copies the keys under a prefix from one cluster to another, then replicates their changes.
 *
 * Changes are written in order, and a revision stays in one transaction if it fits. After the
 * initial copy, the destination therefore matches the source at some revision. Every write sets a
 * key's final state and is idempotent, so a write with an unknown outcome is simply retried.
 */

import type { Client, OperatorClient, Page } from '../../../../include/client.ts';
import { EventKind, type KeyValue, type WatchEvent } from '../../../../include/kvstore.ts';
import { checkEndState, freeingSpace, shrinking } from './fit-quotas.ts';
import { followPrefix } from './follow-prefix.ts';
import { patientPages } from './patient-pages.ts';
import { retryTransient } from './retry.ts';
import {
  type BatchLimits,
  batchLimits,
  deletionsFirst,
  operationsOf,
  type Write,
  WriteBatch,
} from './write-batch.ts';

/** The clusters and settings of a mirror. */
export type MirrorOptions = {
  readonly source: Client;
  readonly destination: OperatorClient;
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

type Pair = Pick<KeyValue, 'key' | 'value'>;

/** Mirrors keys from a source cluster to a destination cluster. */
export class Mirror {
  /** Keys written and deleted so far. */
  writtenCount = 0;
  readonly #options: MirrorOptions;
  /** The destination's limits, as far as its rejections have shown them. */
  readonly #limits: BatchLimits;
  #batch: WriteBatch;
  /** The revision at which the source was last read. */
  #readRevision = 0;

  constructor(options: MirrorOptions) {
    this.#options = options;
    this.#limits = batchLimits(options.operationsMax);
    this.#batch = new WriteBatch(this.#limits);
  }

  /** Runs until `signal` aborts, rejecting with its reason, or until a permanent error. */
  async run(signal: AbortSignal): Promise<void> {
    const { startRevision } = this.#options;
    const start = startRevision > 0 ? startRevision : (await this.#copyAll(signal)) + 1;
    await this.#follow(start, signal);
  }

  /** Makes the initial copy, unless a limit would stop the mirror. Returns its revision. */
  async #copyAll(signal: AbortSignal): Promise<number> {
    const { source, destination, prefix } = this.#options;
    const read = () => this.#pairs(patientPages(source, prefix, { prefix: true, signal }));
    const copy = (pairs: () => AsyncIterable<Pair>): Promise<number> =>
      this.#retry('source', signal, () => this.#copy(pairs(), signal));
    // This also reports an unavailable source, for which the watch would wait in silence.
    await this.#retry('source', signal, () =>
      source.range(prefix, { prefix: true, limit: 1, keysOnly: true, uncounted: true }),
    );
    const trial = source.watch(prefix, { prefix: true, signal });
    await trial.created.finally(() => trial.close().then(() => signal.throwIfAborted()));
    await this.#retry('destination', signal, () => checkEndState(destination, read(), signal));
    await freeingSpace(
      () => copy(read),
      () => copy(() => shrinking(destination, read(), signal)),
    );
    return this.#readRevision;
  }

  /** Yields the source's pairs with the destination's keys. */
  async *#pairs(pages: AsyncIterable<Page>): AsyncGenerator<Pair> {
    for await (const { revision, kvs } of pages) {
      this.#readRevision = revision;
      for (const { key, value } of kvs) yield { key: this.#keyOf(key), value };
    }
  }

  /** Writes pairs, and returns their number. */
  async #copy(pairs: AsyncIterable<Pair>, signal: AbortSignal): Promise<number> {
    const before = this.writtenCount;
    this.#batch = new WriteBatch(this.#limits);
    for await (const pair of pairs) await this.#add([putOf(pair)], signal);
    await this.#send(signal);
    return this.writtenCount - before;
  }

  async #follow(startRevision: number, signal: AbortSignal): Promise<void> {
    const { source, prefix, onWarning } = this.#options;
    const retrying = { serverName: 'the source', signal, onWarning };
    for await (const events of followPrefix(source, prefix, startRevision, retrying)) {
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
    // The lowered limits are only estimates, so the destination decides whether a revision fits.
    const isWhole = new WriteBatch(batchLimits(this.#options.operationsMax)).fits(writes);
    if (isWhole) return this.#batch.add(...writes);
    for (const write of deletionsFirst(writes)) {
      if (!this.#batch.fits([write])) await this.#send(signal);
      this.#batch.add(write);
    }
  }

  async #send(signal: AbortSignal): Promise<void> {
    const batch = this.#batch;
    if (batch.count === 0) return;
    this.#batch = new WriteBatch(this.#limits);
    await batch.write(async (writes) => {
      const then = operationsOf(writes);
      await this.#retry('destination', signal, () => this.#options.destination.txn({ then }));
      this.writtenCount += writes.length;
    });
  }

  #retry<T>(
    serverName: 'source' | 'destination',
    signal: AbortSignal,
    attempt: () => Promise<T>,
  ): Promise<T> {
    const { onWarning } = this.#options;
    return retryTransient({ serverName: `the ${serverName}`, signal, onWarning }, attempt);
  }

  #writeOf({ kind, kv }: WatchEvent): Write {
    const key = this.#keyOf(kv.key);
    if (kind === EventKind.Put) return putOf({ key, value: kv.value });
    return { key, sizeBytes: key.length, operation: { delete: key } };
  }

  #keyOf(key: Buffer): Buffer {
    const { prefix, destinationPrefix } = this.#options;
    return Buffer.concat([destinationPrefix, key.subarray(prefix.length)]);
  }
}

function putOf({ key, value }: Pair): Write {
  return { key, sizeBytes: key.length + value.length, operation: { put: key, value } };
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
