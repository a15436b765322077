import type { BackupOrigin } from '../../../include/kvstore.ts';
import { memoryBudget } from '../../base/memory.ts';
import { Expiry } from '../leases/expiry.ts';
import { Defragmenter } from '../maintenance/defragmenter.ts';
import type { Fitness } from '../maintenance/fitness.ts';
import { MemberMaintenance } from '../maintenance/maintenance.ts';
import { Throttle } from '../maintenance/throttle.ts';
import type { ReadIndexQueue } from '../read/read-index-queue.ts';
import { SnapshotExports } from '../snapshots/snapshot-exports.ts';
import { LogTrim } from './log-trim.ts';
import type { MemberLoop } from './options.ts';
import type { WritePath } from './write-path.ts';

/** A member's background work. */
export type Background = {
  /** Slows the long tasks down while clients are active. */
  readonly throttle: Throttle;
  readonly maintenance: MemberMaintenance;
  readonly fitness: Fitness;
  readonly expiry: Expiry;
  readonly logTrim: LogTrim;
  readonly snapshots: SnapshotExports;
  readonly defragmenter: Defragmenter;
};

/** Creates the background work. @param servedCount changes with each read and write */
export function createBackground(
  { options, schedulePump, isStoreOpen: isOpen }: MemberLoop,
  { proposer, flushPacer, v2Clock }: WritePath,
  reads: ReadIndexQueue,
  servedCount: () => number,
): Background {
  const { raft, wal, store, clock, log, metrics, transport, space, limits } = options;
  const { pressure, maintenance, logKept, protocolVersion, isDiskFull, onFatal } = options;
  const throttle = new Throttle(clock, servedCount);
  const task = { store, clock, metrics, throttle, pressure, isOpen };
  const diskTask = { ...task, log, maintenance, space, isDiskFull, schedulePump };
  const health = new MemberMaintenance({
    ...diskTask,
    raft,
    transport,
    proposer,
    flushPacer,
    onFatal,
  });
  const origin = (): BackupOrigin => ({ ancestors: options.directory.ancestors() });
  const timed = { raft, store, clock, v2Clock, servedCount };
  return {
    throttle,
    maintenance: health,
    fitness: health.fitness,
    expiry: new Expiry({ ...timed, proposer, reads, health, memory: memoryBudget(limits) }),
    logTrim: new LogTrim({ raft, wal, store, clock, logKept, space, limits, protocolVersion }),
    snapshots: new SnapshotExports({
      ...task,
      quotaBytes: maintenance.quotaBytes,
      origin,
      onFatal,
    }),
    defragmenter: new Defragmenter({ ...diskTask, onFatal }),
  };
}
