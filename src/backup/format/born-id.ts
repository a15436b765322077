/**
 * A restored cluster has another id than its member list implies. An empty file in its timeline
 * names the implied id, by which a wiped member recognizes the backups.
 *
 *   TIMELINE/born/v1-ID
 */

import { bodyOf, type Target } from '../target/target.ts';

/** Records the id, unless it is 0. @throws BackupError */
export async function writeBornId(target: Target, timeline: string, bornId: bigint): Promise<void> {
  if (bornId !== 0n) await target.put(nameOf(timeline, bornId), bodyOf(Buffer.alloc(0)));
}

/** Returns whether a timeline has recorded this id. @throws BackupError */
export function hasBornId(target: Target, timeline: string, bornId: bigint): Promise<boolean> {
  return target.has(nameOf(timeline, bornId));
}

function nameOf(timeline: string, bornId: bigint): string {
  return `${timeline}/born/v1-${bornId.toString(16)}`;
}
