/** Decides what a member waits for before it founds a history (docs/internals/recovery.md). */

import { FOUNDING_WAIT_MS, RESTORED_WAIT_AGE_MS } from '../../include/node.ts';
import { isAlone, isMember } from '../model/configuration.ts';
import type { NodeOptions } from './options.ts';
import type { Founding } from './peers/first-election.ts';
import { shareHost } from './peers/roster.ts';
import { lastIndex, type Raft } from './raft/raft.ts';
import { isRestored } from './standing/origin.ts';
import type { HistoryRecord } from './standing/own-incarnation.ts';

const START_ALL = "start every listed member, and check that this member's volume is mounted";
const EMPTY_REMEDY =
  `${START_ALL}. For a new cluster of fewer members, list only those, and use new data ` +
  'directories';
const RESTORED_REMEDY =
  `${START_ALL}. If a member is lost for good, run kvorum backup restore into new data ` +
  'directories on the others';

/** Returns what a member must wait for, or undefined if it founds nothing. */
export async function planFounding(
  options: NodeOptions,
  raft: Raft,
  { origin, ageMs }: HistoryRecord,
): Promise<Founding | undefined> {
  const { configuration } = raft;
  const isEmpty = lastIndex(raft) === 0 && isMember(configuration, raft.id);
  // Not only at its first start, which may have been a trial at another address.
  const isLatelyRestored =
    isRestored(origin) && lastIndex(raft) > 0 && ageMs < RESTORED_WAIT_AGE_MS;
  // A force flag that has stayed set forces nothing once other members have joined.
  const isForced = options.forcesNewCluster === true && isAlone(configuration, raft.id);
  if (!isEmpty && !isLatelyRestored && !isForced) return undefined;
  const waitMs = options.isStandalone ? 0 : (options.foundingWaitMs ?? FOUNDING_WAIT_MS);
  if (raft.claim?.isRejoining === true) return { waitMs };
  const isAutomatic = origin === 'auto-restored' && configuration.incarnations === undefined;
  if (!isEmpty) return { waitMs, silenceRemedy: isAutomatic ? RESTORED_REMEDY : undefined };
  const members = configuration.roster?.members ?? options.cluster.nodes;
  // Members on one host boot and lose their disks together, and are mostly started by hand.
  const awaitsAll = options.assumesOneHost !== true && !shareHost(members);
  return {
    waitMs,
    silenceRemedy: awaitsAll ? EMPTY_REMEDY : undefined,
    obstacle: await options.findFoundingObstacle?.(),
    findObstacle: options.findFoundingObstacle,
  };
}
