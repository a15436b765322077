/** Reports a member's standing from its local state, so that it needs no quorum. */

import { NO_INCARNATION } from '../../../include/node.ts';
import { FrameType, type Lineage } from '../../../include/rpc.ts';
import type { Member } from '../member/member.ts';
import * as core from '../raft/raft.ts';
import type { Responder } from '../respond/responder.ts';
import { isBlank } from '../standing/evidence.ts';

/** Serves a Standing request. Only root learns the path of the data directory. */
export function handleStanding(member: Member, responder: Responder, id: number): void {
  const { raft, store, options } = member;
  const { standing } = member.cluster;
  const { path } = options.directory;
  const { configuration } = raft;
  const { incarnation, isRejoining } = standing.own;
  const lastIndex = core.lastIndex(raft);
  const isRoot = !store.auth.status().isEnabled || store.auth.checkRoot(responder.principal) === 0;
  const body = {
    ...member.header(store.revision()),
    bornId: standing.bornId,
    history: configuration.incarnations?.cluster ?? NO_INCARNATION,
    incarnation,
    isRejoining,
    isBlank: isBlank(raft, store),
    lastIndex,
    lastTerm: core.entryTerm(raft, lastIndex) ?? 0,
    commitIndex: core.commitIndex(raft),
    appliedIndex: store.applied().index,
    conflict: standing.conflict,
    ancestors: standing.ancestors,
    dataDir: isRoot ? path : '',
    configuration: { ...configuration, roster: configuration.roster ?? options.roster },
  };
  responder.respond(id, { type: FrameType.Standing, body });
}

/** Returns the lineage that the handshake reports to a client. */
export function lineageOf({ raft, cluster }: Member): Lineage {
  const { standing } = cluster;
  const { incarnations } = raft.configuration;
  // A forced number counts before it is committed. The next leader may replace a first number.
  const latest = standing.history === NO_INCARNATION ? undefined : incarnations?.cluster;
  return {
    history: latest ?? standing.history,
    isUpgraded: (incarnations ?? standing.own).isUpgraded,
    ancestors: standing.ancestors.map(({ history }) => history),
  };
}
