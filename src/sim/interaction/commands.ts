/**
 * The commands of the interaction scripts. Each takes the cluster and its arguments, and returns
 * the lines that the script must show.
 *
 *   nodes 1,2,3 learners=4 election=10      a new cluster; every setting is optional; promise=50:
 *                                           lease reads, with promises of 50 ms
 *   disk 2 log=1,1,2 term=3 vote=1 commit=2 starts member 2 from a disk: the terms of its entries
 *   tick 1 count=10                         ticks members, and their clocks, one after the other
 *   elect 1                                 member 1 times out and wins; shows nothing
 *   timeout 3                               ticks member 3 until it campaigns
 *   ready 1 / sync 1                        prints one Ready / syncs pending writes
 *   deliver / drop / wire [1->2] [type=X]   the messages in flight, all or some
 *   settle [quiet]                          Readys, syncs and deliveries until all are idle
 *   hold 1 / release 1                      pauses or resumes the syncs of disk 1 in settle
 *   cut 1,2 / cut 1-2 / heal                isolates members / partitions two / heals all
 *   crash 1 / start 1                       unsynced writes are lost / restarts from the disk
 *   propose 1 a b / read 1 7 8 / transfer 1 2 / compact 1 5
 *   await 1 2                               tells leader 1 that a client of 2 awaits its last entry
 *   trim 1 entries=2 catch-up=5000          compacts the log of member 1 to these limits
 *   lost 2 1 / unreachable 1 2              tells member 2 that its connection to 1 broke
 *   send-snapshot 1 2                       member 1 sends 2 a snapshot, requested or not
 *   soon 2                                  tells member 2 that it can reach a majority
 *   change 1 1,2,3 learners=4               proposes a new configuration on member 1
 *   join 4                                  member 4 starts with nothing, not even a configuration
 *   snapshot-lost 1 2                       tells member 1 that its snapshot to 2 failed
 *   step 1 Append from=2 term=3 ...         injects a message
 *   status / progress 1 / logs              prints the state of the members
 */

import { crc32 } from 'node:zlib';
import type { NodeId, PackedMessage } from '../../../include/node.ts';
import {
  ChangeResult,
  CoreMessageType,
  EntryType,
  NO_NODE,
  ProposeResult,
  TICK_MS,
  TransferResult,
} from '../../../include/node.ts';
import { unpackMessage } from '../../model/raft-message.ts';
import { awaitLastEntry } from '../../node/raft/follower-commit.ts';
import {
  changeConfiguration,
  compact,
  compactTo,
  electSoon,
  isLeader,
  peerLost,
  propose,
  readIndex,
  reportMessagesDropped,
  setTime,
  snapshotSent,
  tick,
  transferLeader,
} from '../../node/raft/raft.ts';
import { type CommandArgs, configurationOf, entryFrom, entryOf, idsOf, nameOf } from './args.ts';
import type { Cluster, Envelope, Member } from './cluster.ts';
import {
  addMember,
  crash,
  createCluster,
  DEFAULT_SETTINGS,
  deliver,
  emptyDisk,
  memberOf,
  NO_MEMBERS,
  restart,
  sendSnapshot,
  syncMember,
  takeReady,
} from './cluster.ts';
import {
  formatLog,
  formatMessage,
  formatOutcome,
  formatProgress,
  formatReady,
  formatStatus,
  typeName,
} from './format.ts';

/** The state of a running script. */
export type Session = {
  cluster: Cluster;
  /** Members whose disk does not sync in settle. */
  readonly held: Set<NodeId>;
  /** Partitioned links, as `from->to`. */
  readonly cut: Set<string>;
  /** Called in settle each time before messages are delivered. */
  onRound: () => void;
};

type Command = (session: Session, args: CommandArgs) => string[];

/** Maximum delivery rounds in `settle`. No script needs this many. */
const SETTLE_ROUNDS_MAX = 500;

/** Creates a session. A script begins with `nodes`. */
export function createSession(): Session {
  const configuration = { voters: [1], outgoing: [], learners: [] };
  const cluster = createCluster(configuration, DEFAULT_SETTINGS);
  return { cluster, held: new Set(), cut: new Set(), onRound: () => {} };
}

