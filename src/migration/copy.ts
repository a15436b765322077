/** Writes to a kvorum cluster that is a read-only copy (include/copy.ts). */

import type { OperatorClient } from '../../include/client.ts';
import {
  COPY_CHANGES_MAX,
  CopyAction,
  type CopyOperation,
  CopyPhase,
  TXN_OPS_MAX,
} from '../../include/kvstore.ts';
import { type CopyReply, ErrorCode } from '../../include/rpc.ts';
import { assert } from '../base/assert.ts';
import { hasCode } from '../base/errors.ts';
import { txnRequest } from '../client/requests/transactions.ts';
import { continuesVersions, withoutAbsentKeys } from './compacted-revision.ts';
import { MigrationError } from './errors.ts';
import { createKvorumSide, operationOf } from './kvorum-side.ts';
import { replayOf } from './replay.ts';
import { numberOf, type Revision, sizeOf, type Writer } from './side.ts';

/** Bytes of revisions in flight, unless a single one is larger. */
const IN_FLIGHT_BYTES_MAX = 512 * 1024;

/** Starts a new epoch if the cluster is a copy. Returns undefined if it never was one. */
export async function claimCopy(
  client: OperatorClient,
  action: typeof CopyAction.Claim | typeof CopyAction.Demote,
): Promise<CopyReply | undefined> {
  const reply = await client.copy({ action, epoch: 0 });
  return reply.phase === CopyPhase.None ? undefined : reply;
}

/** The writer of one epoch. Every method is safe to repeat. */
export class CopyWriter implements Writer {
  revision: number;
  /** The source's revisions up to this one may lack changes. */
  compactedUpTo = 0;
  readonly #client: OperatorClient;
  readonly #epoch: number;

  constructor(client: OperatorClient, { revision, epoch, phase }: CopyReply) {
    assert(phase === CopyPhase.Following, 'only a read-only copy gets a writer', phase);
    this.revision = revision;
    this.#client = client;
    this.#epoch = epoch;
  }

  async write(revisions: readonly Revision[]): Promise<void> {
    const left = revisions.filter((events) => numberOf(events) > this.revision);
    const [first] = left;
    if (first === undefined) return;
    if (numberOf(first) > this.compactedUpTo) await this.skipTo(this.compactedUpTo);
    if (first.length > COPY_CHANGES_MAX) return this.#writeLarge(first);
    const sent: Promise<void>[] = [];
    let [after, sizeBytes] = [this.revision, 0];
    for (const events of left) {
      const revision = numberOf(events);
      const isCompacted = revision <= this.compactedUpTo;
      const isAfterGap = !isCompacted && after < this.compactedUpTo;
      if (isAfterGap || events.length > COPY_CHANGES_MAX || sizeBytes > IN_FLIGHT_BYTES_MAX) break;
      const changes = events.map(({ kv }) => kv);
      sent.push(this.#send({ action: CopyAction.Replay, after, revision, isCompacted, changes }));
      after = revision;
      sizeBytes += sizeOf(events);
    }
    assert(sent.length > 0, 'each call sends a revision', numberOf(first), this.revision);
    await Promise.allSettled(sent);
    await Promise.all(sent);
  }

  /** Advances over revisions of which the source's compaction has left nothing. */
  async skipTo(revision: number): Promise<void> {
    const skip = { action: CopyAction.Replay, revision, isCompacted: true, changes: [] };
    while (this.revision < revision) await this.#send({ ...skip, after: this.revision });
  }

  setLease(id: bigint, ttlSeconds: number): Promise<void> {
    return this.#send({ action: CopyAction.SetLease, id, ttlSeconds });
  }

  async dropLease(id: bigint): Promise<boolean> {
    try {
      await this.#send({ action: CopyAction.DropLease, id });
      return true;
    } catch (error) {
      if (hasCode(error, ErrorCode.CopyMismatch)) return false;
      throw error;
    }
  }

  /** Throws if a later run has taken over. No lease has the ID 0, so nothing changes. */
  async checkEpoch(): Promise<void> {
    await this.dropLease(0n);
  }

  compact(revision: number): Promise<void> {
    return this.#send({ action: CopyAction.Compact, revision });
  }

  /** Lets the copy accept writes, if it has this revision and this many keys. */
  promote(revision: number, keyCount: number): Promise<void> {
    return this.#send({ action: CopyAction.Promote, revision, keyCount });
  }

  /** Prefers a transaction, which is short for adjacent deletions, and is applied in steps. */
  async #writeLarge(events: Revision): Promise<void> {
    const [client, revision] = [this.#client, numberOf(events)];
    const destination = createKvorumSide(client);
    // An attempt without a response may have applied it.
    this.revision = await destination.revision();
    if (this.revision >= revision) return;
    const [after, isCompacted] = [revision - 1, revision <= this.compactedUpTo];
    await this.skipTo(after);
    const left = isCompacted ? await withoutAbsentKeys(client, events) : events;
    const isLarge = left.length > COPY_CHANGES_MAX;
    const isOrdinary = isLarge && (!isCompacted || (await continuesVersions(client, left)));
    const writes = isOrdinary
      ? await replayOf(left, destination.countKeys, TXN_OPS_MAX)
      : undefined;
    if (writes !== undefined) {
      const txn = txnRequest({ then: writes.map(operationOf) });
      return this.#send({ action: CopyAction.ReplayTxn, after, txn });
    }
    const changes = left.map(({ kv }) => kv);
    return this.#send({ action: CopyAction.Replay, after, revision, isCompacted, changes });
  }

  async #send(operation: CopyOperation): Promise<void> {
    try {
      const { revision } = await this.#client.copy({ ...operation, epoch: this.#epoch });
      this.revision = Math.max(this.revision, revision);
    } catch (error) {
      if (!hasCode(error, ErrorCode.RequestTooLarge) && !hasCode(error, ErrorCode.FrameTooLong))
        throw error;
      const remedy = 'raise --max-request-bytes on the copy and KVORUM_MAX_REQUEST_BYTES here';
      throw new MigrationError(`a revision of the source is too large: ${remedy}`);
    }
  }
}
