/** A member exposes nothing of a v2 directory that it is still removing. */

import t from 'tap';
import { DELETE_AT_ONCE_KEYS_MAX, V2ErrorCode } from '../../../../include/kvstore.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { treeDelete, treeGet, treePut } from '../../../support/kvstore/v2/tree-requests.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';

t.test('v2 reads and writes wait until the directory is gone', async (t) => {
  const lone = await LoneMember.start(t);
  const { store } = lone.member;
  const type = FrameType.V2Write;
  const deep = '/x'.repeat(100);
  // Each put also creates the 100 directories above it.
  for (let n = 0; n < (3 * DELETE_AT_ONCE_KEYS_MAX) / 100; n += 1) {
    await lone.write({ type, body: treePut(`/d/${n}${deep}`, 'old') });
  }
  await lone.write({ type, body: treeDelete('/d', { isRecursive: true }) });
  t.ok(store.v2.isRemoving());

  const read = lone.read({ type: FrameType.V2Read, body: treeGet(`/d/0${deep}`) });
  const write = lone.write({ type, body: treePut(`/d/1${deep}`, 'new', { prevExist: false }) });
  t.equal((await read).refusal?.errorCode, V2ErrorCode.KeyNotFound);
  t.equal((await write).refusal, undefined);
  t.match(await lone.read({ type: FrameType.V2Read, body: treeGet(`/d/1${deep}`) }), {
    events: [{ node: { value: Buffer.from('new') } }],
  });
});