/** All commands by name. */
export const COMMANDS: ReadonlyMap<string, Command> = new Map(
  Object.entries<Command>({
    nodes,
    disk,
    tick: tickMembers,
    elect: (session, args) => {
      timeout(session, args);
      settle(session, { positional: ['quiet'], named: new Map() });
      if (!isLeader(firstMember(session, args).raft)) throw new Error('the election was not won');
      return [];
    },
    timeout,
    ready: (session, args) => {
      const member = firstMember(session, args);
      const output = takeReady(session.cluster, member);
      return output === undefined ? [] : formatReady(member.id, output);
    },
    sync: (session, args) => {
      const member = firstMember(session, args);
      syncMember(session.cluster, member, member.unsynced.length);
      return [];
    },
    deliver: deliverSome,
    drop: (session, args) => {
      const dropped = take(session, args);
      return dropped.map(({ message }) => formatMessage(message));
    },
    wire: (session, args) => {
      const shown = session.cluster.wire.filter((envelope) => isSelected(envelope, args));
      return shown.map(({ message }) => formatMessage(message));
    },
    settle,
    hold: (session, args) => {
      session.held.add(firstMember(session, args).id);
      return [];
    },
    release: (session, args) => {
      session.held.delete(firstMember(session, args).id);
      return [];
    },
    cut,
    heal: (session) => {
      session.cut.clear();
      return [];
    },
    crash: (session, args) => {
      crash(firstMember(session, args), 0);
      return [];
    },
    start: (session, args) => {
      const member = firstMember(session, args);
      restart(session.cluster, member, member.applied.length);
      return [];
    },
    propose: proposeAll,
    await: (session, args) =>
      awaitLastEntry(firstMember(session, args).raft, secondNumber(args)) ? [] : ['Declined'],
    read: (session, args) => {
      const member = firstMember(session, args);
      for (const id of args.positional.slice(1)) readIndex(member.raft, Number(id));
      return [];
    },
    transfer: (session, args) => {
      const result = transferLeader(firstMember(session, args).raft, secondNumber(args));
      return result === TransferResult.Accepted ? [] : [nameOf(TransferResult, result)];
    },
    compact: (session, args) => {
      compact(firstMember(session, args).raft, secondNumber(args));
      return [];
    },
    trim: ({ cluster }, { positional, named }) => {
      const { raft, applied } = memberOf(cluster, Number(positional[0]));
      const entriesMax = Number(named.get('entries') ?? 0);
      const catchUpBytesMax = Number(named.get('catch-up') ?? 0);
      const limits = { entriesMax, bytesMax: Number.POSITIVE_INFINITY, catchUpBytesMax };
      compactTo(raft, limits, applied.length);
      return [];
    },
    lost: (session, args) => {
      peerLost(firstMember(session, args).raft, secondNumber(args));
      return [];
    },
    soon: (session, args) => {
      electSoon(firstMember(session, args).raft);
      return [];
    },
    change: (session, args) => {
      const [id = '', voters = ''] = args.positional;
      const target = configurationOf({ positional: [voters], named: args.named });
      const result = changeConfiguration(memberOf(session.cluster, Number(id)).raft, target);
      return result === ChangeResult.Accepted ? [] : [nameOf(ChangeResult, result)];
    },
    join: (session, args) => {
      addMember(session.cluster, Number(args.positional[0]), emptyDisk(NO_MEMBERS));
      return [];
    },
    unreachable: (session, args) => {
      reportMessagesDropped(firstMember(session, args).raft, secondNumber(args));
      return [];
    },
    'send-snapshot': (session, args) => {
      sendSnapshot(session.cluster, firstMember(session, args), secondNumber(args));
      return [];
    },
    'snapshot-lost': (session, args) => {
      snapshotSent(firstMember(session, args).raft, secondNumber(args), false, 0);
      return [];
    },
    step: stepMessage,
    status: (session) => [...session.cluster.members.values()].map(formatStatus),
    progress: (session, args) => formatProgress(firstMember(session, args).raft),
    logs: (session) => {
      return [...session.cluster.members.values()].map(({ raft }) => formatLog(raft));
    },
  }),
);

function nodes(session: Session, args: CommandArgs): string[] {
  const { named } = args;
  const number = (name: string, fallback: number): number => Number(named.get(name) ?? fallback);
  const settings = {
    heartbeatTicks: number('heartbeat', DEFAULT_SETTINGS.heartbeatTicks),
    electionTicks: number('election', DEFAULT_SETTINGS.electionTicks),
    lostLeaderStaggerTicks: number('stagger', DEFAULT_SETTINGS.lostLeaderStaggerTicks),
    appendBytesMax: number('append-bytes', DEFAULT_SETTINGS.appendBytesMax),
    checksum: crc32,
    inflightMessagesMax: number('inflight', DEFAULT_SETTINGS.inflightMessagesMax),
    inflightBytesMax: number('inflight-bytes', DEFAULT_SETTINGS.inflightBytesMax),
    uncommittedBytesMax: number('uncommitted', DEFAULT_SETTINGS.uncommittedBytesMax),
    readLease: { promiseMs: number('promise', 0), nowMs: 0, boundMs: 0 },
    randomOf: DEFAULT_SETTINGS.randomOf,
  };
  session.cluster = createCluster(configurationOf(args), settings);
  return [];
}

function disk(session: Session, args: CommandArgs): string[] {
  const { cluster } = session;
  const terms = idsOf(args.named.get('log'));
  const entries = terms.map((term, i) => entryOf(i + 1, term, `x${i + 1}.${term}`));
  const term = Number(args.named.get('term') ?? terms[terms.length - 1] ?? 0);
  const vote = Number(args.named.get('vote') ?? NO_NODE);
  const commit = Number(args.named.get('commit') ?? 0);
  const { configuration } = cluster;
  const snapshot = { index: 0, term: 0, configuration };
  addMember(cluster, Number(args.positional[0]), {
    hardState: { term, vote, commit },
    snapshot,
    entries,
  });
  return [];
}

