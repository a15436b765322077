/** Batches writes into one transaction, up to a size limit and with no duplicate keys. */

import type { Client, Operation } from '../../../../include/client.ts';

/** Limits of one transaction. */
export type BatchLimits = { readonly operationsMax: number; readonly bytesMax: number };

/** Maximum key and value bytes per batch, unless one pair is larger. Requests allow 1.5 MiB. */
export const BATCH_BYTES = 512 * 1024;

/** Writes for one transaction. */
export class WriteBatch {
  /** The keys, as latin1 text. */
  readonly keys: Set<string> = new Set();
  readonly #operations: Operation[] = [];
  readonly #limits: BatchLimits;
  #sizeBytes = 0;

  constructor(limits: BatchLimits) {
    this.#limits = limits;
  }

  /** The number of writes in the batch. */
  get count(): number {
    return this.#operations.length;
  }

  /** Returns true if all these writes can be added. An empty batch accepts any single write. */
  fits(writes: readonly { readonly key: Buffer; readonly sizeBytes: number }[]): boolean {
    if (this.count === 0 && writes.length === 1) return true;
    const sizeBytes = writes.reduce((sum, each) => sum + each.sizeBytes, this.#sizeBytes);
    return (
      this.count + writes.length <= this.#limits.operationsMax &&
      sizeBytes <= this.#limits.bytesMax &&
      writes.every(({ key }) => !this.keys.has(keyName(key)))
    );
  }

  /** Adds a write. The batch retains the key's buffer. */
  add(key: Buffer, sizeBytes: number, operation: Operation): void {
    this.keys.add(keyName(key));
    this.#operations.push(operation);
    this.#sizeBytes += sizeBytes;
  }

  /** Commits the batch as one revision. */
  async write(client: Client): Promise<void> {
    await client.txn({ then: this.#operations });
  }
}

/** Converts a key to the string form used in `WriteBatch.keys`. */
export function keyName(key: Buffer): string {
  return key.toString('latin1');
}
