/**
 * The double barrier recipe. See include/recipes.ts.
 *
 * Keys under the barrier's name: `waiters/lease in hex`, one per party inside and attached to its
 * lease, and `ready`, which exists while a round is in progress.
 *
 *   enter: create own waiter key unless a round is in progress; the last party creates `ready`
 *   leave: delete own waiter key; when none is left, delete `ready`
 *
 * Invariant: a round's `ready` key is deleted only when no waiter is left. Each step checks its
 * preconditions in its transaction, so any party can perform it and a crashed party does not block
 * the others.
 */

import type { Bytes, Client, Transaction } from '../../../include/client.ts';
import type {
  BarrierRound,
  DoubleBarrier,
  HoldOptions,
  WaitOptions,
} from '../../../include/recipes.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { unlessAborted, withAnySignal } from '../../base/abort.ts';
import { outwaitRateLimit, persist } from '../operations/retry.ts';
import { runtimeOf } from '../operations/runtime.ts';
import { checkOptions } from '../requests/argument-checks.ts';
import { HOLD_FIELDS, WAIT_FIELDS } from '../requests/option-fields.ts';
import { acquire, type Holding, notHeld } from './holding.ts';
import { childKey } from './recipe-key.ts';
import { rangeResultAt } from './txn-results.ts';
import { awaitEvent, readKey, watchEvents } from './watch-events.ts';

type Barrier = {
  readonly client: Client;
  readonly partyCount: number;
  /** Prefix of all waiter keys. */
  readonly waiters: Buffer;
  readonly ready: Buffer;
};

/**
 * Creates a handle for the double barrier with this name.
 *
 * @param partyCount parties per round, at least 1
 * @throws KvorumError FrameMalformed if `partyCount` is invalid
 */
export function createDoubleBarrier(
  client: Client,
  name: Bytes,
  partyCount: number,
  options: HoldOptions = {},
): DoubleBarrier {
  if (!Number.isSafeInteger(partyCount) || partyCount < 1) {
    const reason = `partyCount: ${partyCount} is not a positive integer`;
    throw new KvorumError(ErrorCode.FrameMalformed, reason);
  }
  checkOptions('createDoubleBarrier', options, HOLD_FIELDS);
  const waiters = childKey(name, 'waiters/');
  const barrier: Barrier = { client, partyCount, waiters, ready: childKey(name, 'ready') };
  return { enter: (waitOptions = {}) => enter(barrier, options, waitOptions) };
}

async function enter(
  barrier: Barrier,
  options: HoldOptions,
  waiting: WaitOptions,
): Promise<BarrierRound> {
  checkOptions('enter', waiting, WAIT_FIELDS);
  const { signal } = waiting;
  const { client, waiters } = barrier;
  const keyOf = (lease: bigint): Buffer =>
    Buffer.concat([waiters, Buffer.from(lease.toString(16))]);
  return await acquire(client, { hold: options, keyOf, signal }, async (holding) => {
    const history = runtimeOf(client).restoredSignal();
    await holding.prepare();
    while (!(await tryEnter(barrier, holding))) await clearRound(barrier, holding.ended);
    // The lease may have ended since its last renewal. Another party then has this one's place.
    const { kvs } = await readKey(client, holding.key, holding.ended);
    if (kvs.length === 0) throw notHeld('its key was deleted');
    const leave: BarrierRound['leave'] = async (given = {}) => {
      checkOptions('leave', given, WAIT_FIELDS);
      const leaving = given.signal;
      await unlessAborted(leaving, holding.release());
      await withAnySignal([leaving, history], (either) => clearRound(barrier, either));
    };
    return { lost: holding.lost, leave };
  });
}

/** Enters and waits for the other parties. Returns false if the current round must end first. */
async function tryEnter(barrier: Barrier, holding: Holding): Promise<boolean> {
  const { client, partyCount, waiters, ready } = barrier;
  const { key, lease, ended: signal } = holding;
  const when = [{ key: ready, createRevision: 0 }];
  const count = { get: waiters, prefix: true, countOnly: true };
  const then = [{ put: key, lease: lease.id }, count, { get: key }];
  const reply = await holding.create(client.txn({ when, then }, { signal }));
  if (!reply.succeeded) return false;
  const waiterCount = rangeResultAt(reply, 1).count;
  // A party is surplus if the last one has not yet created `ready`.
  const isSurplus = waiterCount > partyCount;
  if (!isSurplus) holding.watchKey(rangeResultAt(reply, 2).kvs[0]!.createRevision, reply.revision);
  if (waiterCount < partyCount) await awaitReady(barrier, reply.revision, signal);
  else
    await outwaitRateLimit(client, signal, () =>
      client.txn({ when, then: [{ put: ready }] }, { signal }),
    );
  if (isSurplus) await client.delete(key, { signal });
  return !isSurplus;
}

/** Waits until the round is full. */
async function awaitReady(
  { client, ready }: Barrier,
  knownRevision: number,
  signal: AbortSignal,
): Promise<void> {
  let revision = knownRevision;
  while (!(await awaitEvent(client, ready, { startRevision: revision + 1 }, signal))) {
    const reply = await readKey(client, ready, signal);
    if (reply.kvs.length > 0) return;
    revision = reply.revision;
  }
}

/** Waits until all parties have left, then ends the round. */
async function clearRound(barrier: Barrier, signal: AbortSignal | undefined): Promise<void> {
  const { client, waiters, ready } = barrier;
  const txn = (transaction: Transaction) =>
    persist(client, signal, () => client.txn(transaction, { signal }));
  for (;;) {
    const reply = await txn({
      then: [
        { get: ready, keysOnly: true },
        { get: waiters, prefix: true, keysOnly: true },
      ],
    });
    const round = rangeResultAt(reply, 0).kvs[0];
    if (round === undefined) return;
    const inside = new Set(rangeResultAt(reply, 1).kvs.map(({ key }) => key.toString('latin1')));
    if (!(await awaitEmpty(barrier, inside, reply.revision, signal))) continue;
    await txn({
      when: [
        { key: ready, modRevision: round.modRevision },
        { key: waiters, prefix: true, createRevision: 0 },
      ],
      then: [{ delete: ready }],
    });
  }
}

/**
 * Waits until every party that was inside at `revision` has left. No party can enter meanwhile.
 *
 * @returns false if a deletion may have been missed; the caller must read again
 */
async function awaitEmpty(
  { client, waiters }: Barrier,
  inside: Set<string>,
  revision: number,
  signal: AbortSignal | undefined,
): Promise<boolean> {
  if (inside.size === 0) return true;
  const deletions = { prefix: true, startRevision: revision + 1, noPut: true };
  for await (const events of watchEvents(client, waiters, deletions, signal)) {
    for (const { kv } of events) inside.delete(kv.key.toString('latin1'));
    if (inside.size === 0) return true;
  }
  signal?.throwIfAborted();
  return false;
}
