/** Native clients that read late wait for memory, and none is cut off. */

import t from 'tap';
import { LIMITS } from '../../../../include/limits.ts';
import { MEMORY_BASE_BYTES } from '../../../../include/memory.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { CLIENT_LIMITS } from '../../../../src/rpc/connections/limits.ts';
import { putOp, txnOf } from '../../../support/kvstore/store-requests.ts';
import { clientOf } from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { until } from '../../../support/wait.ts';

const limits = { ...LIMITS, memoryBytes: MEMORY_BASE_BYTES };

t.test('large replies and events wait for room, and small ones pass', async (t) => {
  const { endpoint, member } = await LoneMember.start(t, { limits });
  const client = clientOf(t, [endpoint]);
  const large = client.watch('large', { startRevision: 1 });
  await large.progress();
  const hog = {
    isClosed: false,
    queuedBytes: 2 ** 30,
    dropSlowReader: () => Object.assign(hog, { isClosed: true }),
  };
  member.clients.unread.track(hog);
  // The largest backlog does not count, so it takes two to use the room up.
  member.clients.unread.track({ isClosed: false, queuedBytes: 2 ** 30 });
  const other = clientOf(t, [endpoint]);
  await other.put('large', Buffer.alloc(100_000));
  await other.put('small', 'on');
  const waiting = other.get('large');
  await until(() => member.readServer.longReadCount === 1);
  t.equal(member.store.watches.counts().lagging, 1);
  t.equal(`${(await other.get('small')).value}`, 'on');
  t.notOk(hog.isClosed, 'a client that reads keeps its connection');
  hog.stalledTicks = CLIENT_LIMITS.stallTicksMax;
  t.equal((await waiting).value.length, 100_000);
  t.equal((await large[Symbol.asyncIterator]().next()).value.events.length, 1);
});

t.test('apply does not outrun watches that match every change many times', async (t) => {
  const lone = await LoneMember.start(t);
  const { store } = lone.member;
  const client = clientOf(t, [lone.endpoint]);
  const wide = Array.from({ length: 200 }, (_, n) =>
    client.watch('a', { rangeEnd: `b${n}`, noPut: true }),
  );
  await Promise.all(wide.map((watch) => watch.progress()));
  const stream = store.watches.open({ isFull: () => false });
  stream.create(1, { key: Buffer.from('z'), rangeEnd: Buffer.alloc(0), startRevision: 0 });
  const body = txnOf(
    [],
    Array.from({ length: 128 }, (_, n) => putOp(`a${n}`)),
  );
  let lagMax = 0;
  const load = async () => {
    for (let count = 0; count < 20; count += 1) {
      await lone.write({ type: FrameType.Txn, body });
      lagMax = Math.max(lagMax, stream.lagOf(1));
    }
  };
  await Promise.all(Array.from({ length: 8 }, load));
  t.ok(lagMax <= 8, `an unrelated watch was ${lagMax} revisions behind`);
});
