/** Keeps an empty member from founding a cluster whose data the backup target may hold. */

import { setTimeout as sleep } from 'node:timers/promises';
import { type BackupConfig, BackupError } from '../../../include/backup.ts';
import type { FoundingObstacle } from '../../../include/node.ts';
import { readHeads } from '../../backup/catalog.ts';
import { hasBornId } from '../../backup/format/born-id.ts';
import { openTarget } from '../../backup/target/open-target.ts';
import type { Target } from '../../backup/target/target.ts';
import { requestEach } from '../../base/request-each.ts';

/** Milliseconds that the target has to respond. It is then asked again. */
const CHECK_MS_MAX = 5_000;

const REMEDY =
  'start the members that have the data; or restore the backup into empty data directories; or, ' +
  'to give that data up, start with --backup-allow-new-cluster';

const UNCHECKED_REMEDY =
  'make the backup target readable; or, if the cluster is new, start with ' +
  '--backup-allow-new-cluster';

/**
 * Looks for the backups of a cluster. A target that cannot be read is an obstacle too.
 *
 * @param clusterId the id that the member list implies; undefined if any cluster counts
 */
export async function findFoundingObstacle(
  backup: BackupConfig | undefined,
  clusterId: bigint | undefined,
): Promise<FoundingObstacle | undefined> {
  if (backup === undefined || backup.allowsNewCluster) return undefined;
  const ended = new AbortController();
  let target: Target | undefined;
  try {
    target = await openTarget(backup, process.env);
    const { url } = target;
    const late = sleep(CHECK_MS_MAX, undefined, { signal: ended.signal }).then(() => {
      throw new BackupError(`${url} did not respond within ${CHECK_MS_MAX} ms`);
    });
    const timeline = await Promise.race([findTimeline(target, clusterId), late]);
    if (timeline === undefined) return undefined;
    return { reason: `${url} holds this cluster's data, in timeline ${timeline}`, remedy: REMEDY };
  } catch (cause) {
    if (!(cause instanceof BackupError)) throw cause;
    const what = "the backup target may hold this cluster's data, and cannot be read";
    return { reason: `${what}: ${cause.message}`, remedy: UNCHECKED_REMEDY, isUnchecked: true };
  } finally {
    ended.abort();
    target?.close();
  }
}

async function findTimeline(target: Target, clusterId?: bigint): Promise<string | undefined> {
  const written = (await readHeads(target)).filter(({ head }) => head.index > 0);
  if (clusterId === undefined) return written.at(-1)?.id;
  const ownSlot = written.findLastIndex(({ head }) => head.clusterId === clusterId.toString(16));
  const later = written.slice(ownSlot + 1);
  const areRestored = await requestEach(later, ({ id }) => hasBornId(target, id, clusterId));
  return (later[areRestored.lastIndexOf(true)] ?? written[ownSlot])?.id;
}
