/** A member exposes nothing of a v2 directory that it is still removing. */

import t from 'tap';
import { DELETE_AT_ONCE_KEYS_MAX, V2ErrorCode } from '../../../include/kvstore.ts';
import { FrameType } from '../../../include/rpc.ts';
import { PEER_SNAPSHOT_LIMITS } from '../../../src/node/serving/snapshot-views.ts';
import { treeDelete, treeGet, treePut } from '../../kvstore/v2/tree-requests.ts';
import { LoneMember } from '../lone-member.ts';

t.test('v2 reads, v2 writes and snapshots wait until the directory is gone', async (t) => {
  const lone = await LoneMember.start(t);
  const { store, serving } = lone.member;
  const type = FrameType.V2Write;
  const deep = '/x'.repeat(100);
  // Each put also creates the 100 directories above it.
  for (let n = 0; n < (3 * DELETE_AT_ONCE_KEYS_MAX) / 100; n += 1) {
    await lone.write({ type, body: treePut(`/d/${n}${deep}`, 'old') });
  }
  await lone.write({ type, body: treeDelete('/d', { isRecursive: true }) });
  t.ok(store.v2.isRemoving());

  const opening = serving.snapshots.open(PEER_SNAPSHOT_LIMITS);
  const read = lone.read({ type: FrameType.V2Read, body: treeGet(`/d/0${deep}`) });
  const write = lone.write({ type, body: treePut(`/d/1${deep}`, 'new', { prevExist: false }) });
  const view = await opening;
  t.notOk(store.v2.isRemoving());
  for (let chunk = view.next(); chunk !== undefined; chunk = view.next()) {
    t.notOk(chunk.includes('v2-removal'));
  }
  t.equal((await read).refusal?.errorCode, V2ErrorCode.KeyNotFound);
  t.equal((await write).refusal, undefined);
  t.match(await lone.read({ type: FrameType.V2Read, body: treeGet(`/d/1${deep}`) }), {
    events: [{ node: { value: Buffer.from('new') } }],
  });
});
