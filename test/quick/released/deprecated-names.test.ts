/** A renamed public name works under both its new and its deprecated name. */

import t from 'tap';
import { AuthQueryKind } from '../../../include/kvstore.ts';
import { FrameType } from '../../../include/rpc.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import * as kvorum from '../../../src/kvorum.ts';
import * as raft from '../../../src/raft.ts';
import { headerOf, startFakeNode } from '../../support/client/fake-node.ts';

t.test('the deprecated functions of kvorum/raft are the renamed ones', async (t) => {
  const pairs = [
    [raft.peerUnreachable, raft.reportMessagesDropped],
    [raft.tellTime, raft.setTime],
    [raft.handOutAgain, raft.resetApplied],
  ];
  for (const [deprecated, current] of pairs) {
    t.type(current, 'function');
    t.equal(deprecated, current);
  }
});

t.test('renamed constants keep their released values under both names', async (t) => {
  const { DirectoryCorrupt, DirectoryDamaged, TermExhausted, TermSpent } = kvorum.FaultKind;
  t.strictSame([raft.UNKNOWN_PEER_ELECTION_TIMEOUTS, raft.NEWCOMER_PATIENCE], [4, 4]);
  t.strictSame([raft.MemberGoal.Removed, raft.MemberGoal.Gone], [2, 2]);
  t.strictSame([DirectoryCorrupt, DirectoryDamaged], ['directory-damaged', 'directory-damaged']);
  t.strictSame([TermExhausted, TermSpent], ['term-spent', 'term-spent']);
});

t.test('renamed client methods send their request under both names', async (t) => {
  const status = { isEnabled: true, revision: 7 };
  const user = { status, names: ['app'], permissions: [], filtersRanges: false };
  const node = await startFakeNode(0, ({ request, reply }) => {
    if (request.type === FrameType.LeaseKeepAlive) {
      reply({ type: request.type, body: { ...headerOf(0), ...request.body, ttlSeconds: 600 } });
    } else reply({ type: FrameType.AuthAsk, body: { ...headerOf(0), ...user } });
  });
  const environment: Partial<kvorum.Machine> = { clock: createSystemClock() };
  const client = kvorum.extendClient(kvorum.connect({ endpoints: [node.endpoint] }, environment));
  t.teardown(() => Promise.all([client.close(), node.close()]));

  for (const adopt of [client.adoptLease, client.keepLease]) {
    const lease = await adopt(9n);
    t.match(lease, { id: 9n, ttlSeconds: 600 });
    lease.stop();
  }
  for (const query of [client.queryAuth, client.askAuth]) {
    t.match(await query({ question: AuthQueryKind.UserGet, name: 'ann' }), user);
  }
});

/** Compiles only if the two types are assignable to each other. */
type Interchangeable<A extends B, B extends C, C = A> = [A, B];

/** Checked by the compiler: the type aliases, and that a mock needs none of the newer methods. */
export type TypeChecks = [
  Interchangeable<kvorum.Memory, kvorum.Stm>,
  Interchangeable<kvorum.Machine, kvorum.ClientEnvironment>,
  Interchangeable<
    Omit<kvorum.CoreClient, 'adoptLease' | 'queryAuth' | 'defragment'>,
    ReturnType<typeof kvorum.connect>
  >,
];
