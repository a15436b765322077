/**
 * The Raft core: a pure, deterministic state machine for one member of a cluster. This file is its
 * public API; the types are in include/raft.ts.
 *
 *   step, tick, propose, readIndex, persisted, hints  ->  [ core ]  ->  ready
 *
 * The core uses no clock, disk, socket or promise. Its caller drives it as follows:
 *
 *   a message arrives         step(raft, message), stepSnapshot(raft, from, term, meta)
 *   every TICK_MS             tick(raft); may be batched, up to the count that ticksToDue returns
 *   a request arrives         propose(raft, type, data), readIndex(raft, id),
 *                             transferLeader(raft, id), changeConfiguration(raft, target)
 *   before any input          setTime(raft, nowMs), for read leases and overlapping read rounds
 *   a peer introduces itself  setDirectoryClaim(raft, id, claim): the data directory it runs from
 *                             raiseFloor(raft, index, term): the last entry that it has committed
 *   its data conflicts        withdraw(raft): this member leaves Raft for the rest of its run
 *   a majority is connected   electSoon(raft), only for the first election after a start
 *   a connection breaks       peerLost(raft, id), reportMessagesDropped(raft, id)
 *   a snapshot was sent       snapshotSent(raft, to, ok, index)
 *   the WAL was read          entriesRead(raft, to, entries), in answer to Ready.entriesWanted
 *   then, once per event-loop iteration:
 *     while (hasReady(raft)) process ready(raft); see Ready for the steps and their order
 *   the WAL was synced        persisted(raft, writeNumber)
 *   the store was replaced    resetApplied(raft, meta)
 *   periodically              compactTo(raft, limits, durable), setDiskStart(raft, index)
 *
 * One Ready batches many inputs: the proposals, reads and acknowledgements of one event-loop
 * iteration are sent in as few messages as possible.
 *
 * Terms in this folder: a *member* is the thesis's server, and a *peer* any other member. The
 * *store* is its state machine, and the *WAL* its log on disk. An *Append* is AppendEntries. The
 * *caller* drives the core; in a server, that is the member loop (member/member.ts).
 *
 * Further reading: step.ts (incoming messages), role.ts (role transitions), election.ts,
 * step-leader.ts and step-follower.ts with replicate.ts, commit.ts and follower-commit.ts
 * (replication), membership.ts (membership changes), read-index.ts, read-lease.ts, transfer.ts,
 * hints.ts, ready.ts. The state is in state.ts, log.ts, configurations.ts, progress.ts and
 * writes.ts.
 *
 * docs/internals/raft.md lists the departures from the thesis. Most defend against disks that lose
 * data: incarnations.ts, directory-claim.ts, data-loss.ts, floor.ts and log-comparison.ts.
 *
 * Sources: Ongaro, "Consensus: Bridging Theory and Practice", 2014 ("thesis"); Ongaro and
 * Ousterhout, "In Search of an Understandable Consensus Algorithm", 2014 ("Raft paper").
 */

export { awaitPeers, setCampaignDisabled } from './abstain.ts';
export { type CompactionLimits, compact, compactTo, setDiskStart } from './compact.ts';
export { withdraw } from './data-loss.ts';
export { setDirectoryClaim } from './directory-claim.ts';
export { raiseFloor } from './floor.ts';
export { electSoon, peerLost, reportMessagesDropped, snapshotSent } from './hints.ts';
export { incarnationRecord, isAdmitted } from './incarnations.ts';
export { checkRaft } from './invariants.ts';
export { markContradicted } from './log-comparison.ts';
export {
  changeConfiguration,
  changeIncarnations,
  checkConfigurationChange,
  configurationAt,
} from './membership.ts';
export { propose } from './propose.ts';
export { readIndex } from './read-index.ts';
export { setTime } from './read-lease.ts';
export { hasReady, persisted, ready, resetApplied } from './ready.ts';
export { entriesRead } from './replicate.ts';
export type { Raft } from './state.ts';
export { createRaft, isSelfAdmitted } from './state.ts';
export {
  campaignTimer,
  commitIndex,
  entryOf,
  entryTerm,
  hasCommittedInTerm,
  isLeader,
  lastIndex,
  leaderOf,
  newestEntries,
  raftStatus,
  startIndex,
  startTerm,
  termOf,
} from './status.ts';
export { step, stepSnapshot } from './step.ts';
export { tick, ticksToDue } from './tick.ts';
export { transferLeader } from './transfer.ts';
