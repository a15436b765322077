/** Reauthorization of watches after a permission change. */

import t from 'tap';
import { AuthAction, CLUSTER, ROOT } from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { putRequest, watchRequest } from '../../../../src/client/requests/key-requests.ts';
import { addUser, clientOf } from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';

const WATCHES = 3_500;

t.test('watches are reauthorized in batches and deliver no denied event', async (t) => {
  const lone = await LoneMember.start(t);
  const { proposer } = lone.member.writes;
  const anonymous = clientOf(t, [lone.endpoint]);
  await anonymous.changeAuth({ action: AuthAction.RoleAdd, role: ROOT });
  await addUser(anonymous, ROOT);
  const watcher = lone.watcher();
  for (let watchId = 1; watchId <= WATCHES; watchId += 1) {
    const body = { ...watchRequest('a', {}), watchId };
    watcher.request(watchId, { type: FrameType.WatchCreate, body });
  }
  t.equal(watcher.told.length, WATCHES);

  const secret = Buffer.alloc(32);
  proposer.propose({ type: FrameType.Auth, body: { action: AuthAction.Enable, secret } });
  const put = { type: FrameType.Put, body: putRequest('a', '1', {}) } as const;
  proposer.propose({ type: FrameType.As, principal: CLUSTER, command: put });
  await watcher.heard(WATCHES + 1);
  t.ok(watcher.told.length < 2 * WATCHES, 'reauthorization yields before the last watch');
  const ended = (await watcher.heard(2 * WATCHES)).slice(WATCHES);
  const expected = ended.map((_, slot) => `${slot + 1} ended ${ErrorCode.UserEmpty} @0`);
  t.strictSame(ended, expected);
});
