/** The part of a member that changes the store, by entries or a snapshot, and responds. */

import { CATCH_UP_GATHER_MS } from '../../../include/kvstore.ts';
import { unlessCorrupt } from '../../kvstore/halt-on-corruption.ts';
import { Applier } from '../apply/applier.ts';
import { BackgroundRemoval } from '../apply/background-removal.ts';
import { type PlacedWrites, WriteReplies } from '../apply/write-replies.ts';
import type { Membership } from '../membership/membership.ts';
import { CacheInvalidator } from '../respond/cache-invalidator.ts';
import { WatchNotifier } from '../respond/watch-notifier.ts';
import { SnapshotInstaller } from '../snapshots/snapshot-installer.ts';
import type { Background } from './background.ts';
import type { MemberLoop } from './options.ts';
import type { RequestLatency } from './request-latency.ts';
import type { WritePath } from './write-path.ts';

/** Everything that follows a commit. */
export type Applying = {
  readonly applier: Applier;
  readonly placed: PlacedWrites;
  readonly removal: BackgroundRemoval;
  readonly installer: SnapshotInstaller;
  readonly watchNotifier: WatchNotifier;
  readonly invalidateCaches: () => void;
};

/** Creates a member's apply path. */
export function createApplying(
  member: MemberLoop,
  { proposals, flushPacer, flushInterval }: WritePath,
  { expiry, maintenance, throttle }: Background,
  membership: Membership,
  latency: RequestLatency,
  isHashingForClient: () => boolean,
): Applying {
  const { options, schedulePump } = member;
  const { raft, store, clock, log, metrics, onFatal } = options;
  const common = { store, clock, metrics, proposals, latency };
  const replies = new WriteReplies({ ...common, lessor: expiry.lessor, member });
  const applier = new Applier({
    ...common,
    slowApplyMs: options.limits.slowApplyMs,
    replies,
    flushPacer,
    flushInterval,
    expiry,
    maintenance,
    membership,
    schedulePump,
  });
  const remove = (step: () => boolean): boolean =>
    flushPacer.remove(() => unlessCorrupt(step, false));
  const removal = new BackgroundRemoval({
    store,
    clock,
    metrics,
    throttle,
    onFatal,
    isOpen: member.isStoreOpen,
    isHashing: () => maintenance.isHashing || isHashingForClient(),
    mayRemove: () => flushPacer.mayRemove(),
    deleteStep: () => remove(() => replies.deleteStep()),
    compactStep: () => remove(() => replies.compactStep()),
    onStep: schedulePump,
  });
  const caches = new CacheInvalidator(options.stateVersion);
  const invalidateCaches = (): void =>
    caches.update(store.applied().index, raft.term, maintenance.isCorrupt);
  const installer = new SnapshotInstaller({
    raft,
    store,
    log,
    metrics,
    applier,
    schedulePump,
    onFatal,
    health: maintenance,
    isStopped: () => member.isStopped,
    onStoreReplaced: (index) => {
      store.watches.storeReplaced();
      replies.snapshotInstalled();
      removal.storeReplaced();
      invalidateCaches();
      membership.snapshotInstalled(index);
    },
  });
  const watchNotifier = new WatchNotifier(store, maintenance, (run) => {
    clock.after(CATCH_UP_GATHER_MS, () => {
      run();
      schedulePump();
    });
  });
  return { applier, placed: replies.placed, removal, installer, watchNotifier, invalidateCaches };
}
