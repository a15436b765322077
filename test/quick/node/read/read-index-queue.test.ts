import t from 'tap';
import { MEMBER_TIMEOUT_MS } from '../../../../include/node.ts';
import { FrameType } from '../../../../include/rpc.ts';
import {
  type Read,
  ReadIndexQueue,
  type ReadRequest,
  type ReadStage,
  type Round,
} from '../../../../src/node/read/read-index-queue.ts';
import { SILENT_RESPONDER } from '../../../support/node/responders.ts';

const responder = SILENT_RESPONDER;
const request: ReadRequest = { type: FrameType.LeaseKeepAlive, body: { id: 7n } };

function read(id: number, receivedMs = 90): Read {
  return { responder, id, request, term: 1, receivedMs };
}

function at(index: number, term = 1) {
  return { index, term };
}

function ids(round: Round | undefined): number[] | undefined {
  return round?.reads.map((one) => one.id);
}

t.test('reads that arrive during a round share the next one', async (t) => {
  const reads = new ReadIndexQueue({ nowMs: () => 0 });
  t.equal(reads.beginRound(1), 0);
  reads.add(read(1));
  t.equal(reads.beginRound(1), 1);
  reads.add(read(2));
  reads.add(read(3));
  t.equal(reads.beginRound(1), 2);
  t.equal(reads.beginRound(1), 0);
  reads.grant({ id: 1, index: 7 });
  reads.grant({ id: 2, index: 7 });
  t.strictSame(ids(reads.takeReady(at(7))), [1]);
  t.strictSame(ids(reads.takeReady(at(7))), [2, 3]);
  t.equal(reads.count, 0);
});

t.test('a granted read waits until the store has reached its index', async (t) => {
  const reads = new ReadIndexQueue({ nowMs: () => 0 });
  reads.add(read(1));
  reads.grant({ id: reads.beginRound(1), index: 7 });
  t.equal(reads.takeReady(at(6)), undefined);
  t.strictSame(ids(reads.takeReady(at(7))), [1]);
});

t.test("a later term's entry serves a read whose index the log has not reached", async (t) => {
  const reads = new ReadIndexQueue({ nowMs: () => 0 });
  reads.add(read(1));
  reads.grant({ id: reads.beginRound(1), index: 7 });
  t.strictSame(ids(reads.takeReady(at(5, 2))), [1]);
});

t.test(
  'confirmed reads share a round, which holds up no round with an earlier index',
  async (t) => {
    const reads = new ReadIndexQueue({ nowMs: () => 0 });
    reads.add(read(1));
    const round = reads.beginRound(1);
    reads.addConfirmed(read(2), 8);
    reads.addConfirmed(read(3), 9);
    reads.grantConfirmed();
    reads.grant({ id: round, index: 7 });
    t.strictSame(ids(reads.takeReady(at(8))), [1]);
    t.equal(reads.takeReady(at(8)), undefined);
    t.strictSame(ids(reads.takeReady(at(9))), [2, 3]);
    t.equal(reads.count, 0);
  },
);

t.test('a rejected round is retried with the reads that arrived since', async (t) => {
  const reads = new ReadIndexQueue({ nowMs: () => 0 });
  reads.add(read(1));
  const round = reads.beginRound(1);
  reads.add(read(2));
  reads.requeue(round);
  const again = reads.beginRound(1);
  t.not(again, round);
  reads.grant({ id: again, index: 1 });
  t.strictSame(ids(reads.takeReady(at(1))), [1, 2]);
});

t.test('a grant for an abandoned round releases no read', async (t) => {
  const reads = new ReadIndexQueue({ nowMs: () => 0 });
  reads.add(read(1));
  const round = reads.beginRound(1);
  reads.requeue(round);
  reads.grant({ id: round, index: 1 });
  t.equal(reads.takeReady(at(9)), undefined);
  t.equal(reads.count, 1);
});

t.test('reads time out in every stage, and an empty round is abandoned', async (t) => {
  let nowMs = 11;
  const reads = new ReadIndexQueue({ nowMs: () => nowMs });
  const expired = new Map<number, ReadStage>();
  reads.add(read(1, 10));
  const round = reads.beginRound(1);
  nowMs = 12;
  reads.grant({ id: round, index: 5 });
  reads.add(read(2, 10));
  reads.beginRound(1);
  reads.add(read(3, 10));
  reads.expire(10 + MEMBER_TIMEOUT_MS, (one, stage) => expired.set(one.id, stage));
  t.match(expired.get(1), { requestedMs: 11, grantedMs: 12 });
  t.strictSame(expired.get(2), { requestedMs: 12 });
  t.strictSame(expired.get(3), {});
  reads.add(read(4));
  t.ok(reads.beginRound(1) > 0, 'a new round may begin');
});
