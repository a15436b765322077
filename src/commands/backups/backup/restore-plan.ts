/**
 * Puts the differences of `backup restore-prefix` into the order in which they are written.
 *
 * Keys return in the order of their creation, so that an owner is back before the keys that refer
 * to it: Kubernetes deletes an object whose owner is missing. Deletions come last. The keys are
 * sorted in TMPDIR, and the values stay in the backup.
 *
 *   key    create revision f64 | key
 *   rest   mod revision f64 | kind u8 | frees space u8
 */

import { randomUUID } from 'node:crypto';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Client } from '../../../../include/client.ts';
import { messageOf } from '../../../base/errors.ts';
import { PairSorter } from '../../../etcd/store/pair-sorter.ts';
import { CommandError, ExitCode } from '../../line/errors.ts';
import { DIFFERENCE_KINDS, type Difference } from './prefix-differences.ts';

/** Positive doubles in big-endian order sort like their bytes. */
const REVISION_BYTES = 8;

/** The differences of one restore. They can be read several times. */
export class RestorePlan {
  readonly #backup: Pick<Client, 'range'>;
  readonly #sorter: PairSorter;

  /** @param runBytes the memory in which keys are sorted */
  constructor(backup: Pick<Client, 'range'>, runBytes?: number) {
    this.#backup = backup;
    this.#sorter = new PairSorter(join(tmpdir(), `kvorum-${randomUUID()}`), runBytes);
  }

  /** @throws CommandError if TMPDIR is full */
  add({ kind, key, saved, modRevision, freesSpace }: Difference): void {
    const order = Buffer.allocUnsafe(REVISION_BYTES + key.length);
    order.writeDoubleBE(saved?.createRevision ?? Number.POSITIVE_INFINITY);
    order.set(key, REVISION_BYTES);
    const rest = Buffer.allocUnsafe(REVISION_BYTES + 2);
    rest.writeDoubleBE(modRevision);
    rest.set([DIFFERENCE_KINDS.indexOf(kind), Number(freesSpace)], REVISION_BYTES);
    try {
      this.#sorter.put(order, rest);
    } catch (cause) {
      const what = `cannot sort the keys in ${tmpdir()}: ${messageOf(cause)}`;
      const remedy = 'nothing was written: set TMPDIR to a directory with more space';
      throw new CommandError(ExitCode.BadFile, `${what}; ${remedy}`, { cause });
    }
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Difference> {
    for (const { key: order, rest } of this.#sorter.pairs()) {
      const key = Buffer.from(order.subarray(REVISION_BYTES));
      yield {
        kind: DIFFERENCE_KINDS[rest[REVISION_BYTES]!]!,
        key,
        modRevision: rest.readDoubleBE(),
        freesSpace: rest[REVISION_BYTES + 1] === 1,
        saved: (await this.#backup.range(key)).kvs[0],
      };
    }
  }

  /** Frees the temporary files. */
  close(): void {
    this.#sorter.close();
  }
}
