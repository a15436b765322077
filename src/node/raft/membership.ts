/**
 * Membership changes (thesis 4), one at a time.
 *
 * A change of voters goes through a joint configuration, which needs a majority of both the old and
 * the new voters (4.3). Once that is committed, the leader appends the new configuration. Other
 * changes (learners, member metadata) cannot split a majority and take a single entry.
 *
 *   propose --> joint active --committed--> new active --committed--> a removed leader resigns
 *
 * A leader that is being removed keeps leading until the change is committed, without counting
 * itself (4.2.2). It then sends TimeoutNow to a voter that is fully caught up. This is a fallback:
 * the node transfers its leadership before it proposes its own removal, if it can.
 *
 * A Configuration (include/configuration.ts) lists the old voters in `outgoing` while it is joint.
 * It also carries the roster, which is the members' metadata, and the incarnations, which identify
 * the data directories that may vote (include/incarnation.ts).
 */

import type {
  Configuration,
  Incarnations,
  LogIndex,
  NodeId,
  Roster,
} from '../../../include/node.ts';
import { ChangeResult, EntryType, MessageType, NO_NODE, Role } from '../../../include/node.ts';
import { assert } from '../../base/assert.ts';
import { encodeConfiguration, forOlderRelease, isMember } from '../../model/configuration.ts';
import { advanceCommit } from './commit.ts';
import { configurationAsOf, latestConfiguration } from './configurations.ts';
import { lastIndexOf } from './log.ts';
import { createMessage, send } from './message.ts';
import type { Progress } from './progress.ts';
import { appendAsLeader } from './propose.ts';
import { confirmReadRound } from './read-index.ts';
import { flushAppends } from './replicate.ts';
import { becomeFollower } from './role.ts';
import type { Raft } from './state.ts';
import { activateConfiguration, isMembershipSettled, isVoter } from './state.ts';
import { abortTransfer } from './transfer.ts';

/**
 * Starts a change to `target`. An accepted change is complete when an entry of this term, at or
 * after the new one, is committed and the active configuration is no longer joint.
 *
 * @param target must not be joint, must have a voter, and its lists must be disjoint. Its
 *   incarnations are ignored: members keep their current ones.
 */
export function changeConfiguration(raft: Raft, target: Configuration): ChangeResult {
  assert(target.voters.length > 0, 'the target configuration has a voter', target.voters.length);
  assert(
    target.outgoing.length === 0,
    'the target configuration is not joint',
    target.outgoing.length,
  );
  const learners = new Set(target.learners);
  assert(!target.voters.some((id) => learners.has(id)), 'no member is both a voter and a learner');
  const result = checkConfigurationChange(raft);
  if (result !== ChangeResult.Accepted) return result;
  const { configuration } = raft;
  const hasSameVoters = isSameList(target.voters, configuration.voters);
  const next = hasSameVoters ? target : jointOf(configuration, target);
  appendConfiguration(raft, next, configuration.incarnations);
  return result;
}

/**
 * Changes which data directories are admitted, in one entry. The caller must follow the steps in
 * include/incarnation.ts.
 *
 * @param incarnations undefined to stop using incarnations
 */
export function changeIncarnations(
  raft: Raft,
  roster: Roster,
  incarnations: Incarnations | undefined,
): ChangeResult {
  const result = checkConfigurationChange(raft);
  if (result !== ChangeResult.Accepted) return result;
  appendConfiguration(raft, { ...raft.configuration, roster }, incarnations);
  return result;
}

/** Returns the result that a configuration change would have if it were requested now. */
export function checkConfigurationChange(raft: Raft): ChangeResult {
  if (raft.role !== Role.Leader) return ChangeResult.NotLeader;
  if (raft.transferTarget !== NO_NODE) return ChangeResult.Transferring;
  // Majorities are only known to overlap between one configuration and the next.
  return isMembershipSettled(raft) ? ChangeResult.Accepted : ChangeResult.Pending;
}

/** Returns the configuration as of the entry at `index`, which must be at least startIndex. */
export function configurationAt(raft: Raft, index: LogIndex): Configuration {
  return configurationAsOf(raft.configurations, index);
}

