/**
 * Randomized fault tests of the Raft core, for seeds 1 to CHAOS_SEEDS (default 200). CHAOS_SEED=n
 * runs a single seed.
 */

import t from 'tap';
import { NO_NODE, Role } from '../../../../include/node.ts';
import { entryAt, sizeOf } from '../../../../src/node/raft/log.ts';
import { confirmReadRound } from '../../../../src/node/raft/read-index.ts';
import { activateConfiguration } from '../../../../src/node/raft/state.ts';
import type { Canary, Outcome } from '../../../support/node/raft/chaos.ts';
import { NoAgreement, runChaos } from '../../../support/node/raft/chaos.ts';
import { SafetyViolation } from '../../../support/node/raft/safety.ts';

const only = Number(process.env.CHAOS_SEED ?? 0);
const first = only > 0 ? only : 1;
const last = only > 0 ? only : Number(process.env.CHAOS_SEEDS ?? 200);

t.test('no seed violates safety, and every cluster converges once the faults stop', async (t) => {
  const outcomes: Outcome[] = [];
  for (let seed = first; seed <= last; seed += 1) {
    try {
      outcomes.push(runChaos(seed, {}));
    } catch (cause) {
      t.fail(`seed ${seed}: CHAOS_SEED=${seed} tap test/exhaustive/node/raft/chaos.test.ts`, {
        cause,
      });
    }
  }
  const total = (field: keyof Outcome): number => outcomes.reduce((sum, o) => sum + o[field], 0);
  const { length } = outcomes;
  t.comment(
    `${length} runs: ${total('committed')} entries, ${total('terms')} leaders, ` +
      `${total('snapshots')} snapshots, ${total('grants')} reads, ` +
      `${total('changes')} configurations`,
  );
  if (only > 0) return;
  // Runs in which nothing happens would pass too.
  t.ok(total('committed') > 20 * length, 'entries are committed');
  t.ok(total('terms') > 2 * length, 'leaders change');
  t.ok(total('snapshots') > length / 4, 'snapshots are restored');
  t.ok(total('changes') > length, 'membership changes');
  t.ok(total('grants') > 5 * length, 'reads are granted');
});

t.test('the same seed produces the same run', async (t) => {
  t.strictSame(runChaos(7, {}), runChaos(7, {}));
});

const canaries: readonly (readonly [string, Canary])[] = [
  [
    'a leader that commits without a quorum',
    {
      sabotage: ({ raft }) => {
        if (raft.role !== Role.Leader) return;
        const { log, writes } = raft;
        for (let index = log.commitIndex + 1; index <= writes.handedIndex; index += 1) {
          raft.uncommittedBytes -= sizeOf(entryAt(log, index));
        }
        log.commitIndex = Math.max(log.commitIndex, writes.handedIndex);
      },
    },
  ],
  [
    'a member that forgets its vote',
    {
      sabotage: ({ raft }, random) => {
        if (raft.role === Role.Follower && random.below(3) === 0) raft.vote = NO_NODE;
      },
    },
  ],
  [
    'a disk that confirms what it has not written',
    {
      sabotage: ({ raft }) => {
        raft.writes.persistedIndex = raft.writes.handedIndex;
      },
    },
  ],
  [
    'a leader that skips the joint configuration',
    {
      sabotage: ({ raft }) => {
        const newest = raft.configurations.at(-1)!;
        if (raft.role !== Role.Leader || newest.configuration.outgoing.length === 0) return;
        const configuration = { ...newest.configuration, outgoing: [] };
        raft.configurations[raft.configurations.length - 1] = { ...newest, configuration };
        activateConfiguration(raft);
      },
    },
  ],
  [
    'a leader that confirms its own reads',
    {
      sabotage: ({ raft }) => {
        for (const progress of raft.progress.values()) progress.readEcho = raft.reads.sequence;
        if (raft.role === Role.Leader) confirmReadRound(raft);
      },
    },
  ],
];

/** The rarest of these faults shows in about one run of seven hundred. */
const CANARY_SEEDS = 3_000;

for (const [name, canary] of canaries) {
  t.test(`${name} is caught`, async (t) => {
    for (let seed = 1; seed <= CANARY_SEEDS; seed += 1) {
      try {
        runChaos(seed, canary);
      } catch (error) {
        // A sabotaged cluster may stall before it violates a safety property.
        if (error instanceof NoAgreement) continue;
        t.ok(error instanceof SafetyViolation, `seed ${seed}: ${error}`);
        return;
      }
    }
    t.fail('no seed catches it');
  });
}
