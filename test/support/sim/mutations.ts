/**
 * Mutations: deliberate bugs of the kind that a replicated store might have. The simulator must
 * catch every one, or its passing runs prove nothing.
 */

import {
  type Lease,
  type Store,
  type StoreLocation,
  Table,
  type WatchHub,
} from '../../../include/kvstore.ts';
import { type CoreMessage, MessageType, NO_NODE, Role, TERM_MAX } from '../../../include/node.ts';
import type { Disk } from '../../../src/node/disk/disk.ts';
import type { Member } from '../../../src/node/member/member.ts';
import { entryAt, lastIndexOf, lastTermOf, sizeOf } from '../../../src/node/raft/log.ts';
import { quorumValue } from '../../../src/node/raft/quorum.ts';
import type { Raft } from '../../../src/node/raft/raft.ts';
import { confirmReadRound } from '../../../src/node/raft/read-index.ts';
import type { MutationHooks } from '../../../src/sim/cluster/sim-node.ts';
import type { Scenario } from '../../../src/sim/plan.ts';
import { scenarioWithFaults } from './directory-mutations.ts';
import { MEMBERSHIP_SCENARIO } from './membership-mutations.ts';

/** The smallest possible key. */
const SMALLEST = Buffer.of(0);

/** The mutations, keyed by a description of the bug. */
export const MUTATIONS: ReadonlyMap<string, MutationHooks> = new Map<string, MutationHooks>([
  [
    'a leader commits without a quorum',
    {
      settled: ({ member: { raft } }) => {
        if (raft.role === Role.Leader) commitTo(raft, raft.writes.handedIndex);
      },
    },
  ],
  [
    'a leader commits entries of earlier terms by counting replicas',
    {
      settled: ({ member: { raft } }) => {
        if (raft.role !== Role.Leader) return;
        commitTo(
          raft,
          quorumValue(raft.voters, raft.outgoing, ({ match }) => match),
        );
      },
    },
  ],
  [
    'a leader takes every rejection for an empty log, and sends a snapshot',
    {
      started: ({ member }) => {
        onReceive(member, (message) =>
          message.reject && message.context === 0 ? { ...message, rejectHint: 0 } : message,
        );
      },
    },
  ],
  [
    'a member votes twice in a term',
    {
      settled: ({ member: { raft } }) => {
        if (raft.role === Role.Follower) raft.vote = NO_NODE;
      },
    },
  ],
  [
    'a member forgets its term and vote on restart',
    { started: ({ member: { raft } }) => forgetTerm(raft) },
  ],
  [
    'a member votes for a candidate with an outdated log',
    {
      started: ({ member }) => {
        onReceive(member, (message) => {
          const isVote = message.type === MessageType.Vote || message.type === MessageType.PreVote;
          return isVote ? { ...message, logTerm: TERM_MAX } : message;
        });
      },
      // The floor would keep most such candidates from campaigning.
      settled: ({ member: { raft } }) => {
        raft.floor = { index: 0, term: 0 };
      },
    },
  ],
  [
    'a restarted member takes its whole log for committed',
    {
      started: ({ member: { raft } }) => {
        raft.log.commitIndex = lastIndexOf(raft.log);
      },
    },
  ],
  [
    'a heartbeat commits entries that the follower has not acknowledged',
    {
      started: ({ member }) => {
        const { log } = member.raft;
        onHeartbeatSent(member, () => ({ commit: log.commitIndex, logTerm: 0 }));
        // A commit index beyond the log would pass for a rollback, and commit nothing.
        onReceive(member, (message) =>
          message.type === MessageType.Heartbeat
            ? { ...message, commit: Math.min(message.commit, lastIndexOf(log)) }
            : message,
        );
      },
    },
  ],
  [
    'a leader never asks for a heartbeat reply',
    { started: ({ member }) => onHeartbeatSent(member, () => ({ needsNoReply: true })) },
  ],
  [
    "a leader takes a lost follower's log to end at its match index",
    {
      started: ({ member }) => {
        const peerLost = member.peerLost.bind(member);
        member.peerLost = (id) => {
          peerLost(id);
          const progress = member.raft.progress.get(id);
          if (progress) Object.assign(progress, { next: progress.match + 1, mayBeAhead: false });
        };
      },
    },
  ],
  [
    'a repaired member skips the entries after its snapshot',
    {
      started: ({ member }) => {
        const { log } = member.raft;
        const arrived = member.snapshotArrived.bind(member);
        member.snapshotArrived = (from, meta) => {
          const { handedOutIndex } = log;
          arrived(from, meta);
          log.handedOutIndex = Math.max(log.handedOutIndex, handedOutIndex);
        };
      },
    },
  ],
  [
    'a non-member is treated as a member',
    {
      started: ({ member }) =>
        onReceive(member, (message) => attributeToMember(member.raft, message)),
    },
  ],
  [
    'a member adopts any term that a non-member sends',
    {
      started: ({ member }) =>
        onReceive(member, (message) => {
          const { raft } = member;
          if (raft.progress.has(message.from) || message.term <= raft.term) return message;
          return { ...attributeToMember(raft, message), type: MessageType.VoteReply, reject: true };
        }),
      settled: ({ member: { raft } }) => {
        raft.windowTerm = TERM_MAX;
      },
    },
  ],
  [
    'a write is applied after its permission was revoked',
    { store: (store) => ({ ...store, auth: { ...store.auth, runCheck: () => 0 } }) },
  ],
  [
    'a write is acknowledged before it is synced',
    {
      disk: (disk) => ({ ...disk, write: (...write) => acknowledgeEarly(disk, ...write) }),
    },
  ],
  [
    'a disk occasionally loses a write',
    {
      disk: (disk, random) => ({
        ...disk,
        write: (file, chunks, offset, done) => {
          if (random.below(100) > 0) disk.write(file, chunks, offset, done);
          else disk.write(file, [Buffer.alloc(0)], offset, done);
        },
      }),
    },
  ],
  [
    'a leader serves reads without confirming its leadership',
    {
      settled: ({ member: { raft } }) => {
        for (const progress of raft.progress.values()) progress.readEcho = raft.reads.sequence;
        if (raft.role === Role.Leader) confirmReadRound(raft);
      },
    },
  ],
  [
    'a read does not wait until its index is applied',
    {
      started: ({ member: { reads } }) => {
        const takeReady = reads.takeReady.bind(reads);
        reads.takeReady = () => takeReady({ index: Number.POSITIVE_INFINITY, term: 0 });
      },
    },
  ],
  ['writes are occasionally applied out of order', { store: applyOutOfOrder }],
  ['the sessions are forgotten on a restart', { home: forgetSessions }],
  ['the order of cached responses is lost on a restart', { home: forgetOrder }],
  [
    'a snapshot leaves the sessions out',
    {
      home: (home) => ({ ...home, createIncoming: () => withoutTable(home, Table.Sessions) }),
    },
  ],
  [
    'a snapshot leaves the keys of leases out',
    {
      home: (home) => ({ ...home, createIncoming: () => withoutTable(home, Table.LeaseKeys) }),
    },
  ],
  [
    'a retried write takes effect twice',
    { store: (store) => ({ ...store, once: (_mark, apply) => apply() }) },
  ],
  ['a watch skips a revision when it resumes', { store: skipOnWatch }],
  ['a watch receives a progress notification ahead of its events', { store: advanceProgress }],
  ['a watch occasionally receives a batch twice', { store: repeatBatches }],
  [
    'a lease expires after half its TTL',
    {
      store: (store) => ({
        ...store,
        lease: (id) => halvedIfAny(store.lease(id)),
        visitLeases: (visit, from) => store.visitLeases((lease) => visit(halved(lease)), from),
      }),
    },
  ],
  [
    'leases never expire',
    { store: (store) => ({ ...store, lease: () => undefined, visitLeases: () => {} }) },
  ],
  [
    'a compaction removes more revisions than requested',
    {
      store: (store) => ({
        ...store,
        compact: (request) => store.compact({ ...request, revision: store.revision() }),
      }),
    },
  ],
  [
    'a delete removes the wrong range on some members',
    {
      store: (store, random) => {
        const isWrong = random.below(3) === 0;
        return {
          ...store,
          deleteRange: (request) =>
            store.deleteRange(isWrong ? { ...request, rangeEnd: SMALLEST } : request),
        };
      },
    },
  ],
]);

