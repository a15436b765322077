/**
 * Replaces a member's store with a received snapshot. Nothing may access the store until the
 * installation has finished (Member.isInstalling).
 */

import type { Log } from '../../../include/log.ts';
import type { LogIndex, NodeId, SnapshotMeta } from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { assert } from '../../base/assert.ts';
import type { Store } from '../../kvstore/store.ts';
import type { Applier } from '../apply/applier.ts';
import type { NodeMetrics } from '../metrics/node-metrics.ts';
import * as core from '../raft/raft.ts';

/** What a SnapshotInstaller needs from its member. */
export type SnapshotInstallerOptions = {
  readonly raft: core.Raft;
  readonly store: Store;
  readonly log: Log;
  readonly metrics: NodeMetrics;
  readonly onFatal: (cause: unknown) => void;
  readonly applier: Pick<Applier, 'clear'>;
  readonly health: { readonly isCorrupt: boolean };
  readonly isStopped: () => boolean;
  /** Called when the store holds the snapshot at `index` and may be used again. */
  readonly onStoreReplaced: (index: LogIndex) => void;
  readonly schedulePump: () => void;
};

/** Installs snapshots on one member. */
export class SnapshotInstaller {
  readonly #options: SnapshotInstallerOptions;
  #isInProgress = false;

  constructor(options: SnapshotInstallerOptions) {
    this.#options = options;
  }

  /** Whether a snapshot is being installed. */
  get isInProgress(): boolean {
    return this.#isInProgress;
  }

  /**
   * Offers a snapshot from the current leader to the Raft core. If the log already covers it but
   * the store is corrupt, only the store is replaced, and the committed entries after the snapshot
   * are applied again.
   *
   * @throws KvorumError SnapshotFailed if the store is corrupt and the log does not continue from
   *   this snapshot
   */
  arrived(from: NodeId, meta: SnapshotMeta): void {
    const { raft, health, log, metrics } = this.#options;
    const { isCorrupt } = health;
    core.stepSnapshot(raft, from, raft.term, meta);
    // A member with a conflict may hold the last copy of some writes.
    if (!isCorrupt || raft.isDiverged) return;
    const replacesLog = raft.outbox.snapshot !== undefined;
    if (!replacesLog && !core.resetApplied(raft, meta)) {
      throw new KvorumError(
        ErrorCode.SnapshotFailed,
        "the log does not continue from the snapshot's last entry",
      );
    }
    log.warn('replacing a corrupt state', { from, index: meta.index });
    metrics.statesReplaced += 1;
    if (!replacesLog) this.begin(meta, () => {});
  }

  /** Installs the snapshot. @param onInstalled called once the new store is in place, before use */
  begin({ index, term }: SnapshotMeta, onInstalled: () => void): void {
    const { store, log, applier, isStopped, onStoreReplaced, schedulePump, onFatal } =
      this.#options;
    this.#isInProgress = true;
    applier.clear();
    log.info('installing a snapshot', { index, term });
    store
      .installSnapshot()
      .then(() => {
        if (isStopped()) return;
        const applied = store.applied().index;
        assert(
          applied === index,
          'the store holds the snapshot that the core accepted',
          applied,
          index,
        );
        assert(
          store.durableApplied() === index,
          'a snapshot is durable before the WAL drops entries',
        );
        onInstalled();
        this.#isInProgress = false;
        onStoreReplaced(index);
        log.info('snapshot installed', { index, revision: store.revision() });
        schedulePump();
      })
      .catch(onFatal);
  }
}
