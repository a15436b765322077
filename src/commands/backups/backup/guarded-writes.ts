/** Writes the differences of `backup restore-prefix`, within the cluster's transaction limits. */

import type { Client, Operation } from '../../../../include/client.ts';
import type { RangeResult } from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { hasCode, messageOf } from '../../../base/errors.ts';
import { outwaitRateLimit } from '../../../client/operations/retry.ts';
import {
  type BatchLimits,
  batchLimits,
  operationsOf,
  type Write,
  WriteBatch,
} from '../../../transfer/write-batch.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import { type Difference, leaseExists } from './prefix-differences.ts';

/** What has happened to a key. A `changed` one is skipped, because another client wrote it. */
export type Outcome = Difference['kind'] | 'changed';

type GuardedWrite = Write & Difference & { outcome: Outcome };

type Cluster = Pick<Client, 'txn' | 'leaseTimeToLive'>;

/** Batches writes into transactions that require each key to be as it was when compared. */
export class GuardedWrites {
  /** The number of differences that have been written or skipped. */
  doneCount = 0;
  readonly #client: Cluster;
  readonly #onDone: (outcome: Outcome, key: Buffer) => void;
  readonly #signal: AbortSignal;
  readonly #limits: BatchLimits = batchLimits();
  #batch: WriteBatch<GuardedWrite> = new WriteBatch(this.#limits);
  /** The latest writes. One revision created their keys, so their order is unknown. */
  #group: GuardedWrite[] = [];

  /** @param onDone receives the keys in order, each once its transaction has committed */
  constructor(
    client: Cluster,
    onDone: (outcome: Outcome, key: Buffer) => void,
    signal: AbortSignal,
  ) {
    this.#signal = signal;
    this.#client = client;
    this.#onDone = onDone;
  }

  /**
   * Adds a difference, and first sends the earlier ones if they fill a transaction. Keys that were
   * created together return together, if one transaction can hold them.
   */
  async add(difference: Difference): Promise<void> {
    const { kind, key, saved } = difference;
    const sizeBytes = 2 * key.length + (saved?.value.length ?? 0);
    const write = { ...difference, sizeBytes, operation: operationOf(difference), outcome: kind };
    if (saved?.createRevision !== this.#group[0]?.saved?.createRevision) this.#endGroup();
    if (!this.#batch.fits([...this.#group, write])) await this.#sendBatch();
    if (!this.#batch.fits([...this.#group, write])) await this.send();
    this.#group.push(write);
  }

  /** Sends all pending differences. @throws CommandError, after which none is pending */
  send(): Promise<void> {
    this.#endGroup();
    return this.#sendBatch();
  }

  #endGroup(): void {
    if (this.#group.length > 0) this.#batch.add(...this.#group.splice(0));
  }

  async #sendBatch(): Promise<void> {
    const batch = this.#batch;
    this.#batch = new WriteBatch(this.#limits);
    try {
      await batch.write((differences) => this.#commit(differences));
    } catch (cause) {
      this.#group = [];
      const what = `stopped after ${this.doneCount} keys: ${messageOf(cause)}`;
      const isTooLarge = hasCode(cause, ErrorCode.RequestTooLarge);
      const first = isTooLarge ? 'raise --max-request-bytes on the members, and ' : '';
      throw new CommandError(ExitCode.Error, `${what}; ${first}run the command again to finish`, {
        cause,
      });
    }
  }

  async #commit(differences: readonly GuardedWrite[]): Promise<void> {
    const pending = () =>
      differences.filter(({ kind, outcome }) => outcome === kind && kind !== 'skip');
    for (let writes = pending(); writes.length > 0; writes = pending()) {
      this.#signal.throwIfAborted();
      if (await this.#attempt(writes)) break;
    }
    this.doneCount += differences.length;
    for (const { outcome, key } of differences) this.#onDone(outcome, key);
  }

  /** Makes all writes, or else sets the outcome of those that prevent it and returns false. */
  async #attempt(writes: readonly GuardedWrite[]): Promise<boolean> {
    const txn: Client['txn'] = (request) =>
      outwaitRateLimit(this.#client, this.#signal, () => this.#client.txn(request));
    const when = writes.map(({ key, modRevision }) => ({ key, modRevision }));
    try {
      if ((await txn({ when, then: operationsOf(writes) })).succeeded) return true;
    } catch (error) {
      if (hasCode(error, ErrorCode.LeaseNotFound) && (await this.#skipEnded(writes))) return false;
      throw error;
    }
    const { results } = await txn({
      then: writes.map(({ key }) => ({ get: key, keysOnly: true })),
    });
    for (const [at, write] of writes.entries()) {
      const { kvs } = results[at]!.result as RangeResult;
      if ((kvs[0]?.modRevision ?? 0) !== write.modRevision) write.outcome = 'changed';
    }
    return false;
  }

  /** Skips the writes whose lease has ended since the comparison. Returns whether there are any. */
  async #skipEnded(writes: readonly GuardedWrite[]): Promise<boolean> {
    for (const [id, attached] of Map.groupBy(writes, ({ saved }) => saved?.lease ?? 0n)) {
      if (id === 0n || (await leaseExists(this.#client, id, this.#signal))) continue;
      for (const write of attached) write.outcome = 'skip';
    }
    return writes.some(({ outcome }) => outcome === 'skip');
  }
}

function operationOf({ key, saved }: Difference): Operation {
  if (saved === undefined) return { delete: key };
  return { put: key, value: saved.value, lease: saved.lease };
}
