/**
 * A proposal with an unknown outcome must not be redirected to the leader, because a redirect
 * tells the client that it had no effect.
 */

import t from 'tap';
import { NO_NODE } from '../../../../include/node.ts';
import { ErrorCode, FrameType, MemberStepKind } from '../../../../include/rpc.ts';
import * as core from '../../../../src/node/raft/raft.ts';
import { NO_FLOW_CONTROL, type Responder } from '../../../../src/node/respond/responder.ts';
import { encodeCommand } from '../../../../src/rpc/codecs/command.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';

const put = { type: FrameType.Put, body: putOf('key', 'v') } as const;

/** Remembers how each request ended. */
function createResponder(): { readonly responder: Responder; readonly told: string[] } {
  const told: string[] = [];
  const responder: Responder = {
    ...NO_FLOW_CONTROL,
    respond: (id) => told.push(`${id} answered`),
    reject: (id, code) => told.push(`${id} refused ${code}`),
    redirect: (id) => told.push(`${id} redirected`),
  };
  return { responder, told };
}

t.test('a write whose log index is reused fails with LeaderChanged', async (t) => {
  const { member } = await LoneMember.start(t);
  const { responder, told } = createResponder();
  const { raft } = member;
  const { proposals, proposer } = member.writes;
  // The first write of a term follows a stamp.
  const index = core.lastIndex(raft) + 2;
  const old = { index, term: raft.term - 1, responder, id: 1, command: put, receivedMs: 0 };
  proposals.add(old, () => t.fail('no proposal should be displaced'));
  proposer.proposeFor(responder, 2, encodeCommand(put), put);
  t.strictSame(told, [`1 refused ${ErrorCode.LeaderChanged}`]);
});

t.test('a membership change that a snapshot covers fails with LeaderChanged', async (t) => {
  const { member } = await LoneMember.start(t);
  const { responder, told } = createResponder();
  const place = { name: '', address: '127.0.0.1', port: 1, clientPort: 0 };
  const add = { kind: MemberStepKind.Add, id: NO_NODE, ...place, isLearner: true };
  member.cluster.membership.change(responder, 1, { steps: [add], force: false });
  const index = core.lastIndex(member.raft);
  member.cluster.membership.snapshotInstalled(index - 1);
  t.strictSame(told, [], 'the proposal is after the snapshot');
  member.cluster.membership.snapshotInstalled(index);
  t.strictSame(told, [`1 refused ${ErrorCode.LeaderChanged}`]);
});
