/**
 * Copies the keys under a prefix from one cluster to another, then replicates their changes.
 *
 * Changes are written in order, and a revision stays in one transaction if it fits. Once the watch
 * has caught up with the initial copy, the destination therefore matches the source at some
 * revision. Every write sets a key's final state, so one with an unknown outcome is simply retried.
 *
 * A watch, opened before the copy, delivers the changes. The mirror stops if a compaction has
 * removed a change that the destination lacks, or if either cluster's history ends.
 */

import type { Client, OperatorClient } from '../../../../include/client.ts';
import { ErrorCode } from '../../../../include/errors.ts';
import { EventKind, type KeyValue, type WatchEvent } from '../../../../include/kvstore.ts';
import { hasCode, messageOf } from '../../../base/errors.ts';
import { groupByRevision } from '../../../base/group-events.ts';
import { keyAfter } from '../../../base/key-prefix.ts';
import { rangeRequest } from '../../../client/requests/key-requests.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import { inOneHistory } from '../../line/one-history.ts';
import { retryTransient } from '../../line/retry.ts';
import { checkEndState, freeingSpace, shrinking } from './fit-quotas.ts';
import { followPrefix } from './follow-prefix.ts';
import { patientPages } from './patient-pages.ts';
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

/** The errors after which the destination may lack a change, or have one that the source lost. */
const DIVERGED = [ErrorCode.Compacted, ErrorCode.ClusterRestored, ErrorCode.ClusterMismatch];

const REMEDY =
  'The destination may differ from the source. To make them equal, delete the mirrored keys ' +
  'from the destination, and run make-mirror again without --rev.';

type Pair = Pick<KeyValue, 'key' | 'value'>;

/** Mirrors keys from a source cluster to a destination cluster. */
export class Mirror {
  /** Keys written and deleted so far. */
  writtenCount = 0;
  readonly #options: MirrorOptions;
  /** The destination's limits, as far as its rejections have shown them. */
  readonly #limits: BatchLimits;
  #batch: WriteBatch;
  /** The revision that the copy reads; 0 for the latest, once that one has been compacted. */
  #readRevision = 0;
  /** The highest mod revision that the copy has read. */
  #copiedRevision = 0;

  constructor(options: MirrorOptions) {
    this.#options = options;
    this.#limits = batchLimits(options.operationsMax);
    this.#batch = new WriteBatch(this.#limits);
  }

  /** Runs until `signal` aborts, rejecting with its reason, or until a permanent error. */
  async run(signal: AbortSignal): Promise<void> {
    const { source, destination } = this.#options;
    await inOneHistory(source, signal, (outer) =>
      inOneHistory(destination, outer, (inner) => this.#copyAndFollow(inner)),
    ).catch((cause: unknown) => {
      if (!DIVERGED.some((code) => hasCode(cause, code))) throw cause;
      throw new CommandError(ExitCode.Error, `${messageOf(cause)}\n${REMEDY}`, { cause });
    });
  }

  async #copyAndFollow(signal: AbortSignal): Promise<void> {
    const { source, prefix, startRevision: given, onWarning } = this.#options;
    // This also reports an unavailable source, for which the watch would wait in silence.
    const { revision } = await this.#retry('source', signal, () =>
      source.range(prefix, { prefix: true, limit: 1, keysOnly: true, uncounted: true }),
    );
    this.#readRevision = revision;
    const startRevision = given > 0 ? given : revision + 1;
    const retrying = { serverName: 'the source', signal, onWarning };
    const copy = async (): Promise<number> => {
      if (given <= 0) await this.#copyAll(signal);
      return this.#copiedRevision;
    };
    await this.#follow(followPrefix(source, prefix, startRevision, retrying, copy), signal);
  }

  /** Makes the initial copy, unless a quota would stop the mirror. */
  async #copyAll(signal: AbortSignal): Promise<void> {
    const { destination } = this.#options;
    const read = () => this.#pairs(signal);
    const copy = (pairs: () => AsyncIterable<Pair>): Promise<number> =>
      this.#retry('source', signal, () => this.#copy(pairs(), signal));
    await this.#retry('destination', signal, () => checkEndState(destination, read(), signal));
    await freeingSpace(
      () => copy(read),
      () => copy(() => shrinking(destination, read(), signal)),
    );
  }

  /** Yields the source's pairs with the destination's keys. */
  async *#pairs(signal: AbortSignal): AsyncGenerator<Pair> {
    const { source, prefix } = this.#options;
    const { key: first, rangeEnd } = rangeRequest(prefix, { prefix: true });
    for (let last: Buffer | undefined; ; ) {
      const options = { rangeEnd, revision: this.#readRevision, signal };
      try {
        for await (const { kvs } of patientPages(source, last ? keyAfter(last) : first, options)) {
          for (const { key, value, modRevision } of kvs) {
            this.#copiedRevision = Math.max(this.#copiedRevision, modRevision);
            yield { key: this.#keyOf(key), value };
          }
          last = kvs.at(-1)?.key ?? last;
        }
        return;
      } catch (error) {
        if (!hasCode(error, ErrorCode.Compacted)) throw error;
        // A later revision will do, because the watch has every change since the first.
        this.#readRevision = 0;
      }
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

  async #follow(batches: AsyncIterable<readonly WatchEvent[]>, signal: AbortSignal): Promise<void> {
    for await (const events of batches) {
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