function tickMembers(session: Session, args: CommandArgs): string[] {
  const count = Number(args.named.get('count') ?? 1);
  for (let i = 0; i < count; i += 1) {
    for (const id of args.positional.flatMap(idsOf)) tickOne(memberOf(session.cluster, id));
  }
  return [];
}

/** Ticks one member and advances only that member's clock by one tick. */
function tickOne({ raft }: Member): void {
  setTime(raft, raft.lease.nowMs + TICK_MS);
  tick(raft);
}

function timeout(session: Session, args: CommandArgs): string[] {
  const member = firstMember(session, args);
  do tickOne(member);
  while (member.raft.electionElapsedTicks !== 0);
  return [];
}

function deliverSome(session: Session, args: CommandArgs): string[] {
  const lines: string[] = [];
  for (const envelope of take(session, args)) {
    if (isCut(session, envelope)) continue;
    lines.push(formatMessage(envelope.message));
    deliver(session.cluster, envelope);
  }
  return lines;
}

function settle(session: Session, args: CommandArgs): string[] {
  const { cluster, held } = session;
  const lines: string[] = [];
  for (let round = 0; round < SETTLE_ROUNDS_MAX; round += 1) {
    for (const member of cluster.members.values()) {
      let output = takeReady(cluster, member);
      while (output !== undefined) {
        lines.push(...formatOutcome(member.id, output));
        if (!held.has(member.id)) syncMember(cluster, member, member.unsynced.length);
        output = takeReady(cluster, member);
      }
      if (!held.has(member.id)) syncMember(cluster, member, member.unsynced.length);
    }
    if (cluster.wire.length === 0) return lines;
    session.onRound();
    const delivered = deliverSome(session, { positional: [], named: new Map() });
    if (!args.positional.includes('quiet')) lines.push(...delivered);
  }
  throw new Error('the cluster does not become idle');
}

function cut(session: Session, args: CommandArgs): string[] {
  for (const word of args.positional) {
    const pair = word.split('-');
    if (pair.length === 2) {
      session.cut.add(`${pair[0]}->${pair[1]}`).add(`${pair[1]}->${pair[0]}`);
      continue;
    }
    for (const id of idsOf(word)) {
      for (const other of session.cluster.members.keys()) {
        session.cut.add(`${id}->${other}`).add(`${other}->${id}`);
      }
    }
  }
  return [];
}

function proposeAll(session: Session, args: CommandArgs): string[] {
  const { raft } = firstMember(session, args);
  const rejections: string[] = [];
  for (const text of args.positional.slice(1)) {
    // `x*500` is x repeated 500 times.
    const [body = '', times = '1'] = text.split('*');
    const result = propose(raft, EntryType.Command, Buffer.from(body.repeat(Number(times))));
    if (result !== ProposeResult.Accepted) rejections.push(nameOf(ProposeResult, result));
  }
  return rejections;
}

function stepMessage(session: Session, args: CommandArgs): string[] {
  const member = firstMember(session, args);
  const { named } = args;
  const number = (name: string): number => Number(named.get(name) ?? 0);
  const name = args.positional[1] as keyof typeof CoreMessageType;
  const message: PackedMessage = {
    type: CoreMessageType[name],
    from: number('from'),
    to: member.id,
    term: number('term'),
    index: number('index'),
    logTerm: number('log-term'),
    commit: number('commit'),
    context: number('context'),
    reject: args.positional.includes('refused'),
    hint: number('hint'),
    entries: (named.get('entries') ?? '').split(',').filter(Boolean).map(entryFrom),
  };
  deliver(session.cluster, { message: unpackMessage(message) });
  return [];
}

/** Removes and returns the in-flight messages that the arguments select. */
function take(session: Session, args: CommandArgs): Envelope[] {
  const { cluster } = session;
  const taken = cluster.wire.filter((envelope) => isSelected(envelope, args));
  cluster.wire = cluster.wire.filter((envelope) => !isSelected(envelope, args));
  return taken;
}

function isSelected({ message }: Envelope, args: CommandArgs): boolean {
  const type = args.named.get('type');
  if (type !== undefined && type !== typeName(message.type)) return false;
  if (args.positional.length === 0) return true;
  return args.positional.includes(`${message.from}->${message.to}`);
}

function isCut(session: Session, { message }: Envelope): boolean {
  return session.cut.has(`${message.from}->${message.to}`);
}

function firstMember(session: Session, args: CommandArgs): Member {
  return memberOf(session.cluster, Number(args.positional[0]));
}

function secondNumber(args: CommandArgs): number {
  return Number(args.positional[1]);
}