/** Returns whether the leader must now leave a committed joint configuration, or resign. */
export function isChangeDue(raft: Raft): boolean {
  if (raft.role !== Role.Leader) return false;
  // Neither joint nor removed, so no step remains.
  if (raft.configuration.outgoing.length === 0 && isVoter(raft)) return false;
  return latestConfiguration(raft.configurations).index <= raft.log.commitIndex;
}

/** Takes the next step of a membership change. isChangeDue must be true. */
export function continueChange(raft: Raft): void {
  assert(
    isChangeDue(raft),
    'a membership change advances only after its last step is committed',
    raft.role,
  );
  const { configuration } = raft;
  if (configuration.outgoing.length === 0) resign(raft);
  else appendConfiguration(raft, finalOf(configuration), configuration.incarnations);
}

function appendConfiguration(
  raft: Raft,
  next: Configuration,
  incarnations: Incarnations | undefined,
): void {
  const configuration = withMemberIncarnations(next, incarnations);
  appendAsLeader(raft, EntryType.Configuration, encodeConfiguration(configuration));
  activateConfiguration(raft);
  // No change starts during a leadership transfer, but a transfer can start while the configuration
  // is joint. Leaving that configuration may then remove the member that was to take over.
  const target = raft.progress.get(raft.transferTarget);
  const isTargetGone = target === undefined || target.isLearner;
  if (raft.transferTarget !== NO_NODE && isTargetGone) {
    abortTransfer(raft, 'the target is no longer a voter');
  }
  // The new configuration may need a smaller majority, which may already have been reached.
  advanceCommit(raft);
  confirmReadRound(raft);
}

/** Attaches the incarnations of the target's members, and drops those of removed members. */
function withMemberIncarnations(
  target: Configuration,
  incarnations: Incarnations | undefined,
): Configuration {
  // URLs enter the log only together with incarnations.
  if (incarnations === undefined) return forOlderRelease(target);
  const members = incarnations.members.filter(({ id }) => isMember(target, id));
  return { ...target, incarnations: { ...incarnations, members } };
}

/** Returns the joint configuration for a change: both voter lists and the members of both. */
function jointOf(from: Configuration, to: Configuration): Configuration {
  const roster = joinRosters(from.roster, to.roster);
  const { voters, learners } = to;
  const joint = { voters, outgoing: from.voters, learners };
  return roster === undefined ? joint : { ...joint, roster };
}

/** Returns the configuration that follows a joint configuration. */
function finalOf({ voters, learners, roster }: Configuration): Configuration {
  const final = { voters, outgoing: [], learners };
  if (roster === undefined) return final;
  const ids = new Set([...voters, ...learners]);
  const members = roster.members.filter(({ id }) => ids.has(id));
  return { ...final, roster: { nextId: roster.nextId, members } };
}

/** Returns the union of two rosters. For a member in both, the record in `to` wins. */
function joinRosters(from: Roster | undefined, to: Roster | undefined): Roster | undefined {
  if (from === undefined || to === undefined) return to;
  const ids = new Set(to.members.map(({ id }) => id));
  const leaving = from.members.filter(({ id }) => !ids.has(id));
  const members = [...to.members, ...leaving].sort((a, b) => a.id - b.id);
  return { nextId: to.nextId, members };
}

/** Steps down as a removed leader, after sending the commit index and choosing a successor. */
function resign(raft: Raft): void {
  // An Append carries the commit index even without entries. Only a leader can send it, so do it
  // now.
  for (const peer of raft.others) peer.isAppendOwed = true;
  flushAppends(raft);
  const successor = bestSuccessor(raft);
  if (successor !== undefined) send(raft, createMessage(raft, MessageType.TimeoutNow, successor));
  becomeFollower(raft, raft.term, NO_NODE, 'it is no longer a voter');
}

/** Returns an active voter that has this leader's whole log, if any. Others could not win. */
function bestSuccessor(raft: Raft): NodeId | undefined {
  const isCaughtUp = (voter: Progress): boolean => voter.match === lastIndexOf(raft.log);
  return raft.voters.find((voter) => voter.isActive && isCaughtUp(voter))?.id;
}

function isSameList(a: readonly NodeId[], b: readonly NodeId[]): boolean {
  return a.length === b.length && a.every((id, slot) => id === b[slot]);
}
