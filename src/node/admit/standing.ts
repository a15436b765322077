/** Reports a member's standing from its local state, so that it needs no quorum. */

import type { Principal } from '../../../include/kvstore.ts';
import { NO_INCARNATION } from '../../../include/node.ts';
import type { FrameType, Lineage, Replies, ReplyHeader } from '../../../include/rpc.ts';
import type { MemberLoop } from '../member/options.ts';
import * as core from '../raft/raft.ts';
import type { Standing } from '../standing/standing.ts';

/** Answers a Standing request. Only root learns the path of the data directory. */
export function standingOf(
  { raft, store, options }: MemberLoop,
  standing: Standing,
  principal: Principal,
): Omit<Replies[typeof FrameType.Standing], keyof ReplyHeader> {
  const { path } = options.directory;
  const { configuration } = raft;
  const { incarnation, isRejoining } = standing.own;
  const lastIndex = core.lastIndex(raft);
  const isRoot = !store.auth.status().isEnabled || store.auth.checkRoot(principal) === 0;
  return {
    bornId: standing.bornId,
    history: configuration.incarnations?.cluster ?? NO_INCARNATION,
    incarnation,
    isRejoining,
    isBlank: standing.isBlank,
    lastIndex,
    lastTerm: core.entryTerm(raft, lastIndex) ?? 0,
    commitIndex: core.commitIndex(raft),
    appliedIndex: store.applied().index,
    conflict: standing.conflict,
    ancestors: standing.ancestors,
    dataDir: isRoot ? path : '',
    configuration: { ...configuration, roster: configuration.roster ?? options.roster },
  };
}

/** Returns the lineage that the handshake reports to a client. */
export function lineageOf(raft: core.Raft, standing: Standing): Lineage {
  const { incarnations } = raft.configuration;
  // A forced number counts before it is committed. The next leader may replace a first number.
  const latest = standing.history === NO_INCARNATION ? undefined : incarnations?.cluster;
  return {
    history: latest ?? standing.history,
    isUpgraded: (incarnations ?? standing.own).isUpgraded,
    ancestors: standing.ancestors.map(({ history }) => history),
  };
}
