/**
 * Writes the source's revisions to a destination that is an ordinary, writable cluster.
 *
 * Writes are pipelined if the destination applies them in the order sent. Each transaction is
 * guarded by comparisons ("ties"). It does nothing unless the last key of the preceding revision
 * has that mod revision. It also does nothing if it was already applied, so a write with an unknown
 * outcome can safely be retried.
 */

import { ERRORS, ErrorCode } from '../../include/errors.ts';
import { EventKind, TXN_OPS_MAX } from '../../include/kvstore.ts';
import { assert } from '../base/assert.ts';
import { messageOf } from '../base/errors.ts';
import { cannotFollow, MigrationError } from './errors.ts';
import { replayOf, replayWritesMax } from './replay.ts';
import { type Guard, numberOf, type Revision, type Side, type Write, type Writer } from './side.ts';

/** Maximum bytes of keys and values in flight, unless a single revision is larger. */
const IN_FLIGHT_BYTES_MAX = 1024 * 1024;

/** The text by which both etcd and kvorum reject a transaction above their --max-txn-ops. */
const TOO_MANY_OPERATIONS = ERRORS.get(ErrorCode.TooManyOperations)!.text;

/** Builds the error for an unexpected revision: another writer, or an expired lease. */
function foreignWrite(expected: number, found: number): MigrationError {
  const what = `the destination is at revision ${found} instead of ${expected}`;
  return cannotFollow(`${what}, so another client is writing to it or a lease has expired`);
}

/** Writes revisions to the destination in order, each exactly once. */
export class RevisionWriter implements Writer {
  /** The destination's last known revision. */
  revision = 0;
  readonly #destination: Side;
  /** True if the destination may be ahead of `revision`. */
  #isStale = false;
  /** The destination's --max-txn-ops, as far as its rejections have shown it. */
  #operationsMax: number = TXN_OPS_MAX;

  constructor(destination: Side) {
    this.#destination = destination;
  }

  async setLease(id: bigint, ttlSeconds: number): Promise<void> {
    if ((await this.#destination.renewLease(id)) <= 0)
      await this.#destination.grantLease(id, ttlSeconds);
  }

  async dropLease(id: bigint): Promise<boolean> {
    if (await this.#destination.hasLeaseKeys(id)) return false;
    if ((await this.#destination.renewLease(id)) > 0) await this.#destination.revokeLease(id);
    return true;
  }

  async write(revisions: readonly Revision[]): Promise<void> {
    if (this.#isStale) await this.#recover(revisions);
    const left = revisions.filter((events) => numberOf(events) > this.revision);
    const count = countPipelined(left, this.#destination.writesInFlightMax, this.#operationsMax);
    const pipelined = left.slice(0, count);
    assert(
      count <= 1 || pipelined.every(({ length }) => length <= this.#operationsMax),
      "a revision that depends on the destination's keys is written alone",
    );
    const writes = await Promise.all(pipelined.map((events) => this.#writesOf(events)));
    this.#isStale = true;
    const results = await Promise.allSettled(
      pipelined.map((events, slot) => {
        return this.#destination.write(writes[slot] ?? [], guardsOf(events, pipelined[slot - 1]));
      }),
    );
    for (const [slot, result] of results.entries()) {
      if (result.status === 'rejected') {
        const isTooLong = messageOf(result.reason).includes(TOO_MANY_OPERATIONS);
        if (!isTooLong || this.#operationsMax === 1) throw result.reason;
        // Small steps, because the number of writes that can be nested falls with the square.
        this.#operationsMax = Math.floor(this.#operationsMax * 0.9);
        return;
      }
      const { succeeded, revision } = result.value;
      if (!succeeded && slot === 0 && revision === this.revision)
        throw cannotFollow(`the destination lacks a key that revision ${revision + 1} deletes`);
      if (!succeeded) return; // a guard failed; the next call rereads the revision
      if (revision !== this.revision + 1) throw foreignWrite(this.revision + 1, revision);
      this.revision = revision;
    }
    this.#isStale = false;
  }

  /** Finds out which writes took effect. A revision counts only if it has the source's changes. */
  async #recover(revisions: readonly Revision[]): Promise<void> {
    const found = await this.#destination.revision();
    for (const events of revisions) {
      const number = numberOf(events);
      if (number <= this.revision || number > found) continue;
      const { kind, kv } = events.at(-1)!;
      const stored = await this.#destination.get(kv.key, number);
      const isPut = stored?.modRevision === number && stored.value.equals(kv.value);
      if (kind === EventKind.Put ? !isPut : stored !== undefined) break;
      this.revision = number;
    }
    if (found !== this.revision) throw foreignWrite(this.revision, found);
    this.#isStale = false;
  }

  async #writesOf(events: Revision): Promise<readonly Write[]> {
    const writes = await replayOf(events, this.#destination.countKeys, this.#operationsMax);
    if (writes !== undefined) return writes;
    const writesMax = replayWritesMax(this.#operationsMax);
    const what = `revision ${numberOf(events)} exceeds the limit of ${writesMax} writes`;
    if (this.#operationsMax === TXN_OPS_MAX) throw cannotFollow(what);
    const remedy = 'raise --max-txn-ops on the destination, and run migrate again';
    throw new MigrationError(`${what}: ${remedy}`);
  }
}

/** Returns how many of the leading revisions can be in flight together. */
function countPipelined(
  revisions: readonly Revision[],
  countMax: number,
  operationsMax: number,
): number {
  let bytes = 0;
  for (const [slot, events] of revisions.entries()) {
    for (const { kv } of events) bytes += kv.key.length + kv.value.length;
    if (slot === 0) continue;
    // A deletion leaves no key to guard on, and a large revision depends on the current keys.
    const before = revisions[slot - 1];
    const canBeGuarded = before?.at(-1)?.kind === EventKind.Put && before.length <= operationsMax;
    const isFull = slot >= countMax || bytes > IN_FLIGHT_BYTES_MAX || events.length > operationsMax;
    if (isFull || !canBeGuarded) return slot;
  }
  return revisions.length;
}

/** Returns the guards that apply a revision only once and only after its predecessor. */
function guardsOf(events: Revision, before: Revision | undefined): readonly Guard[] {
  const guards: Guard[] = [];
  const [first, last] = [events[0], before?.at(-1)];
  if (first?.kind === EventKind.Put) {
    guards.push({ key: first.kv.key, operator: '<', modRevision: first.kv.modRevision });
  } else if (first !== undefined) {
    guards.push({ key: first.kv.key, operator: '>', modRevision: 0 });
  }
  if (last !== undefined) {
    assert(last.kind === EventKind.Put, 'a revision is pipelined only after a put');
    guards.push({ key: last.kv.key, operator: '=', modRevision: last.kv.modRevision });
  }
  return guards;
}
