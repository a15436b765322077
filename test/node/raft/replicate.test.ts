/** A leader replicates entries that have left its memory, and still knows their terms. */

import t from 'tap';
import { EntryType, MessageType, Role } from '../../../include/node.ts';
import { emptyMessage } from '../../../src/base/raft-message.ts';
import * as core from '../../../src/node/raft/raft.ts';
import { sendFromDisk } from '../../../src/node/raft/replicate.ts';
import { Position, positionOf } from '../../../src/node/standing/positions.ts';
import { DEFAULT_SETTINGS } from '../../../src/sim/interaction/cluster.ts';

/** Entries 1 to 10 have term 1, and 11 to 100 term 2. */
const ENTRIES = Array.from({ length: 100 }, (_, slot) => ({
  index: slot + 1,
  term: slot < 10 ? 1 : 2,
  type: EntryType.Empty,
  data: Buffer.alloc(0),
}));

/** The sole voter in term 3, with learner 2. Entries up to 90 are only on its disk. */
function leader() {
  const { randomOf, ...settings } = DEFAULT_SETTINGS;
  const raft = core.createRaft({
    ...settings,
    id: 1,
    snapshot: { index: 0, term: 0, configuration: { voters: [1], outgoing: [], learners: [2] } },
    hardState: { term: 2, vote: 1, commit: 100 },
    entries: ENTRIES,
    applied: 100,
    randomBelow: randomOf(1),
  });
  while (raft.role !== Role.Leader || core.hasReady(raft)) {
    if (raft.role !== Role.Leader) core.tick(raft);
    const { writeNumber } = core.ready(raft);
    if (writeNumber > 0) core.persisted(raft, writeNumber);
  }
  core.compact(raft, 90);
  raft.diskStartIndex = 0;
  return raft;
}

function reply(raft, fields) {
  core.step(raft, { ...emptyMessage(MessageType.AppendReply, 2, 1, raft.term), ...fields });
  return core.ready(raft);
}

const show = ({ messages }) =>
  messages.map(({ logIndex, logTerm, entries }) => `${logIndex}/${logTerm} +${entries.length}`);

t.test("one rejection skips a former leader's uncommitted entries", async (t) => {
  const raft = leader();
  const rejection = { reject: true, rejectedIndex: 100, rejectHint: 80, logTerm: 1 };
  t.strictSame(show(reply(raft, rejection)), ['10/1 +0']);
  t.equal(raft.diskReadsWanted.length, 0, 'a probe reads nothing');

  reply(raft, { matchIndex: 10 });
  const [progress] = raft.diskReadsWanted.splice(0);
  sendFromDisk(raft, progress, ENTRIES.slice(20, 90));
  t.strictSame(show(core.ready(raft)), [], 'a read from another index is dropped');
  t.strictSame(raft.diskReadsWanted.splice(0), [progress], 'and made again');
  sendFromDisk(raft, progress, ENTRIES.slice(10, 90));
  t.strictSame(show(core.ready(raft)), ['10/1 +47', '57/2 +33', '90/2 +11'], '1,000 bytes each');
});

t.test('a member that is empty, or lacks more than the disk has, gets a snapshot', async (t) => {
  for (const rejectHint of [0, 4]) {
    const raft = leader();
    raft.diskStartIndex = rejectHint === 0 ? 0 : 5;
    const output = reply(raft, { reject: true, rejectedIndex: 100, rejectHint, logTerm: 1 });
    t.strictSame(output.snapshotsWanted, [{ to: 2 }]);
  }
});

t.test("a sole voter's rollback shows in an entry that has left memory", async (t) => {
  const positionAt = (commitTerm) =>
    positionOf(leader(), { generation: 0, commitIndex: 50, commitTerm });
  t.equal(positionAt(2), Position.Level);
  t.equal(positionAt(1), Position.RolledBack);
});
