/** Formats the output of the Raft core for the interaction scripts, one item per line. */

import type {
  CoreMessage,
  CoreReady,
  Entry,
  HardState,
  NodeId,
  RaftEvent,
  Role,
} from '../../../include/node.ts';
import {
  CoreMessageType,
  EntryType,
  MessageType,
  NO_NODE,
  ProgressState,
} from '../../../include/node.ts';
import type { Raft } from '../../node/raft/raft.ts';
import { lastIndex, raftStatus } from '../../node/raft/raft.ts';
import { describeConfiguration, effectOf, type Member } from './cluster.ts';

const ROLE_NAMES = ['follower', 'pre-candidate', 'candidate', 'leader'] as const;

const TYPE_NAMES = new Map(Object.entries(CoreMessageType).map(([name, type]) => [type, name]));

/** Returns the name of a role. */
export function roleName(role: Role): string {
  return ROLE_NAMES[role];
}

/** Returns the name of a message type. */
export function typeName(type: CoreMessageType): string {
  return TYPE_NAMES.get(type) ?? '?';
}

/** Formats a node ID, or a dash for none. */
export function nodeName(id: NodeId): string {
  return id === NO_NODE ? '-' : String(id);
}

/** Formats an entry as `index/term`, followed by its `"data"` or `{configuration}` if any. */
export function formatEntry(entry: Entry): string {
  const effect = effectOf(entry);
  if (entry.type === EntryType.Configuration) return `${entry.index}/${entry.term} {${effect}}`;
  const shown = effect.length > 12 ? `${effect.slice(0, 4)}..${effect.length}` : effect;
  return `${entry.index}/${entry.term}${effect === '' ? '' : ` "${shown}"`}`;
}

/** Formats a message with the fields that its type uses. */
export function formatMessage(message: CoreMessage): string {
  const { type, from, to, term, logIndex, logTerm, commit, context, reject, entries } = message;
  const { leaderClockMs, promiseMs } = message;
  const head = `${from}->${to} ${typeName(type)} term=${term}`;
  const refused = reject ? ' REFUSED' : '';
  const differs = context === 0 ? '' : ' DIFFERS';
  switch (type) {
    case MessageType.PreVote:
    case MessageType.Vote:
      return `${head} last=${logIndex}/${logTerm}${context === 0 ? '' : ' transfer'}`;
    case MessageType.Append: {
      const list = entries.length === 0 ? '' : ` [${entries.map(formatEntry).join(', ')}]`;
      return `${head} prev=${logIndex}/${logTerm} commit=${commit}${list}`;
    }
    case MessageType.AppendReply: {
      const hint = `hint=${message.rejectHint}/${logTerm}`;
      return reject
        ? `${head} index=${message.rejectedIndex}${refused} ${hint}${differs}`
        : `${head} index=${message.matchIndex}`;
    }
    case MessageType.Heartbeat: {
      const quiet = message.needsNoReply ? ' quiet' : '';
      const lease = promiseMs === 0 ? '' : ` clock=${leaderClockMs} asks=${promiseMs}ms`;
      return `${head} commit=${commit}${context === 0 ? '' : ` read=${context}`}${lease}${quiet}`;
    }
    case MessageType.HeartbeatReply:
    case MessageType.ReadIndex: {
      const promised = promiseMs === 0 ? '' : ` clock=${leaderClockMs} promises=${promiseMs}ms`;
      return `${head}${context === 0 ? '' : ` read=${context}`}${promised}`;
    }
    case MessageType.ReadIndexReply:
      return `${head} read=${context}${refused}${reject ? '' : ` index=${message.readIndex}`}`;
    case CoreMessageType.Synced:
      return `${head} index=${logIndex}`;
    case MessageType.Snapshot:
      return `${head} snapshot=${logIndex}/${logTerm}`;
    default:
      return `${head}${refused}`;
  }
}

/** Formats a hard state. */
export function formatHardState(hardState: HardState): string {
  const { term, vote, commit } = hardState;
  return `term=${term} vote=${nodeName(vote)} commit=${commit}`;
}

