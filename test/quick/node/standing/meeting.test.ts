/** The facts that a member gathers about a meeting. */

import t from 'tap';
import { ConflictKind, Relation } from '../../../../include/node.ts';
import { ForeignNodes } from '../../../../src/node/standing/foreign-nodes.ts';
import { meetForeignNode } from '../../../../src/node/standing/meeting.ts';
import { PLAIN_INTRODUCTION } from '../../../support/rpc/introduction.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

const VOTER = 1;

const introduce = (cluster, evidence, recorded = 0) => ({
  ...PLAIN_INTRODUCTION,
  cluster,
  recorded,
  evidence: { ...PLAIN_INTRODUCTION.evidence, ...evidence },
});

/** Creates a learner, and a function that has it meet a node of another history. */
function createLearner() {
  const conflicts = [];
  const host = {
    raft: { configuration: { voters: [VOTER], outgoing: [] }, log: { startIndex: 0 } },
    standing: { ancestors: [] },
    foreignNodes: new ForeignNodes(new ManualClock(), { warn: () => {}, error: () => {} }),
    isStarting: () => false,
    firstElection: { isBeginning: false },
    stop: ({ kind }) => conflicts.push(kind),
  };
  const meet = (own, theirs, contact) => meetForeignNode(host, own, theirs, contact);
  return { conflicts, meet };
}

const dialled = { peer: VOTER, isDialled: true, address: '10.0.0.1:7001' };

t.test("a learner stops when a working cluster has its only voter's address", async (t) => {
  const { conflicts, meet } = createLearner();
  meet(introduce(1), introduce(2, { hasMajority: true }), dialled);
  t.strictSame(conflicts, [ConflictKind.Rival]);
});

t.test('the rule for sole voters still holds once that address is taken', async (t) => {
  const { conflicts, meet } = createLearner();
  meet(introduce(1), introduce(2), dialled);
  t.strictSame(conflicts, [], 'the other cluster has no majority');
  const caller = { peer: 3, isDialled: false, address: '10.0.0.3' };
  meet(introduce(1, { relation: Relation.Unknown }), introduce(2, {}, 77), caller);
  t.strictSame(conflicts, [ConflictKind.Rival]);
});
