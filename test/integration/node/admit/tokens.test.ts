/** Stored auth tokens are valid on every member and expire when unused. */

import t from 'tap';
import { AuthAction, ROOT } from '../../../../include/kvstore.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import {
  addUser,
  clientOf,
  enableAuth,
  PASSWORD,
} from '../../../support/node/admit/auth-fixture.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { until } from '../../../support/wait.ts';

t.setTimeout(240_000);

t.test('a token is accepted by every member and survives a leader change', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const second = await cluster.addVoter(cluster.client());
  const third = await cluster.addVoter(cluster.client());
  const ids = [0, second, third];
  const endpoints = ids.map((id) => `127.0.0.1:${cluster.ports.get(id)}`);
  const root = await enableAuth(t, endpoints);
  await addUser(root, 'ann', 'a');
  const leader = await cluster.leader();
  // Log in at a follower, which passes on only authenticated requests.
  const follower = endpoints[ids.findIndex((id) => id !== leader)]!;
  const anonymous = clientOf(t, [follower]);
  await t.rejects(anonymous.logIn('ann', 'wrong'), { code: ErrorCode.AuthFailed });
  await t.rejects(anonymous.put('a', '1'), { code: ErrorCode.UserEmpty });
  const { token, user } = await anonymous.logIn('ann', PASSWORD);
  t.equal(user, 'ann');
  for (const endpoint of endpoints) await clientOf(t, [endpoint], { token }).put('a', endpoint);

  await root.moveLeader(ids.find((id) => id !== leader)!);
  for (const endpoint of endpoints) await clientOf(t, [endpoint], { token }).get('a');
});

t.test('a token survives a restart and ends with a password change', async (t) => {
  const lone = await LoneMember.start(t);
  const root = await enableAuth(t, [lone.endpoint]);
  const { token } = await root.logIn(ROOT, PASSWORD);
  await lone.restart();
  await clientOf(t, [lone.endpoint], { token }).put('a', '1');
  const passwordHash = await root.hashPassword(PASSWORD, 4);
  await root.changeAuth({ action: AuthAction.UserPassword, user: ROOT, passwordHash });
  const late = clientOf(t, [lone.endpoint], { token });
  await t.rejects(late.put('a', '2'), { code: ErrorCode.InvalidAuthToken });
});

t.test('an unused token expires', async (t) => {
  const lone = await LoneMember.start(t, { gate: { tokenTtlMs: 2_000 } });
  const root = await enableAuth(t, [lone.endpoint]);
  const { token } = await root.logIn(ROOT, PASSWORD);
  await clientOf(t, [lone.endpoint], { token }).put('a', '1');
  const { auth } = lone.member.store;
  const countTokens = (): number => {
    let count = 0;
    auth.visitTokens(() => {
      count += 1;
    });
    return count;
  };
  const idle = clientOf(t, [lone.endpoint], { token });
  await idle.get('a');
  await until(() => countTokens() <= 0);
  await t.rejects(
    idle.get('a'),
    { code: ErrorCode.InvalidAuthToken },
    'its connection is logged out',
  );
  const late = clientOf(t, [lone.endpoint], { token });
  await t.rejects(late.put('a', '2'), { code: ErrorCode.InvalidAuthToken });
});
