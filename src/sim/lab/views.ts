/** Converts Raft state and messages to the views that the gateway sends for a live cluster. */

import { type CoreMessage, type Entry, NO_NODE, TICK_MS } from '../../../include/node.ts';
import { OBSERVED_ENTRIES_MAX } from '../../../include/observation.ts';
import type { RaftMemberView, RaftMessageView } from '../../../include/raft-view.ts';
import {
  isRejectionReply,
  MESSAGE_CATEGORIES,
  ROLE_NAMES,
  UNREACHABLE_VIEW,
} from '../../gateway/ui/raft-views.ts';
import { campaignTimer, newestEntries, type Raft, raftStatus } from '../../node/raft/raft.ts';

/**
 * Returns the view of a member's Raft state.
 *
 * @param textOf returns a short description of an entry
 */
export function viewMember(
  raft: Raft,
  appliedIndex: number,
  textOf: (entry: Entry) => string,
): RaftMemberView {
  const { id, role, isLearner, term, vote, commitIndex, configuration } = raftStatus(raft);
  const { voters, outgoing } = configuration;
  const { leftTicks, ticks } = campaignTimer(raft);
  const timer = { electionLeftMs: leftTicks * TICK_MS, electionTimeoutMs: ticks * TICK_MS };
  const entries = newestEntries(raft, OBSERVED_ENTRIES_MAX);
  return {
    ...UNREACHABLE_VIEW,
    id,
    term,
    commitIndex,
    appliedIndex,
    voters,
    outgoing,
    role: isLearner ? 'learner' : ROLE_NAMES[role],
    ...(vote === NO_NODE ? {} : { vote }),
    ...(ticks === 0 ? {} : timer),
    log: entries.map((entry) => ({ index: entry.index, term: entry.term, text: textOf(entry) })),
  };
}

/** Returns the view of a message: its sender, receiver and kind. */
export function viewMessage({ type, from, to, reject }: CoreMessage): RaftMessageView {
  const [kind, isReply] = MESSAGE_CATEGORIES[type];
  return { from, to, kind, isReply, isRefusal: isRejectionReply(type, reject), count: 1 };
}
