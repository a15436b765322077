/**
 * What exactly a running member waits for. Its state (member-state.ts), the log and the metrics
 * all show these texts. The reasons to stop for good are in conflicts.ts, and the rules behind most
 * waits in docs/internals/recovery.md. To found a cluster is to bootstrap it.
 */

import type { MetricFamily } from '../../../include/metrics.ts';
import { type Conflict, type Explanation, NO_NODE, WAIT_METRIC } from '../../../include/node.ts';
import { gauge } from '../../base/metrics.ts';
import { CORRUPT_WAIT_REMEDY, type Fitness } from '../maintenance/fitness.ts';
import type { FirstElection } from '../peers/first-election.ts';
import type { Transport } from '../peers/transport.ts';
import * as core from '../raft/raft.ts';
import { isBelowFloor } from '../raft/state.ts';
import { reachesMajority } from './evidence.ts';
import type { OwnIncarnation } from './own-incarnation.ts';

/** The reasons whose text is always the same. The keys are values of the metric's label `kind`. */
export const WAITS = {
  founding: {
    reason: 'it is about to bootstrap a cluster, and first lets its peers object',
    remedy: 'wait a few seconds',
  },
  readmission: {
    reason: 'no leader: only a majority without this member can readmit it',
    remedy:
      'start the other members. If a majority has lost its data, keep every data directory, and ' +
      'run kvorum diagnose to find the member to start with --force-new-cluster or the backup to ' +
      'restore',
  },
  'catch-up': {
    reason: 'it serves no reads until it has caught up with the leader',
    remedy: 'if its applied index does not grow, check its network and its disk',
  },
  log: {
    reason: "its log differs from another member's, so it neither serves nor acknowledges entries",
    remedy:
      'start the other members, which repair it if they are a majority. If they are not, keep ' +
      'every data directory, and run kvorum diagnose with all members',
  },
  corrupt: {
    reason: 'no leader: its store is corrupt, so it cannot lead',
    remedy: CORRUPT_WAIT_REMEDY,
  },
  quorum: {
    reason: 'no leader: it reaches no majority of the voters',
    remedy: 'start the other members, and check the network',
  },
  term: {
    reason: "a peer's term is too far ahead to result from elections",
    remedy: 'if that peer is healthy, remove this member and add it again',
  },
  entries: {
    reason: 'no leader: a peer has committed entries that this member lacks, so it cannot lead',
    remedy: 'start the members that have the latest data',
  },
  disk: {
    reason: 'no leader: its disk is full or stalled, so it campaigns only as a last resort',
    remedy: 'free disk space or repair the disk, and start the other members',
  },
} as const satisfies Readonly<Record<string, Explanation>>;

/** A reason to wait. The texts of the last three kinds vary, and come from FirstElection. */
export type Wait = Explanation & {
  readonly kind: keyof typeof WAITS | 'backup' | 'majority' | 'members';
};

/** What decides whether a member waits. */
type WaitFacts = {
  readonly raft: core.Raft;
  readonly standing: {
    readonly conflict: Conflict | undefined;
    readonly isBehind: boolean;
    readonly own: OwnIncarnation;
  };
  readonly firstElection: Pick<FirstElection, 'obstacle' | 'majority' | 'silence'>;
  readonly fitness: Pick<Fitness, 'isBarred'>;
  readonly transport: Pick<Transport, 'peers'>;
};

/** What one member waits for. */
export type Waits = {
  readonly current: () => Wait | undefined;
  /** Returns the wait as a metric. */
  readonly family: () => MetricFamily;
};

/** Creates the view of a member's waits. */
export function createWaits(facts: WaitFacts): Waits {
  return { current: () => waitOf(facts), family: () => waitFamily(waitOf(facts)) };
}

/**
 * Returns why a member waits, or undefined if it serves, has a conflict or holds an election. The
 * first reason that applies is reported. The flags of `raft` are defined in raft/state.ts.
 */
function waitOf(facts: WaitFacts): Wait | undefined {
  const { raft, standing, firstElection, fitness, transport } = facts;
  const wait = (kind: keyof typeof WAITS): Wait => ({ kind, ...WAITS[kind] });
  if (standing.conflict !== undefined) return undefined;
  // Checked first, with or without a leader: only this tells diagnose that the logs have forked.
  // A leader need not wait: it steps down if most voters contradict it (step-leader.ts).
  if (raft.isContradicted && raft.leader !== raft.id) return wait('log');
  if (raft.leader !== NO_NODE) return standing.isBehind ? wait('catch-up') : undefined;
  // The member's directory has no vote (include/incarnation.ts). This comes before `backup`, whose
  // remedy says how to allow a new cluster. That would be harmful here, because a peer has data.
  if (standing.own.isRejoining || !core.isSelfAdmitted(raft)) return wait('readmission');
  if (raft.isAwaitingPeers) {
    const { obstacle, majority, silence } = firstElection;
    if (obstacle) return { kind: 'backup', reason: obstacle.reason, remedy: obstacle.remedy };
    if (majority) return { kind: 'majority', ...majority };
    return silence ? { kind: 'members', ...silence } : wait('founding');
  }
  if (fitness.isBarred()) return wait('corrupt');
  if (!reachesMajority(raft, transport.peers())) return wait('quorum');
  // It has just rejected a message whose term is too far ahead (raft/message-filter.ts).
  if (raft.hasReportedTerm) return wait('term');
  if (isBelowFloor(raft)) return wait('entries');
  return raft.isAbstaining ? wait('disk') : undefined;
}

function waitFamily(wait: Wait | undefined): MetricFamily {
  return gauge(
    WAIT_METRIC,
    'Present while this member does not serve yet. `kvorum status` shows why.',
    wait === undefined ? [] : [{ labels: Object.entries(wait), value: 1 }],
  );
}
