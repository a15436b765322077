/** The part of a member that knows the other members, and its own standing among them. */

import type { NodeId } from '../../../include/node.ts';
import type { MemberMaintenance } from '../maintenance/maintenance.ts';
import { LeaderPriority } from '../membership/leader-priority.ts';
import { LeaderTransfers } from '../membership/leader-transfers.ts';
import { Membership } from '../membership/membership.ts';
import { FirstElection } from '../peers/first-election.ts';
import { LearnerLag } from '../peers/learner-lag.ts';
import type { Versions } from '../peers/versions.ts';
import { Admission } from '../standing/admission.ts';
import { ForeignNodes } from '../standing/foreign-nodes.ts';
import { IncarnationGuard } from '../standing/incarnation-guard.ts';
import { MismatchRecord } from '../standing/mismatch-record.ts';
import { Standing } from '../standing/standing.ts';
import { TenureClock } from '../standing/tenure.ts';
import { createWaits, type Waits } from '../standing/waits.ts';
import type { MemberLoop } from './options.ts';

/** Membership and leadership. */
export type Cluster = {
  readonly membership: Membership;
  readonly transfers: LeaderTransfers;
  readonly priority: LeaderPriority;
  readonly learnerLag: LearnerLag;
  readonly firstElection: FirstElection;
  readonly standing: Standing;
  readonly tenure: TenureClock;
  readonly mismatch: MismatchRecord;
  readonly foreignNodes: ForeignNodes;
  readonly incarnationGuard: IncarnationGuard;
  readonly admission: Admission;
  readonly waits: Waits;
};

/** Creates a member's view of its cluster. */
export function createCluster(
  loop: MemberLoop,
  versions: Versions,
  health: MemberMaintenance,
): Cluster {
  const { options, schedulePump, redirect, header } = loop;
  const { raft, store, clock, log, metrics, transport, directory, random, roster } = options;
  const { onRemoved, onDiscard, onFatal } = options;
  const transfers = new LeaderTransfers({ raft, clock, redirect, header });
  const { successors } = health.fitness;
  const priority = new LeaderPriority({ raft, clock, log, metrics, transport, successors });
  const learnerLag = new LearnerLag(raft);
  const hasUnusedRestore = (peer: NodeId): boolean => incarnationGuard.hasUnusedRestore(peer);
  const firstElection = new FirstElection({ ...options, hasUnusedRestore, schedulePump });
  const membership = new Membership({
    raft,
    clock,
    log,
    metrics,
    transport,
    roster,
    transfers,
    successors,
    versions,
    header,
    redirect,
    onRemoved,
    learnersMax: options.limits.learnersMax,
    isStillEmpty: (id) => incarnationGuard.isStillEmpty(id),
    applied: () => store.applied().configuration,
  });
  const common = { raft, store, transport, log };
  const mismatch = new MismatchRecord({ raft, directory, clock, log });
  const standing = new Standing(options);
  const tenure = new TenureClock(options);
  const foreignNodes = new ForeignNodes(clock, log);
  const incarnationGuard = new IncarnationGuard({
    ...common,
    clusterId: options.clusterId,
    directory,
    standing,
    tenure,
    firstElection,
    foreignNodes,
    random,
    onDiscard,
    onRemoved,
    onFatal,
    onChanged: () => {
      admission.schedule();
      schedulePump();
    },
  });
  const admission = new Admission({
    ...common,
    versions,
    incarnationGuard,
    health,
    roster,
    random,
  });
  const waits = createWaits({ ...common, standing, firstElection, fitness: health.fitness });
  const leadership = { membership, transfers, priority, learnerLag, firstElection };
  const recovery = { standing, tenure, mismatch, foreignNodes, incarnationGuard, admission, waits };
  return { ...leadership, ...recovery };
}
