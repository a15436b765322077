/**
 * The watch workload. Each batch of events is checked against the ground truth on arrival. A batch
 * names the revision that it reaches, and the watch must have received every matching event up to
 * that revision exactly once, in order, and in whole revisions.
 */

import {
  type Client,
  WatchError,
  type WatchEvents,
  type WatchOptions,
} from '../../../include/client.ts';
import type { Random } from '../../base/random.ts';
import {
  changeOf,
  type GroundTruth,
  isSamePair,
  type Pair,
  sameChanges,
} from '../checks/ground-truth.ts';
import type { History } from '../checks/history.ts';
import { must } from '../world/violation.ts';

/** The key and options of a watch. */
type WatchSpec = WatchOptions & { readonly key: string };

/** An active watch. */
type ActiveWatch = {
  readonly client: string;
  readonly spec: WatchSpec;
  /** The watch has received all matching events below this revision. */
  next: number;
};

/** A client that runs watches. */
export type WatchOwner = {
  readonly name: string;
  readonly client: Client;
  readonly isDone: () => boolean;
  /** Returns the simulated time of its death, or Infinity while it is alive. */
  readonly diedMs: () => number;
};

/** One in this many watches requests a progress notification. */
const PROGRESS_ONE_IN = 3;

/** All watches of all clients. */
export class WatchWorkload {
  /** The total number of events delivered to all watches. */
  deliveredCount = 0;
  readonly #truth: GroundTruth;
  readonly #history: History;
  readonly #random: Random;
  readonly #active: Map<ActiveWatch, WatchOwner> = new Map();

  constructor(truth: GroundTruth, history: History, random: Random) {
    this.#truth = truth;
    this.#history = history;
    this.#random = random;
  }

  /** Runs a random watch for as long as the client lives. */
  async follow(owner: WatchOwner): Promise<void> {
    while (!owner.isDone()) {
      const spec = this.#generate();
      const { key, ...options } = spec;
      const watcher = owner.client.watch(key, options);
      const active: ActiveWatch = { client: owner.name, spec, next: spec.startRevision ?? 0 };
      try {
        active.next = await watcher.created;
        this.#active.set(active, owner);
        if (this.#random.below(PROGRESS_ONE_IN) === 0) void watcher.progress().catch(() => {});
        for await (const batch of watcher) this.#checkBatch(active, batch);
        return;
      } catch (error) {
        if (owner.isDone() || isDead(owner)) return;
        // The watch's next revision was compacted, so start another watch.
        if (!(error instanceof WatchError)) throw error;
        const { compactRevision } = error;
        const isGone = compactRevision > active.next;
        const wasRequested = compactRevision <= this.#history.compactedMax;
        must(isGone && wasRequested, 'only compaction cancels a watch', () => {
          return `${show(active)} at ${active.next}, compacted below ${compactRevision}`;
        });
      } finally {
        this.#active.delete(active);
      }
    }
  }

  /** Describes a watch that has not yet received all its events, or returns undefined. */
  findLagging(): string | undefined {
    for (const [active, owner] of this.#active) {
      if (isDead(owner)) continue;
      const missed = this.#expected(active, this.#truth.last);
      if (missed.length > 0) return `${show(active)} lacks events from ${active.next} on`;
    }
    return undefined;
  }

  #checkBatch(active: ActiveWatch, { revision, events }: WatchEvents): void {
    this.deliveredCount += events.length;
    const expected = this.#expected(active, revision);
    const isWhole = sameChanges(
      events.map(changeOf),
      expected.map(({ change }) => change),
    );
    const isPlaced = events.every(({ kv }, at) => kv.modRevision === expected[at]?.revision);
    must(isWhole && isPlaced, 'a watch gets each event once, in order', () => {
      const received = events.map(({ kv }) => `${kv.key}@${kv.modRevision}`).join(' ');
      const wanted = expected.map((one) => `${one.change.key}@${one.revision}`).join(' ');
      return `${show(active)} from ${active.next} to ${revision}: told ${received}, not ${wanted}`;
    });
    for (const { kv, prevKv } of events) {
      if (prevKv === undefined) continue;
      const before = this.#truth.pairAt(kv.key.toString('latin1'), kv.modRevision - 1);
      const pair: Pair = { ...prevKv, value: prevKv.value.toString('latin1') };
      must(isSamePair(pair, before), 'an event has the correct prevKv', () => show(active));
    }
    active.next = Math.max(active.next, revision + 1);
  }

  /** Returns the events that a watch must receive from its current position up to revision `to`. */
  #expected({ spec, next }: ActiveWatch, to: number) {
    const expected = [];
    for (let number = Math.max(next, 2); number <= to; number += 1) {
      const revision = this.#truth.at(number);
      must(revision !== undefined, 'a watch gets only real revisions', () => `${number}`);
      for (const change of revision.changes) {
        const isPut = change.pair !== undefined;
        if ((isPut && spec.noPut) || (!isPut && spec.noDelete)) continue;
        const matches = spec.prefix ? change.key.startsWith(spec.key) : change.key === spec.key;
        if (matches) expected.push({ revision: number, change });
      }
    }
    return expected;
  }

  #generate(): WatchSpec {
    const { below } = this.#random;
    const { floor } = this.#history;
    const isSometimes = (): boolean => below(3) === 0;
    const starts = [undefined, undefined, 1 + below(floor + 1), floor + below(10)];
    const startRevision = starts[below(starts.length)];
    return {
      ...[{ key: 'k', prefix: true }, { key: '', prefix: true }, { key: 'k0' }][below(3)]!,
      ...(startRevision === undefined || startRevision === 0 ? {} : { startRevision }),
      prevKv: isSometimes(),
      progressNotify: isSometimes(),
      ...(isSometimes() && isSometimes() ? { noPut: true } : {}),
      ...(isSometimes() && isSometimes() ? { noDelete: true } : {}),
    };
  }
}

function isDead(owner: WatchOwner): boolean {
  return owner.diedMs() < Number.POSITIVE_INFINITY;
}

function show({ client, spec, next }: ActiveWatch): string {
  return `the watch of ${client} on ${spec.key}${spec.prefix ? '*' : ''} (${next})`;
}
