/** Decides what a member waits for before it founds a history (docs/internals/recovery.md). */

import { FOUNDING_WAIT_MS, RESTORED_DIALS_MAX } from '../../include/node.ts';
import { isAlone, isMember } from '../model/configuration.ts';
import type { NodeOptions } from './options.ts';
import type { Founding } from './peers/first-election.ts';
import { shareHost } from './peers/roster.ts';
import { lastIndex, type Raft } from './raft/raft.ts';
import type { IncarnationStorage } from './standing/own-incarnation.ts';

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
  directory: Pick<IncarnationStorage, 'isManual' | 'isAutoRestored'>,
): Promise<Founding | undefined> {
  const { configuration } = raft;
  const isManual = directory.isManual();
  const isEmpty = lastIndex(raft) === 0 && isMember(configuration, raft.id);
  const isJustRestored =
    (directory.isAutoRestored() || isManual) && configuration.incarnations === undefined;
  // A force flag that has stayed set forces nothing once other members have joined.
  const isForced = options.forcesNewCluster === true && isAlone(configuration, raft.id);
  const isFounding = isEmpty || isJustRestored || isForced;
  if (!isFounding) return undefined;
  const dialMs = options.isStandalone ? 0 : (options.foundingWaitMs ?? FOUNDING_WAIT_MS);
  const waitMs = isJustRestored && isManual ? RESTORED_DIALS_MAX * dialMs : dialMs;
  if (raft.claim?.isRejoining === true) return { waitMs };
  const isAutomatic = isJustRestored && !isManual;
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