function commitTo(raft: Raft, index: number): void {
  const { log } = raft;
  for (let i = log.commitIndex + 1; i <= index; i += 1) {
    raft.uncommittedBytes -= sizeOf(entryAt(log, i));
  }
  log.commitIndex = Math.max(log.commitIndex, index);
}

/** Resets the term to that of the last log entry and clears the vote. */
function forgetTerm(raft: Raft): void {
  const { writes, log } = raft;
  raft.term = lastTermOf(log);
  raft.vote = NO_NODE;
  writes.handedHardState = { ...writes.handedHardState, term: raft.term, vote: NO_NODE };
  writes.persistedTerm = raft.term;
  writes.persistedVote = NO_NODE;
}

/** Attributes a non-member's message to a member: the leader if known, otherwise any peer. */
function attributeToMember(raft: Raft, message: CoreMessage): CoreMessage {
  if (raft.progress.has(message.from)) return message;
  const leader = raft.leader === raft.id ? NO_NODE : raft.leader;
  const from = leader === NO_NODE ? raft.others[0]?.id : leader;
  return from === undefined ? message : { ...message, from };
}

function onReceive(member: Member, change: (message: CoreMessage) => CoreMessage): void {
  const receive = member.receive.bind(member);
  member.receive = (message) => receive(change(message));
}

