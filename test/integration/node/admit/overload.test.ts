/** An overloaded member rejects excess requests at once. */

import t from 'tap';
import { PIPELINE_WORK_MAX, REQUEST_WORK } from '../../../../include/fairness.ts';
import { NO_LOG } from '../../../../include/log.ts';
import {
  APPLY_BACKLOG_MAX,
  APPLY_SLICE_ENTRIES,
  LONG_READS_MAX,
  READS_WAITING_MAX,
  WRITE_WAIT_MAX_MS,
  WRITES_WAITING_MAX,
} from '../../../../include/node.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { createSystemClock } from '../../../../src/base/clock.ts';
import { handleRead, handleWrite } from '../../../../src/node/admit/handlers.ts';
import { LongReads } from '../../../../src/node/read/long-reads.ts';
import { NO_FLOW_CONTROL, type Responder } from '../../../../src/node/respond/responder.ts';
import { encodeCommand } from '../../../../src/rpc/codecs/command.ts';
import { putOf, putOp, rangeOf, txnOf } from '../../../support/kvstore/store-requests.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { addRead } from '../../../support/node/responders.ts';
import { until } from '../../../support/wait.ts';

const put = { type: FrameType.Put, body: putOf('key', 'v') } as const;
const range = { type: FrameType.Range, body: rangeOf('key', '') } as const;

/** Creates a responder that counts responses and records errors. */
function createCounter() {
  const told = { answered: 0, refused: [] as ErrorCode[] };
  const responder: Responder = {
    ...NO_FLOW_CONTROL,
    respond: () => {
      told.answered += 1;
    },
    reject: (_id, code) => told.refused.push(code),
    redirect: () => {},
  };
  return { responder, told };
}

t.test('a write above the limit is rejected at once, and the others are not', async (t) => {
  // Time runs slowly, so that no write waits too long on a busy machine.
  const clock = createSystemClock();
  const slow = { ...clock, nowMs: () => clock.nowMs() / 100 };
  const lone = await LoneMember.start(t, { clock: slow, log: NO_LOG });
  const { responder, told } = createCounter();
  const data = encodeCommand(put);
  const { queue, proposals } = lone.member.writes;
  let count = 0;
  for (; count < WRITES_WAITING_MAX + proposals.count; count += 1) {
    handleWrite(lone.member, responder, count, data, put);
  }
  t.strictSame(told.refused, []);
  t.equal(queue.count, WRITES_WAITING_MAX);
  t.ok(proposals.count <= PIPELINE_WORK_MAX / REQUEST_WORK, 'the others are in the pipeline');
  handleWrite(lone.member, responder, count, data, put);
  t.strictSame(told.refused, [ErrorCode.TooManyRequests]);
  await until(() => told.answered + told.refused.length > count);
  t.equal(told.answered, count);
});

t.test('writes are rejected while the apply backlog is too long', async (t) => {
  const lone = await LoneMember.start(t);
  const { responder, told } = createCounter();
  const data = encodeCommand(put);
  const count = APPLY_BACKLOG_MAX + 10 * APPLY_SLICE_ENTRIES;
  // Clients cannot cause such a backlog, but a new leader can inherit one.
  const { proposer } = lone.member.writes;
  for (let id = 0; id < count; id += 1) proposer.proposeFor(responder, id, data, put);
  await until(() => lone.member.applying.applier.backlog >= APPLY_BACKLOG_MAX);
  await t.rejects(lone.write(put), { code: ErrorCode.TooManyRequests });
  await until(() => lone.member.applying.applier.backlog < APPLY_BACKLOG_MAX);
  // On a slow machine, the age of the oldest write is a second reason to reject.
  await until(() => !lone.member.isWriteOverdue);
  t.strictSame(told.refused, []);
  t.match(await lone.write(put), { nodeId: 0 }, 'writes are accepted again afterwards');
});

t.test('a read above the limit is rejected at once', async (t) => {
  const lone = await LoneMember.start(t);
  const { responder, told } = createCounter();
  for (let count = 0; count < READS_WAITING_MAX; count += 1) {
    handleRead(lone.member, responder, count, range);
  }
  t.strictSame(told.refused, []);
  handleRead(lone.member, responder, READS_WAITING_MAX, range);
  t.strictSame(told.refused, [ErrorCode.TooManyRequests]);
  await until(() => told.answered >= READS_WAITING_MAX);
});

t.test('new writes are rejected while an earlier write has waited too long', async (t) => {
  const clock = createSystemClock();
  let skippedMs = 0;
  const skipping = { ...clock, nowMs: () => clock.nowMs() + skippedMs };
  const lone = await LoneMember.start(t, { clock: skipping, log: NO_LOG });
  const first = lone.write(put);
  skippedMs += WRITE_WAIT_MAX_MS;
  lone.member.tick();
  await t.rejects(lone.write(put), { code: ErrorCode.TooManyRequests });
  await first;
  lone.member.tick();
  skippedMs += WRITE_WAIT_MAX_MS;
  lone.member.tick();
  await lone.write(put);
});

t.test('a long read above the limit is rejected at once', async (t) => {
  const longReads = new LongReads();
  const ends: unknown[] = [];
  const reading = { step: () => undefined };
  for (let count = 0; count < LONG_READS_MAX; count += 1) {
    addRead(
      longReads,
      () => reading,
      (result) => ends.push(result),
    );
  }
  t.strictSame(ends, []);
  addRead(
    longReads,
    () => reading,
    (result) => ends.push(result),
  );
  t.strictSame(ends, [ErrorCode.TooManyRequests]);
  addRead(
    longReads,
    () => ({ answer: 1 }),
    (result) => ends.push(result),
  );
  t.strictSame(ends.at(-1), { answer: 1 }, 'a short read is still served');
});

t.test('a read of a huge range does not starve puts', async (t) => {
  const lone = await LoneMember.start(t);
  const value = 'v'.repeat(2_000);
  for (let start = 0; start < 20_000; start += 100) {
    const ops = Array.from({ length: 100 }, (_, slot) => putOp(`big/${start + slot}`, value));
    await lone.write({ type: FrameType.Txn, body: txnOf([], ops) });
  }
  let isRead = false;
  const read = lone.read({ type: FrameType.Range, body: rangeOf('big/', 'big0') }).finally(() => {
    isRead = true;
  });
  let putsMeanwhile = 0;
  for (;;) {
    await lone.write(put);
    if (isRead) break;
    putsMeanwhile += 1;
  }
  t.match(await read, { count: 20_000 });
  t.ok(putsMeanwhile >= 3, `${putsMeanwhile} puts completed during the read`);
});
