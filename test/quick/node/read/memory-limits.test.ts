/** Response and buffer limits follow the memory of the server. */

import t from 'tap';
import { LIMITS } from '../../../../include/limits.ts';
import { MEMORY_SHARE_BYTES_MIN, READS_BUFFERED_BYTES_MAX } from '../../../../include/memory.ts';
import { RANGE_BYTES_MAX } from '../../../../include/node.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { detectMemoryBytes, memoryBudget } from '../../../../src/base/memory.ts';
import { handleRead } from '../../../../src/node/admit/handlers.ts';
import { LongReads } from '../../../../src/node/read/long-reads.ts';
import type { ReadRequest } from '../../../../src/node/read/read-index-queue.ts';
import { NO_FLOW_CONTROL } from '../../../../src/node/respond/responder.ts';
import {
  deleteOf,
  putOf,
  rangeOf,
  rangeOp,
  txnOf,
} from '../../../support/kvstore/store-requests.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { tuningOf } from '../../../support/server/given-settings.ts';

const MIB = 1024 * 1024;

t.test('limits grow with memory, between a minimum and their constants', async (t) => {
  const responseBytes = (memoryBytes: number) => memoryBudget({ memoryBytes }).responseBytesMax;
  t.equal(responseBytes(100 * MIB), MEMORY_SHARE_BYTES_MIN);
  t.equal(responseBytes(1024 * MIB), 96 * MIB);
  t.equal(responseBytes(65_536 * MIB), RANGE_BYTES_MAX);
});

t.test('the flag overrides the detected memory', async (t) => {
  const flag = (text: string) => tuningOf({ 'memory-limit-bytes': text }).limits;
  t.equal(memoryBudget(LIMITS).memoryBytes, detectMemoryBytes());
  t.equal(memoryBudget(flag(String(900 * MIB))).memoryBytes, 900 * MIB);
  t.throws(() => flag('512'), /--memory-limit-bytes "512": expected/);
});

t.test('with less memory, concurrent reads buffer less', async (t) => {
  const youngSteps = (gatheredBytesMax: number): number => {
    const longReads = new LongReads(gatheredBytesMax);
    let count = 0;
    const young = {
      heldBytes: () => count * MIB,
      step: () => {
        count += 1;
      },
    };
    longReads.add(NO_FLOW_CONTROL, 1, () => ({ heldBytes: () => 1_000 * MIB, step: () => {} }));
    longReads.add(NO_FLOW_CONTROL, 2, () => young);
    for (let step = 0; step < 1_000; step += 1) longReads.step();
    return count;
  };
  t.equal(8 * youngSteps(READS_BUFFERED_BYTES_MAX / 8), youngSteps(READS_BUFFERED_BYTES_MAX));
});

t.test('a member rejects responses that its memory cannot hold, and says why', async (t) => {
  const lone = await LoneMember.start(t, { limits: { ...LIMITS, memoryBytes: 100 * MIB } });
  const value = 'v'.repeat(MIB);
  for (let n = 0; n <= MEMORY_SHARE_BYTES_MIN / MIB; n += 1) {
    await lone.write({ type: FrameType.Put, body: putOf(`k${n}`, value) });
  }
  const outcomeOf = (request: ReadRequest) =>
    new Promise<string | undefined>((resolve) => {
      const answer = () => resolve('answered');
      const refuse = (_id: number, _code: ErrorCode, detail?: string) => resolve(detail);
      handleRead(
        lone.member,
        { ...NO_FLOW_CONTROL, respond: answer, reject: refuse, redirect: answer },
        1,
        request,
      );
    });
  const message =
    /more than 16777216 bytes.* 104857600 bytes of memory; set a limit.*--memory-limit/;
  t.match(await outcomeOf({ type: FrameType.Range, body: rangeOf('k', 'l') }), message);
  t.match(await outcomeOf({ type: FrameType.Txn, body: txnOf([], [rangeOp('k', 'l')]) }), message);
  const page = rangeOf('k', 'l', { limit: 3 });
  t.equal(await outcomeOf({ type: FrameType.Range, body: page }), 'answered');

  const deletion = lone.write({ type: FrameType.DeleteRange, body: deleteOf('k', 'l', true) });
  await t.rejects(deletion, { code: ErrorCode.AnswerForgotten });
  t.equal(lone.member.store.keyCount(), 0);
});
