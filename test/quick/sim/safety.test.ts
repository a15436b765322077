/** Tests which leader states the simulator's safety checker accepts and which it rejects. */

import t from 'tap';
import { type Entry, EntryType, Role } from '../../../include/node.ts';
import { createRaft, type Raft } from '../../../src/node/raft/raft.ts';
import { SafetyChecker } from '../../../src/sim/checks/safety.ts';
import { Counters } from '../../../src/sim/world/counters.ts';

const CONFIGURATION = { voters: [0, 1, 2], outgoing: [], learners: [] };

/** Creates a leader of `term` whose log has entries of `terms`, committed up to `commit`. */
function leaderWith(id: number, term: number, terms: readonly number[], commit: number): Raft {
  const entries = terms.map(
    (of, slot): Entry => ({
      index: slot + 1,
      term: of,
      type: EntryType.Command,
      data: Buffer.from('x'),
    }),
  );
  const raft = createRaft({
    id,
    snapshot: { index: 0, term: 0, configuration: CONFIGURATION },
    hardState: { term, vote: id, commit },
    entries,
    applied: 0,
    heartbeatTicks: 1,
    electionTicks: 10,
    lostLeaderStaggerTicks: 0,
    appendBytesMax: 1_000,
    inflightMessagesMax: 10,
    inflightBytesMax: 1_000,
    uncommittedBytesMax: 1_000,
    randomBelow: () => 0,
  });
  raft.role = Role.Leader;
  return raft;
}

t.test('a leader must have every entry committed in earlier terms', async (t) => {
  const safety = new SafetyChecker(CONFIGURATION, new Counters(), false);
  safety.check(safety.track(leaderWith(0, 10, [1, 10], 2)));

  await t.test('a leader of an earlier term may lack entries committed later', async (t) => {
    t.doesNotThrow(() => safety.check(safety.track(leaderWith(1, 9, [1], 0))));
  });

  await t.test('a later leader that lacks a committed entry is a violation', async (t) => {
    const look = (): void => safety.check(safety.track(leaderWith(2, 11, [1], 0)));
    t.throws(look, { message: /^a leader has all that is committed/ });
  });

  await t.test('a second leader in the same term is a violation', async (t) => {
    const look = (): void => safety.check(safety.track(leaderWith(2, 10, [1, 10], 2)));
    t.throws(look, { message: /^one leader a term/ });
  });
});