function onHeartbeatSent({ options }: Member, fields: () => Partial<CoreMessage>): void {
  const { send } = options.transport;
  options.transport.send = (message) =>
    send(message.type === MessageType.Heartbeat ? { ...message, ...fields() } : message);
}

/** Reports a write as complete before it is. */
function acknowledgeEarly(
  disk: Disk,
  ...[file, chunks, offset, done]: Parameters<Disk['write']>
): void {
  const copies = chunks.map((chunk) => Buffer.from(chunk));
  disk.write(file, copies, offset, () => {});
  queueMicrotask(() => done(null));
}

/** Delays every 20th put until after the next one. */
function applyOutOfOrder(store: Store): Store {
  let count = 0;
  let kept: (() => void) | undefined;
  return {
    ...store,
    put: (request) => {
      count += 1;
      if (count % 20 === 0) {
        kept = () => void store.put(request);
        return { revision: store.revision() + 1, prevKv: undefined };
      }
      const result = store.put(request);
      kept?.();
      kept = undefined;
      return result;
    },
  };
}

function forgetSessions(home: StoreLocation): StoreLocation {
  return {
    ...home,
    open: async () => {
      const map = await home.open();
      const keys: Buffer[] = [];
      const everything = { from: Buffer.alloc(0), to: undefined, reverse: false };
      map.scan(Table.Sessions, everything, (key) => keys.push(key) > 0);
      for (const key of keys) map.delete(Table.Sessions, key);
      return map;
    },
  };
}

/** On open, gives every cached response that records a log index the same index. */
function forgetOrder(home: StoreLocation): StoreLocation {
  return {
    ...home,
    open: async () => {
      const map = await home.open();
      const everything = { from: Buffer.alloc(0), to: undefined, reverse: false };
      const blocks: (readonly [key: Buffer, block: Buffer])[] = [];
      map.scan(
        Table.Sessions,
        everything,
        (key, block) => key.length <= 8 || blocks.push([key, block]) > 0,
      );
      for (const [key, block] of blocks) map.put(Table.Sessions, key, withoutOrder(block));
      return map;
    },
  };
}

