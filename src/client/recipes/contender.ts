/**
 * The FIFO wait queue behind locks and elections. It follows etcd's key layout and rules.
 *
 * A contender's key is `name/lease in hex`. The key under `name/` with the lowest create revision
 * is the holder. Each contender watches only its predecessor, so a release wakes one contender
 * instead of all.
 *
 * Invariant: a contender that failed or gave up has left the queue, or leaves it when its lease
 * ends.
 */

import type { Bytes, Client, Operation } from '../../../include/client.ts';
import { type KeyValue, SortOrder, SortTarget } from '../../../include/kvstore.ts';
import type { HoldOptions } from '../../../include/recipes.ts';
import { rangeAnswer } from './answers.ts';
import { copyBytes, keyBelow } from './recipe-key.ts';
import { explainLoss, notHeld, type Tenure, takeLease, waitingSignal } from './tenure.ts';
import { awaitGone } from './watch-events.ts';

/** A contender that has reached the front of the queue. */
export type Contender = {
  readonly key: Buffer;
  /** The create revision of its key. */
  readonly token: number;
  /** A revision at which it was the holder. */
  readonly revision: number;
  readonly lost: AbortSignal;
  /** Replaces the key's value. @throws KvorumError NotHeld */
  readonly replace: (value: Buffer) => Promise<void>;
  readonly leave: () => Promise<void>;
};

/** A contender's entry in the queue. */
type Place = {
  readonly tenure: Tenure;
  readonly prefix: Buffer;
  readonly key: Buffer;
  readonly token: number;
  /** The revision of the response to the enqueue transaction. */
  readonly revision: number;
  readonly isFirst: boolean;
  /** Another contender with the same lease created the key. */
  readonly isShared: boolean;
};

/** Joins the queue and waits until this contender is first. */
export async function contend(
  client: Client,
  name: Bytes,
  value: Bytes,
  options: HoldOptions,
  signal: AbortSignal | undefined,
): Promise<Contender> {
  signal?.throwIfAborted();
  const tenure = await takeLease(client, options);
  let place: Place | undefined;
  try {
    place = await enter(client, tenure, name, copyBytes(value));
    const turn = place.isFirst ? place.revision : await awaitTurn(client, place, signal);
    signal?.throwIfAborted();
    return hold(client, place, turn);
  } catch (error) {
    await abandon(client, tenure, place);
    throw explainLoss(tenure, error);
  }
}

/** Joins the queue without waiting. Leaves again and returns undefined if it is not first. */
export async function contendNow(
  client: Client,
  name: Bytes,
  options: HoldOptions,
): Promise<Contender | undefined> {
  const tenure = await takeLease(client, options);
  let place: Place | undefined;
  try {
    place = await enter(client, tenure, name, Buffer.alloc(0));
    if (place.isFirst) return hold(client, place, place.revision);
  } catch (error) {
    await abandon(client, tenure, place);
    throw explainLoss(tenure, error);
  }
  await leave(client, place);
  return undefined;
}

/** Returns the current holder's key-value pair, if any, and the revision of the read. */
export async function firstOf(
  client: Client,
  name: Bytes,
): Promise<{ readonly pair: KeyValue | undefined; readonly revision: number }> {
  const { kvs, revision } = await client.range(keyBelow(name, ''), {
    prefix: true,
    sortTarget: SortTarget.Create,
    sortOrder: SortOrder.Ascend,
    limit: 1,
  });
  return { pair: kvs[0], revision };
}

async function enter(client: Client, tenure: Tenure, name: Bytes, value: Buffer): Promise<Place> {
  const lease = tenure.lease.id;
  const prefix = keyBelow(name, '');
  const key = keyBelow(name, lease.toString(16));
  const first: Operation = {
    get: prefix,
    prefix: true,
    sortTarget: SortTarget.Create,
    sortOrder: SortOrder.Ascend,
    limit: 1,
    keysOnly: true,
  };
  const reply = await client.txn({
    when: [{ key, createRevision: 0 }],
    then: [{ put: key, value, lease }, first],
    otherwise: [{ get: key }, first],
  });
  const known = reply.succeeded ? undefined : rangeAnswer(reply, 0).kvs[0];
  const token = known?.createRevision ?? reply.revision;
  const place: Place = {
    tenure,
    prefix,
    key,
    token,
    revision: reply.revision,
    isFirst: rangeAnswer(reply, 1).kvs[0]?.createRevision === token,
    isShared: known !== undefined,
  };
  if (known !== undefined && !known.value.equals(value)) await replace(client, place, value);
  return place;
}

/** Waits until `place` has no predecessor. Returns a revision at which that was true. */
async function awaitTurn(
  client: Client,
  place: Place,
  signal: AbortSignal | undefined,
): Promise<number> {
  const { key, prefix, token, tenure } = place;
  const waiting = waitingSignal(tenure, signal);
  for (;;) {
    const reply = await client.txn({
      then: [
        { get: key, keysOnly: true },
        {
          get: prefix,
          prefix: true,
          maxCreateRevision: token - 1,
          sortTarget: SortTarget.Create,
          sortOrder: SortOrder.Descend,
          limit: 1,
          keysOnly: true,
        },
      ],
    });
    if (rangeAnswer(reply, 0).kvs[0]?.createRevision !== token)
      throw notHeld('its key was deleted');
    const before = rangeAnswer(reply, 1).kvs[0];
    if (before === undefined) return reply.revision;
    await awaitGone(client, before, reply.revision, waiting);
  }
}

/** Returns the holder's handle, and monitors its key and lease until it leaves. */
function hold(client: Client, place: Place, revision: number): Contender {
  const { key, token } = place;
  const { lease } = place.tenure;
  const lost = new AbortController();
  const left = new AbortController();
  const lose = (cause: unknown): void => {
    if (!left.signal.aborted) lost.abort(cause);
    left.abort();
  };
  const onLeaseLost = (): void => lose(notHeld('its lease is lost', lease.lost.reason));
  lease.lost.addEventListener('abort', onLeaseLost, { once: true, signal: left.signal });
  if (lease.lost.aborted) onLeaseLost();
  awaitGone(client, { key, createRevision: token }, revision, left.signal).then(
    () => lose(notHeld('its key was deleted')),
    (error: unknown) => lose(notHeld('its key cannot be watched', error)),
  );
  return {
    key,
    token,
    revision,
    lost: lost.signal,
    replace: (value) => replace(client, place, value),
    leave: async () => {
      left.abort();
      await leave(client, place);
    },
  };
}

async function replace(client: Client, place: Place, value: Buffer): Promise<void> {
  const { key, token, tenure } = place;
  const { succeeded } = await client.txn({
    when: [{ key, createRevision: token }],
    then: [{ put: key, value, lease: tenure.lease.id }],
  });
  if (!succeeded) throw notHeld('its key was deleted');
}

/** Leaves the queue. Keeps the key if another contender re-created it with the same lease. */
async function leave(client: Client, { tenure, key, token }: Place): Promise<void> {
  if (tenure.isOwn) return tenure.lease.release();
  await client.txn({ when: [{ key, createRevision: token }], then: [{ delete: key }] });
}

/**
 * Tries to leave the queue after a failure. Ignores errors so that the caller reports the original
 * failure. Keeps a key that another contender with the same lease created.
 */
async function abandon(client: Client, tenure: Tenure, place: Place | undefined): Promise<void> {
  try {
    if (tenure.isOwn) await tenure.lease.release();
    else if (place !== undefined && !place.isShared) await leave(client, place);
  } catch {
    // The key is deleted when the lease expires or its owner revokes it.
  }
}
