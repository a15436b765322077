/** Measures WAL writes. The time includes the sync, because a write calls back once durable. */

import type { Clock } from '../../base/clock.ts';
import type { Disk } from '../disk/disk.ts';
import type { NodeMetrics } from './node-metrics.ts';

/** Wraps a disk to record the size and duration of its writes in `metrics`. */
export function createMeasuredDisk(
  disk: Disk,
  clock: Pick<Clock, 'nowMs'>,
  metrics: NodeMetrics,
): Disk {
  return {
    ...disk,
    write: (file, chunks, offset, done) => {
      const beganMs = clock.nowMs();
      for (let slot = 0; slot < chunks.length; slot += 1) {
        metrics.logWrittenBytes += chunks[slot]!.length;
      }
      disk.write(file, chunks, offset, (error) => {
        metrics.logWrites.observe((clock.nowMs() - beganMs) / 1_000);
        done(error);
      });
    },
  };
}
