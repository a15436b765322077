/** Reports a member's live Raft state to observers. The report is built only on request. */

import { TICK_MS } from '../../../include/node.ts';
import { OBSERVED_ENTRIES_MAX, type Observation } from '../../../include/rpc.ts';
import type { MemberLoop } from '../member/options.ts';
import type { Ticker } from '../member/ticker.ts';
import * as core from '../raft/raft.ts';
import { summarizeEntry } from '../state-machine/entry-summary.ts';

/** Returns the member's current Raft state and peer traffic. */
export function observe({ raft, store, options }: MemberLoop, ticker: Ticker): Observation {
  const { transport, clock } = options;
  const { role, leader, vote, commitIndex, configuration } = core.raftStatus(raft);
  const { voters, outgoing, learners } = configuration;
  const { leftTicks, ticks } = core.campaignTimer(raft);
  const sleptMs = clock.nowMs() - ticker.countedMs;
  const peers = transport.peers();
  return {
    role,
    leader,
    vote,
    commitIndex,
    voters,
    outgoing,
    learners,
    electionLeftMs: Math.max(0, Math.round(leftTicks * TICK_MS - sleptMs)),
    electionTimeoutMs: ticks * TICK_MS,
    appliedIndex: store.applied().index,
    readRounds: raft.reads.sequence,
    entries: core
      .newestEntries(raft, OBSERVED_ENTRIES_MAX)
      .map((entry) => ({ index: entry.index, term: entry.term, text: summarizeEntry(entry) })),
    unreached: peers.filter(({ isOnline }) => !isOnline).map(({ id }) => id),
    snapshots: peers
      .filter(({ snapshotSizeBytes }) => snapshotSizeBytes > 0)
      .map(({ id: to, snapshotSentBytes: sentBytes, snapshotSizeBytes: sizeBytes }) => {
        return { to, sentBytes, sizeBytes };
      }),
    traffic: transport.traffic.observe(),
  };
}
