/** Writes the differences of `backup restore-prefix`, within the cluster's transaction limits. */

import type { Client, Operation } from '../../../../include/client.ts';
import { TXN_OPS_MAX } from '../../../../include/kvstore.ts';
import { ErrorCode, KvorumError } from '../../../../include/rpc.ts';
import { messageOf } from '../../../base/errors.ts';
import { outwaitRateLimit } from '../../../client/operations/retry.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import { BATCH_BYTES } from '../transfer/write-batch.ts';
import type { Difference } from './prefix-differences.ts';

/** The errors that a smaller transaction may avoid. A client cannot query the limits. */
const LIMIT_ERRORS: readonly ErrorCode[] = [ErrorCode.TooManyOperations, ErrorCode.RequestTooLarge];

/** Batches writes into transactions that require each key to be as it was when compared. */
export class GuardedWrites {
  readonly #client: Pick<Client, 'txn'>;
  readonly #onDone: (difference: Difference) => void;
  readonly #signal: AbortSignal;
  readonly #pending: Difference[] = [];
  #countMax: number = TXN_OPS_MAX;
  #sizeBytes = 0;
  #writtenCount = 0;

  /** @param onDone receives the differences in order, each once its transaction has committed */
  constructor(
    client: Pick<Client, 'txn'>,
    onDone: (difference: Difference) => void,
    signal: AbortSignal,
  ) {
    this.#signal = signal;
    this.#client = client;
    this.#onDone = onDone;
  }

  /** Adds a difference, and first sends the earlier ones if they fill a transaction. */
  async add(difference: Difference): Promise<void> {
    const sizeBytes = 2 * difference.key.length + (difference.saved?.value.length ?? 0);
    const isFull = this.#pending.length >= this.#countMax;
    if (isFull || this.#sizeBytes + sizeBytes > BATCH_BYTES) await this.send();
    this.#sizeBytes += sizeBytes;
    this.#pending.push(difference);
  }

  /** Sends all pending differences. @throws CommandError, after which none is pending */
  async send(): Promise<void> {
    this.#sizeBytes = 0;
    while (this.#pending.length > 0) {
      const count = Math.min(this.#countMax, this.#pending.length);
      const writes = this.#pending.slice(0, count).filter(({ kind }) => kind !== 'skip');
      if (writes.length === 0 || (await this.#commit(writes))) {
        for (const difference of this.#pending.splice(0, count)) this.#onDone(difference);
      } else {
        this.#countMax = Math.ceil(count / 2);
      }
    }
  }

  /** Returns false if the transaction must be split. */
  async #commit(writes: readonly Difference[]): Promise<boolean> {
    const when = writes.map(({ key, modRevision }) => ({ key, modRevision }));
    try {
      const { succeeded } = await outwaitRateLimit(this.#client, this.#signal, () =>
        this.#client.txn({ when, then: writes.map(operationOf) }),
      );
      if (!succeeded) throw new Error('another client changed one of the keys');
      this.#writtenCount += writes.length;
      return true;
    } catch (cause) {
      const isTooLarge = cause instanceof KvorumError && LIMIT_ERRORS.includes(cause.code);
      if (isTooLarge && writes.length > 1) return false;
      this.#pending.length = 0;
      const what = `stopped after ${this.#writtenCount} keys: ${messageOf(cause)}`;
      const first = isTooLarge ? 'raise --max-request-bytes on the members, and ' : '';
      throw new CommandError(ExitCode.Error, `${what}; ${first}run the command again to finish`, {
        cause,
      });
    }
  }
}

function operationOf({ key, saved }: Difference): Operation {
  if (saved === undefined) return { delete: key };
  return { put: key, value: saved.value, lease: saved.lease };
}
