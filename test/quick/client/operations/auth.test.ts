/** The client's user and role requests. */

import t from 'tap';
import { AuthAction, AuthQueryKind } from '../../../../include/kvstore.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { connectTo, headerOf, startFakeNode } from '../../../support/client/fake-node.ts';

t.test('a user is added with a bcrypt password hash, in a deduplicated write', async (t) => {
  const node = await startFakeNode(0, ({ reply }) =>
    reply({ type: FrameType.Auth, body: headerOf(0) }),
  );
  const client = connectTo(t, [node]);

  const passwordHash = await client.hashPassword('geheim', 4);
  t.match(passwordHash, /^\$2a\$04\$/);
  await client.changeAuth({ action: AuthAction.UserAdd, user: 'ann', passwordHash });
  t.match(node.requests, [{ type: FrameType.Auth, body: { user: 'ann', passwordHash } }]);
  t.equal(node.sessionHeaders.length, 1, 'it takes effect once, however often it is sent');
  await t.rejects(client.hashPassword('x'.repeat(73)), { code: ErrorCode.PasswordTooLong });
});

t.test('a change that needs a hash or a secret keeps its place among the writes', async (t) => {
  const node = await startFakeNode(0, ({ reply }) =>
    reply({ type: FrameType.Auth, body: headerOf(0) }),
  );
  const client = connectTo(t, [node], { requestTimeoutMs: 60_000 });

  await Promise.all([
    client.enableAuth(),
    client.disableAuth(),
    client.addUser('ann', { password: 'first' }),
    client.grantRole('ann', 'app'),
    t.rejects(client.setPassword('ann', 'x'.repeat(73)), { code: ErrorCode.PasswordTooLong }),
    client.setPassword('ann', 'second'),
    client.deleteUser('ann'),
  ]);
  const { Enable, Disable, UserAdd, UserGrantRole, UserPassword, UserDelete } = AuthAction;
  t.same(
    node.requests.map((request) => request.type === FrameType.Auth && request.body.action),
    [Enable, Disable, UserAdd, UserGrantRole, UserPassword, UserDelete],
  );
});

t.test('an auth query returns the response of the node', async (t) => {
  const answer = {
    status: { isEnabled: true, revision: 7 },
    names: ['app'],
    permissions: [],
    filtersRanges: false,
  };
  const node = await startFakeNode(0, ({ reply }) =>
    reply({ type: FrameType.AuthQuery, body: { ...headerOf(0), ...answer } }),
  );
  const client = connectTo(t, [node]);
  t.match(await client.queryAuth({ question: AuthQueryKind.UserGet, name: 'ann' }), answer);
});
