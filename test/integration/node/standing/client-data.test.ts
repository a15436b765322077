/** Which entries show that clients have used a cluster. */

import t from 'tap';
import { AuthAction, CLUSTER, CLUSTER_SECRET_BYTES } from '../../../../include/kvstore.ts';
import { EntryType } from '../../../../include/node.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { createLog } from '../../../../src/node/raft/log.ts';
import { isStoreBlank, isUnusedAfter } from '../../../../src/node/standing/client-data.ts';
import { encodeCommand } from '../../../../src/rpc/codecs/command.ts';
import { enableAuth } from '../../../../src/server/bootstrap/enable-auth.ts';
import { connectToOwnNode } from '../../../../src/server/bootstrap/member-client.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';

function isUnused(command) {
  const entries = [{ index: 1, term: 1, type: EntryType.Command, data: encodeCommand(command) }];
  const configuration = { voters: [0], outgoing: [], learners: [] };
  return isUnusedAfter({ log: createLog({ index: 0, term: 0, configuration }, entries, 0, 0) }, 0);
}

const as = (principal, command) => ({ type: FrameType.As, principal, command });
const secret = Buffer.alloc(CLUSTER_SECRET_BYTES, 1);
const enable = { type: FrameType.Auth, body: { action: AuthAction.Enable, secret } };

t.test("a leader's own commands are no use, with or without authentication", async (t) => {
  t.ok(isUnused({ type: FrameType.ClusterVersion, body: { version: 9 } }));
  t.ok(isUnused({ type: FrameType.HashCheck }));
  t.ok(isUnused({ type: FrameType.Compact, body: { revision: 1, physical: false } }));
  t.ok(isUnused({ type: FrameType.SessionOpen, body: { ttlSeconds: 60 } }));
  t.ok(isUnused(as(CLUSTER, enable)), 'the secret of a restored cluster');
});

t.test('any other command is a use', async (t) => {
  t.notOk(isUnused(enable));
  t.notOk(isUnused(as({ user: 'root', authRevision: 1 }, enable)));
  t.notOk(isUnused(as(CLUSTER, { type: FrameType.Auth, body: { action: AuthAction.Disable } })));
});

t.test('the root that a server creates is no use, but any further change is', async (t) => {
  const changes = [
    (root) => root.addUser('ann', 'secret'),
    (root) => root.addRole('app'),
    (root) => root.setPassword('root', 'other'),
    (root) => root.put('key', ''),
  ];
  for (const change of changes) {
    const cluster = await GrowingCluster.start(t, { createsRoot: true, secret: 'own' });
    const { openStream } = cluster.nodes.get(0);
    const own = connectToOwnNode({ endpoint: '127.0.0.1:1', secret: 'own', openOwn: openStream });
    await enableAuth(own, { password: 'secret', bcryptCost: 4 }).finally(own.close);
    const {
      store,
      cluster: { standing },
    } = cluster.nodes.get(0).member;
    t.strictSame([standing.isBlank, standing.isUnusedAfter(0)], [true, true]);
    t.notOk(isStoreBlank(store), 'a server that would not create it again keeps it');
    await change(cluster.client([0], { user: 'root', password: 'secret' }));
    t.strictSame([standing.isBlank, standing.isUnusedAfter(0)], [false, false], String(change));
  }
});
