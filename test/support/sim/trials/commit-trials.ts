/**
 * Trials of the commit at a follower (src/node/raft/follower-commit.ts). In each, one client writes
 * through a follower and another then reads elsewhere. Only their history judges the result.
 */

import { type CoreMessage, MessageType, Role } from '../../../../include/node.ts';
import { emptyMessage } from '../../../../src/model/raft-message.ts';
import {
  announceAwaited,
  announceSync,
  commitAnnounced,
} from '../../../../src/node/raft/follower-commit.ts';
import { commitTo, lastIndexOf } from '../../../../src/node/raft/log.ts';
import { changeConfiguration, type Raft } from '../../../../src/node/raft/raft.ts';
import type { SimNode } from '../../../../src/sim/cluster/sim-node.ts';
import { clearDiskFaults, later } from '../../../../src/sim/faults/fault-kinds.ts';
import type { FaultTargets } from '../../../../src/sim/faults/fault-targets.ts';
import { SimClient } from '../../../../src/sim/workloads/sim-client.ts';
import { EventKind } from '../../../../src/sim/world/host.ts';
import { must } from '../../../../src/sim/world/violation.ts';
import { cutBetween, memberOf, once, type Trial } from './trial.ts';

/** Long enough for a write to be answered, and too short for an election. */
const ANSWER_MS = 100;

/**
 * No other client writes, so only the trial's read can reveal a lost write. A leader with read
 * leases would announce nothing.
 */
const QUIET = { load: { workers: 0 }, plan: { reads: 'quorum' } } as const;

/** The trials of the commit at a follower. */
export const COMMIT_TRIALS: readonly Trial[] = [
  {
    ...QUIET,
    rule: 'a read at the leader sees a write that only a follower has committed',
    inject: (targets, leader, [follower, other]) =>
      stage(targets, follower!, leader, async ({ write, read }) => {
        const restore = filter([leader], (message) =>
          message.type === MessageType.AppendReply ? undefined : message,
        );
        const isAnswered = await write();
        must(isAnswered, 'a follower answers before the leader commits', () => `${other!.id}`);
        later(targets, ANSWER_MS, restore);
        await read();
      }),
    mutation: 'a read ignores what the leader has announced',
    mutationHooks: {
      settled: ({ member: { raft } }) => {
        if (raft.role === Role.Leader) raft.announcedIndex = 0;
      },
    },
  },
  {
    ...QUIET,
    rule: "a write at a follower waits for the leader's sync",
    inject: (targets, leader, [follower, other]) =>
      loseUnsynced(targets, {
        unsynced: leader,
        synced: follower!,
        follower: follower!,
        other: other!,
      }),
    mutation: 'a leader announces entries before it has synced them',
    mutationHooks: {
      settled: ({ member }) => {
        const { raft } = member;
        if (raft.role !== Role.Leader) return;
        withAllSynced(raft, announceAwaited);
        if (raft.outbox.messages.length > 0) member.schedulePump();
      },
    },
  },
  {
    ...QUIET,
    rule: "a write at a follower waits for that follower's sync",
    inject: (targets, leader, [follower, other]) =>
      loseUnsynced(targets, {
        unsynced: follower!,
        synced: leader,
        follower: follower!,
        other: other!,
      }),
    mutation: 'a follower commits announced entries before it has synced them',
    mutationHooks: {
      settled: ({ member: { raft } }) => {
        if (raft.role === Role.Follower) withAllSynced(raft, commitAnnounced);
      },
    },
  },
  {
    ...QUIET,
    // Figure 3.7 of the thesis, with three members.
    rule: 'a follower commits no entry of an earlier term by itself',
    inject: (targets, leader, [follower, other]) =>
      stage(targets, follower!, other!, async ({ write, read, pause }) => {
        const { term } = memberOf(leader).raft;
        const restore = filter([leader, follower!, other!], (message) => {
          if (message.type !== MessageType.Append) return message;
          if (message.to !== follower!.id || message.term !== term + 2) return undefined;
          return { ...message, entries: message.entries.filter((entry) => entry.term === term) };
        });
        await write();
        await elect(targets, other!);
        await elect(targets, leader);
        await pause(ANSWER_MS);
        await elect(targets, other!);
        restore();
        await read();
      }),
    mutation: 'a follower commits announced entries of an earlier term',
    mutationHooks: {
      settled: ({ member }) => {
        const { raft } = member;
        const { log, writes, termStartIndex } = raft;
        if (raft.role === Role.Leader) {
          raft.termStartIndex = 0;
          for (const peer of raft.others) announceSync(raft, peer, peer.match);
          raft.termStartIndex = termStartIndex;
        } else {
          commitTo(log, Math.min(raft.announcedIndex, raft.matchedIndex, writes.persistedIndex));
        }
      },
    },
  },
  {
    ...QUIET,
    rule: 'a follower commits nothing by itself while the voters change',
    nodeCount: 5,
    inject: (targets, leader, [follower, ...majority]) =>
      stage(targets, follower!, majority[0]!, async ({ write, read }) => {
        for (const node of majority) {
          cutBetween(targets, leader, node);
          cutBetween(targets, follower!, node);
        }
        const [third, ...learners] = majority.map(({ id }) => id);
        const voters = [leader.id, follower!.id, third!].sort((a, b) => a - b);
        const { raft } = memberOf(leader);
        changeConfiguration(raft, { ...raft.configuration, voters, learners });
        await write();
        await read();
      }),
    mutation: 'a follower commits by the majority of the new voters only',
    mutationHooks: {
      started: ({ member }) => {
        const { proposer } = member.writes;
        const proposeFor = proposer.proposeFor.bind(proposer);
        proposer.proposeFor = (...write) => withChangeDone(member.raft, () => proposeFor(...write));
      },
      settled: ({ member: { raft } }) => {
        if (raft.role === Role.Leader) withChangeDone(raft, () => announceAwaited(raft));
      },
    },
  },
];

