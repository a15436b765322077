/** A leader gives a secret to a cluster that has authentication enabled but none. */

import t from 'tap';
import { AuthAction, CLUSTER_SECRET_BYTES } from '../../../../include/kvstore.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { ensureClusterSecret } from '../../../../src/node/maintenance/cluster-secret.ts';
import { enableAuth } from '../../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';

t.test('a missing secret is proposed, but not after a pending request to disable', async (t) => {
  const lone = await LoneMember.start(t);
  await enableAuth(t, [lone.endpoint]);
  const { raft, store } = lone.member;
  const { proposer } = lone.member.writes;
  const proposalsWith = (secret: Buffer | undefined): unknown[] => {
    const proposed: unknown[] = [];
    ensureClusterSecret({
      raft,
      store: { applied: () => store.applied(), auth: { ...store.auth, secret: () => secret } },
      proposer: { propose: (command) => proposed.push(command) as never },
    });
    return proposed;
  };
  t.strictSame(proposalsWith(store.auth.secret()), []);
  t.match(proposalsWith(undefined), [
    { command: { body: { action: AuthAction.Enable, secret: { length: CLUSTER_SECRET_BYTES } } } },
  ]);
  proposer.propose({ type: FrameType.Auth, body: { action: AuthAction.Disable } });
  t.strictSame(proposalsWith(undefined), []);
});
