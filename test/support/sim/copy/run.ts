/**
 * One migration run: three members of a copy replay a source's history, with lost, repeated and
 * outdated requests, while other clients try to write, leases are overdue, and members crash.
 */

import {
  CopyAction,
  type CopyOperation,
  type CopyRequest,
  type KeyValue,
  type Store,
  type StoreLocation,
} from '../../../../include/kvstore.ts';
import { type Command, FrameType } from '../../../../include/rpc.ts';
import { createRandom, type Random } from '../../../../src/base/random.ts';
import { loadState } from '../../../../src/kvstore/state/store-state.ts';
import { beginCopy } from '../../../../src/kvstore/writes/copy.ts';
import { GroundTruth } from '../../../../src/sim/checks/ground-truth.ts';
import type { RunOptions } from '../../../../src/sim/run.ts';
import { LINES_MAX } from '../../../../src/sim/world/trace.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import { World } from '../../../../src/sim/world/world.ts';
import { rangeOf } from '../../kvstore/store-requests.ts';
import { converge, playOut, runBursts, startCluster } from '../bursts.ts';
import { pick, randomCommand } from '../quotas/commands.ts';
import type { RecoveryOutcome } from '../recovery/run.ts';
import { LEASES, Source } from './source.ts';

/** The properties that a migration run checks. */
export const Property = {
  Equal: 'a copy has the keys of its source',
  NoHistory: 'only a migration changes a copy',
  Epoch: 'only the latest epoch promotes a copy',
  Progress: 'a calm cluster converges, and expires its leases once a client has written',
} as const;

/** A copy may skip revisions, so members are compared with the source, not with each other. */
class NoGroundTruth extends GroundTruth {
  override record(): void {}
}

/** Runs a seed. @throws SimFailure */
export function runCopy(seed: number, options: RunOptions = {}): Promise<RecoveryOutcome> {
  const world = new World(options.linesMax ?? LINES_MAX);
  const random = createRandom(seed);
  const migration = new Migration(world, random);
  const cluster = startCluster(world, random, new NoGroundTruth(() => []), {
    home: restoredAsCopy,
    store: (store, own) => migration.check(options.mutationHooks?.store?.(store, own) ?? store),
  });
  return playOut(seed, world, async () => {
    for (const mayPromote of [false, false, true])
      await runBursts(world, random, cluster, (store) => migration.burst(store, mayPromote));
    const isBusy = (store: Store): boolean =>
      !store.copy.isFollowing() &&
      !store.copy.isDemotable() &&
      LEASES.some((id) => store.lease(id) !== undefined);
    await converge(world, cluster, Property.Progress, isBusy);
  });
}

function restoredAsCopy(home: StoreLocation): StoreLocation {
  const open: StoreLocation['open'] = async () => {
    const map = await home.open();
    const state = loadState(map, home.path);
    if (state.applied.index === 0) beginCopy(state);
    return map;
  };
  return { ...home, open };
}

/** Generates the requests of a migration, and checks each member after each entry. */
class Migration {
  readonly #world: World;
  readonly #random: Random;
  readonly #source: Source;
  /** By log index: the state that only a migration may change; undefined once promoted. */
  readonly #states: Map<number, string | undefined> = new Map();
  readonly #sent: CopyRequest[] = [];
  #epoch = 0;

  constructor(world: World, random: Random) {
    this.#world = world;
    this.#random = random;
    this.#source = new Source(createRandom(random.below(2 ** 32)));
  }

  *burst(store: Store, mayPromote: boolean): Generator<Command> {
    const random = this.#random;
    for (const operation of this.#operations(store.revision(), mayPromote)) {
      this.#sent.push({ ...operation, epoch: this.#epoch });
      const body = random.below(10) === 0 ? pick(random, this.#sent) : this.#sent.at(-1)!;
      yield { type: FrameType.Copy, body };
      if (random.below(3) === 0) yield randomCommand(random, store.revision());
    }
  }

  *#operations(start: number, mayPromote: boolean): Generator<CopyOperation> {
    const random = this.#random;
    const id = pick(random, LEASES);
    if (start < 10 || random.below(5) === 0)
      yield { action: CopyAction.SetLease, id, ttlSeconds: 1 };
    let revision = start;
    for (let left = random.below(5); left > 0; left -= 1) {
      const next = this.#source.next(revision);
      revision = next.revision;
      yield next.operation;
    }
    if (random.below(20) === 0) yield { action: CopyAction.DropLease, id };
    if (random.below(10) === 0) yield { action: CopyAction.Compact, revision: start };
    if (random.below(8) === 0) yield { action: CopyAction.Claim };
    if (!mayPromote || random.below(4) > 0) return;
    yield { action: CopyAction.Promote, revision, keyCount: this.#source.pairsAt(revision).length };
    if (random.below(4) > 0) yield { action: CopyAction.Demote };
  }

  /** Returns a store that checks itself. */
  check(store: Store): Store {
    let copiedIndex = 0;
    const apply: Store['copy']['apply'] = (request) => {
      copiedIndex = store.applied().index + 1;
      const [wasFollowing, before] = [store.copy.isFollowing(), store.revision()];
      const result = store.copy.apply(request);
      if (typeof result === 'number') return result;
      this.#epoch = Math.max(this.#epoch, result.epoch);
      if (result.revision > before + 1) this.#world.counters.count('skipped revision');
      if (store.deletions.count() > 0) this.#world.counters.count('stepped replay');
      if (wasFollowing === store.copy.isFollowing()) return result;
      this.#world.counters.count(wasFollowing ? 'promotion' : 'demotion');
      must(!wasFollowing || request.epoch === result.epoch, Property.Epoch, () => `${copiedIndex}`);
      return result;
    };
    const setApplied: Store['setApplied'] = (position) => {
      this.#checkEntry(store, position.index, position.index === copiedIndex);
      store.setApplied(position);
    };
    return { ...store, copy: { ...store.copy, apply }, setApplied };
  }

  #checkEntry(store: Store, index: number, isCopied: boolean): void {
    const leases = LEASES.map((id) => store.lease(id)?.grantIndex);
    const facts = [store.revision(), store.compactRevision(), ...leases].join();
    const state = store.copy.isFollowing() ? facts : undefined;
    const previous = isCopied || index === 1 ? state : this.#states.get(index - 1);
    const expected = this.#states.has(index) ? this.#states.get(index) : previous;
    this.#states.set(index, expected);
    must(state === expected, Property.NoHistory, () => `${index}: ${state}, not ${expected}`);
    if (state === undefined) return;
    const read = store.range(rangeOf('\0', '\0'));
    const actual = typeof read === 'number' ? `error ${read}` : describe(read.kvs);
    const wanted = describe(this.#source.pairsAt(store.revision()));
    must(actual === wanted, Property.Equal, () => `${index}: ${actual}, not ${wanted}`);
  }
}

function describe(pairs: readonly KeyValue[]): string {
  return pairs
    .map((kv) => [kv.key, kv.value, kv.createRevision, kv.modRevision, kv.version, kv.lease])
    .join(' ');
}