type Steps = {
  /** Sends the write. Resolves after ANSWER_MS, with whether it has been answered. */
  readonly write: () => Promise<boolean>;
  readonly read: () => Promise<unknown>;
  readonly pause: (delayMs: number) => Promise<void>;
};

/** Runs `play` with a client that writes at `follower`, and one that reads at `readAt`. */
function stage(
  targets: FaultTargets,
  follower: SimNode,
  readAt: SimNode,
  play: (steps: Steps) => Promise<void>,
): void {
  const { world, cluster } = targets;
  const clientAt = (node: SimNode, name: string): SimClient =>
    new SimClient({
      ...targets.clients()[0]!.options,
      host: world.createHost(name),
      endpoints: [cluster.endpoints[cluster.nodes.indexOf(node)]!],
      isForwarded: true,
    });
  const [writer, reader] = [clientAt(follower, 'writer'), clientAt(readAt, 'reader')];
  const put = (value: string) => writer.request({ kind: 'put', key: 'key', value });
  const pause = (delayMs: number): Promise<void> => reader.pause(delayMs);
  const steps: Steps = {
    write: () =>
      Promise.race([
        put('new').then(({ answer }) => answer !== undefined),
        pause(ANSWER_MS).then(() => false),
      ]),
    read: () =>
      reader.request({ kind: 'read', keys: ['key'], isSerializable: false }, { timeoutMs: 10_000 }),
    pause,
  };
  const run = async (): Promise<void> => {
    await put('old');
    await pause(ANSWER_MS);
    // The checks of logs and stores would notice a wrong commit before a client does.
    follower.hasLostEntries = true;
    await play(steps);
  };
  run()
    .catch((cause) => world.fail(cause))
    .finally(() => {
      writer.kill();
      reader.kill();
    });
}

/** Lets only one of the pair sync a write. The other then loses it, and joins the third member. */
function loseUnsynced(
  targets: FaultTargets,
  { unsynced, synced, follower, other }: Record<string, SimNode>,
): void {
  stage(targets, follower!, other!, async ({ write, read }) => {
    filter([other!], (message) =>
      message.type === MessageType.Append && message.term === term ? undefined : message,
    );
    const { term } = memberOf(other!).raft;
    unsynced!.options.diskCondition.isHung = true;
    await write();
    unsynced!.crash('power');
    clearDiskFaults(unsynced!);
    cutBetween(targets, synced!, unsynced!);
    cutBetween(targets, synced!, other!);
    unsynced!.start();
    await read();
  });
}

/** Changes or drops the messages that members receive, until the returned function is called. */
function filter(
  nodes: readonly SimNode[],
  change: (message: CoreMessage) => CoreMessage | undefined,
): () => void {
  let isOn = true;
  for (const member of nodes.map(memberOf)) {
    const receive = member.receive.bind(member);
    member.receive = (message) => {
      const changed = isOn ? change(message) : message;
      if (changed !== undefined) receive(changed);
    };
  }
  return () => {
    isOn = false;
  };
}

/** Has a follower campaign as if its leader had handed over, whatever its log. */
function elect(targets: FaultTargets, node: SimNode): Promise<void> {
  const member = memberOf(node);
  const { raft } = member;
  const campaign = (): void =>
    member.receive(emptyMessage(MessageType.TimeoutNow, raft.leader, raft.id, raft.term));
  later(targets, 2 * ANSWER_MS, () =>
    targets.world.after(node.process, 0, EventKind.Work, campaign),
  );
  return new Promise((resolve) => once(targets, () => raft.role === Role.Leader, resolve));
}

/** Calls `run` as if the member had synced its whole log. */
function withAllSynced(raft: Raft, run: (raft: Raft) => void): void {
  const { persistedIndex } = raft.writes;
  raft.writes.persistedIndex = lastIndexOf(raft.log);
  run(raft);
  raft.writes.persistedIndex = persistedIndex;
}

/** Calls `run` as if the latest configuration were committed, and had no outgoing voters. */
function withChangeDone<T>(raft: Raft, run: () => T): T {
  const { configurations, outgoing } = raft;
  const latest = configurations.pop()!;
  configurations.push({ ...latest, index: 0 });
  raft.outgoing = [];
  const result = run();
  raft.outgoing = outgoing;
  configurations[configurations.length - 1] = latest;
  return result;
}
