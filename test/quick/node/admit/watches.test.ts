/** Reauthorization of watches after a permission change. */

import t from 'tap';
import { AuthAction, CLUSTER, ROOT } from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { putRequest, watchRequest } from '../../../../src/client/requests/key-requests.ts';
import { addUser, clientOf } from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { until } from '../../../support/wait.ts';

const WATCHES = 3_500;

/** Starts a member with anonymous watches, and proposes to enable authentication. */
async function start(t, count, options = {}) {
  const lone = await LoneMember.start(t);
  const { proposer } = lone.member.writes;
  const anonymous = clientOf(t, [lone.endpoint]);
  await anonymous.changeAuth({ action: AuthAction.RoleAdd, role: ROOT });
  await addUser(anonymous, ROOT);
  await anonymous.put('a', '0');
  const watcher = lone.watcher();
  for (let watchId = 1; watchId <= count; watchId += 1) {
    const body = { ...watchRequest('a', options), watchId };
    watcher.request(watchId, { type: FrameType.WatchCreate, body });
  }
  t.equal(watcher.told.length, count);
  const secret = Buffer.alloc(32);
  proposer.propose({ type: FrameType.Auth, body: { action: AuthAction.Enable, secret } });
  return { watcher, member: lone.member };
}

t.test('watches are reauthorized in batches', async (t) => {
  const { watcher } = await start(t, WATCHES);
  await watcher.heard(WATCHES + 1);
  t.ok(watcher.told.length < 2 * WATCHES, 'reauthorization yields before the last watch');
  const ended = (await watcher.heard(2 * WATCHES)).slice(WATCHES);
  const expected = ended.map((_, slot) => `${slot + 1} ended ${ErrorCode.UserEmpty} @0`);
  t.strictSame(ended, expected);
});

t.test('a denied event ends its watch, before a progress response passes it', async (t) => {
  const { watcher, member } = await start(t, WATCHES);
  const put = { type: FrameType.Put, body: putRequest('a', '1', {}) } as const;
  member.writes.proposer.propose({ type: FrameType.As, principal: CLUSTER, command: put });
  await until(() => member.store.revision() === 3);
  watcher.request(0, { type: FrameType.WatchProgress });
  await until(() => watcher.watches.count === 0);
  const told = watcher.told.slice(WATCHES);
  t.equal(told.pop(), 'answer 0');
  const expected = told.map((_, slot) => `${slot + 1} ended ${ErrorCode.UserEmpty} @0`);
  t.strictSame([told.length, told.sort()], [WATCHES, expected.sort()]);
});

t.test(
  'a denied watch that lags ends before the progress response that waits for it',
  async (t) => {
    const { watcher } = await start(t, 1, { startRevision: 1 });
    watcher.isFull = true;
    watcher.request(2, { type: FrameType.WatchProgress });
    const told = (await watcher.heard(3)).slice(1);
    t.strictSame(told, [`1 ended ${ErrorCode.UserEmpty} @0`, 'answer 2']);
  },
);