/** A block's responses each start with: number u64, length u32, index u64 if its top bit is set. */
function withoutOrder(block: Buffer): Buffer {
  const bytes = Buffer.from(block);
  for (let offset = 0; offset < bytes.length;) {
    const isIndexed = bytes[offset + 8]! >= 0x80;
    if (isIndexed) bytes.fill(0, offset + 12, offset + 20);
    if (isIndexed) bytes[offset + 19] = 1;
    offset += (isIndexed ? 20 : 12) + (bytes.readUInt32BE(offset + 8) & 0x7fff_ffff);
  }
  return bytes;
}

/** Returns a destination for an incoming snapshot that silently drops one table. */
export async function withoutTable(home: StoreLocation, left: Table) {
  const fill = await home.createIncoming();
  return {
    ...fill,
    put: (table: Table, key: Buffer, value: Buffer) =>
      table === left || fill.put(table, key, value),
  };
}

function withWatches(store: Store, open: WatchHub['open']): Store {
  return { ...store, watches: { ...store.watches, open } };
}

function skipOnWatch(store: Store): Store {
  return withWatches(store, (sink) => {
    const stream = store.watches.open(sink);
    return {
      ...stream,
      create: (watchId, request) => {
        const { startRevision } = request;
        const skipped = startRevision > 1 ? startRevision + 1 : startRevision;
        return stream.create(watchId, { ...request, startRevision: skipped });
      },
    };
  });
}

function advanceProgress(store: Store): Store {
  return withWatches(store, (sink) =>
    store.watches.open({
      ...sink,
      progress: (watchId, revision) => sink.progress(watchId, revision + 1),
    }),
  );
}

function repeatBatches(store: Store, random: { below: (bound: number) => number }): Store {
  return withWatches(store, (sink) =>
    store.watches.open({
      ...sink,
      events: (watchId, batch) => {
        sink.events(watchId, batch);
        if (random.below(50) === 0) sink.events(watchId, batch);
      },
    }),
  );
}

function halved(lease: Lease): Lease {
  return { ...lease, remainingSeconds: lease.ttlSeconds / 2 };
}

function halvedIfAny(lease: Lease | undefined): Lease | undefined {
  return lease === undefined ? undefined : halved(lease);
}

/** Crashes during slow elections, so that a voter restarts between two requests for its vote. */
const CONTESTED_ELECTIONS: Scenario = {
  plan: {
    nodeCount: 3,
    spareCount: 0,
    changePauseMs: undefined,
    clientCount: 1,
    faultPauseMs: 200,
    heartbeatMs: 50,
    electionMs: 400,
    diskMs: 0.05,
    networkProfile: {
      latencyMs: 40,
      jitterMs: 80,
      isFrameWise: false,
      lostPermille: 0,
      duplicatedPermille: 0,
      sendBufferBytes: 64_000,
    },
  },
  load: { workers: 1, watchers: 1, leaseHolders: 0, paddingBytes: 0 },
  faults: ['ambush', 'power failure of all'],
};

/** Members that fall behind a short log while the membership changes. */
const LAGGING_FOUNDERS: Scenario = {
  plan: { ...MEMBERSHIP_SCENARIO.plan, logEntriesKept: 10, changePauseMs: 3_000 },
  load: { workers: 2, pauseMs: 50 },
  faults: ['kill', 'node isolated'],
};

/** The scenarios of those mutations that random runs rarely expose. */
export const MUTATION_SCENARIOS: ReadonlyMap<string, Scenario> = new Map([
  ['a member forgets its term and vote on restart', CONTESTED_ELECTIONS],
  [
    'a member votes for a candidate with an outdated log',
    scenarioWithFaults('kill', 'node isolated'),
  ],
  [
    'a restarted member takes its whole log for committed',
    scenarioWithFaults('kill', 'node isolated'),
  ],
  [
    'a heartbeat commits entries that the follower has not acknowledged',
    scenarioWithFaults('node isolated'),
  ],
  ['a leader never asks for a heartbeat reply', scenarioWithFaults('kill')],
  ['a repaired member skips the entries after its snapshot', scenarioWithFaults('store gone odd')],
  ['a snapshot resets the membership to that of nodes.conf', LAGGING_FOUNDERS],
]);