/** Formats an event as a line that starts with the member's ID. */
export function formatEvent(id: NodeId, event: RaftEvent): string {
  switch (event.kind) {
    case 'role':
      return `${id} is ${roleName(event.role)} term=${event.term}: ${event.reason}`;
    case 'leader':
      return `${id} follows ${nodeName(event.leader)} term=${event.term}`;
    case 'vote': {
      const what = event.pre ? 'pre-vote' : 'vote';
      const verb = event.granted ? 'grants' : 'refuses';
      return `${id} ${verb} ${event.candidate} its ${what} term=${event.term}`;
    }
    case 'log-differs': {
      const { from, index, term, hash, otherHash } = event;
      return `${id} differs from ${from} at ${index}/${term}: ${hash} ${otherHash}`;
    }
    case 'term-refused':
      return `${id} refuses term=${event.term} of ${event.from}`;
    case 'transfer-aborted':
      return `${id} gives up the transfer to ${event.target}: ${event.reason}`;
    case 'configuration':
      return `${id} takes configuration ${event.index}: ${describeConfiguration(event.of)}`;
    case 'rolled-back':
      return `${id} lacks entry ${event.index}, which it acknowledged to ${event.from}`;
    case 'committed-conflict':
      return `${id} refuses ${event.from}: conflict with committed entries at ${event.index}`;
  }
}

/** Formats the externally visible parts of a Ready: events, applied entries, reads, snapshots. */
export function formatOutcome(id: NodeId, output: CoreReady): string[] {
  const lines = output.events.map((event) => formatEvent(id, event));
  if (output.snapshot !== undefined) {
    const { index, term } = output.snapshot;
    lines.push(`${id} restores snapshot ${index}/${term}`);
  }
  if (output.committed.length > 0) {
    lines.push(`${id} applies ${output.committed.map(formatEntry).join(', ')}`);
  }
  for (const read of output.reads) lines.push(`${id} may answer read ${read.id} at ${read.index}`);
  for (const read of output.readsRefused) lines.push(`${id} must ask read ${read} again`);
  for (const { to } of output.snapshotsWanted) lines.push(`${id} wants a snapshot sent to ${to}`);
  return lines;
}

/** Formats a whole Ready, including its writes and messages. */
export function formatReady(id: NodeId, output: CoreReady): string[] {
  const lines = formatOutcome(id, output);
  const { hardState, entries, writeNumber } = output;
  if (hardState !== undefined || entries.length > 0) {
    const sync = output.mustSync ? `write ${writeNumber}` : 'write without sync';
    const state = hardState === undefined ? '' : ` ${formatHardState(hardState)}`;
    const list = entries.length === 0 ? '' : ` [${entries.map(formatEntry).join(', ')}]`;
    lines.push(`${id} ${sync}:${state}${list}`);
  }
  for (const message of output.messages) lines.push(`now ${formatMessage(message)}`);
  for (const message of output.messagesAfterSync) {
    lines.push(`after sync ${formatMessage(message)}`);
  }
  return lines;
}

/** Formats a member's status as one line. */
export function formatStatus(member: Member): string {
  if (!member.isUp) return `${member.id} is down`;
  const status = raftStatus(member.raft);
  const { id, role, term, leader, lastIndex: last, lastTerm, commitIndex, persistedIndex } = status;
  const name = status.isLearner ? 'learner' : roleName(role);
  const leading = `leader=${nodeName(leader)}`;
  const log = `last=${last}/${lastTerm} synced=${persistedIndex} commit=${commitIndex}`;
  return `${id} ${name} term=${term} ${leading} ${log} applied=${member.applied.length}`;
}

/** Formats a leader's replication progress, one line per peer. */
export function formatProgress(raft: Raft): string[] {
  const names = Object.fromEntries(Object.entries(ProgressState).map(([name, at]) => [at, name]));
  return raftStatus(raft).progress.map((peer) => {
    const learner = peer.isLearner ? ' learner' : '';
    const active = peer.isActive ? '' : ' silent';
    const flight = peer.inflightCount === 0 ? '' : ` inflight=${peer.inflightCount}`;
    const indexes = `match=${peer.match} next=${peer.next}`;
    return `${raft.id} sees ${peer.id} ${names[peer.state]} ${indexes}${flight}${learner}${active}`;
  });
}

/** Formats a log. A bar follows the last committed entry. */
export function formatLog(raft: Raft): string {
  const { log } = raft;
  const shown: string[] = [];
  if (log.startIndex > 0) shown.push(`(${log.startIndex}/${log.startTerm})`);
  let isBarDue = log.commitIndex > log.startIndex;
  for (const entry of log.entries.slice(log.head)) {
    shown.push(`${entry.index}/${entry.term}`);
    if (isBarDue && entry.index === log.commitIndex) {
      shown.push('|');
      isBarDue = false;
    }
  }
  return `${raft.id} log to ${lastIndex(raft)}: ${shown.join(' ')}`;
}
