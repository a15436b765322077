/** The wiped first member of a grown cluster meets an old peer before it has a cluster identity. */

import t from 'tap';
import { NO_LOG } from '../../../include/log.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { IncarnationGuard } from '../../../src/node/standing/incarnation-guard.ts';
import { NOT_INTRODUCED } from '../../../src/node/standing/introductions.ts';

const OLD_PEER = { ...NOT_INTRODUCED, incarnation: 5, cluster: 6, recorded: 7 };

/** Returns the guard of member 0, alone in term 1, and its reasons for discarding its data. */
function createFounder(revision) {
  const configuration = { voters: [0], outgoing: [], learners: [] };
  const raft = {
    id: 0,
    term: 1,
    progress: new Map([[0, {}]]),
    log: { commitIndex: 0 },
    configuration,
    configurations: [{ index: 0, configuration }],
  };
  const discards = [];
  const guard = new IncarnationGuard({
    raft,
    store: { revision: () => revision },
    directory: { incarnation: () => ({ incarnation: 8, isRejoining: false, isUpgraded: false }) },
    log: NO_LOG,
    onDiscard: (reason) => discards.push(reason),
  });
  return { guard, discards };
}

t.test('it abandons the cluster that it is founding', async (t) => {
  const { guard, discards } = createFounder(1);
  t.throws(() => guard.handleIntroduction(1, OLD_PEER, false), { code: ErrorCode.ClusterMismatch });
  t.match(discards, [/node 1 belongs to an older cluster/]);
});

t.test('it keeps a cluster that has accepted writes', async (t) => {
  const { guard, discards } = createFounder(2);
  t.throws(() => guard.handleIntroduction(1, OLD_PEER, false), { code: ErrorCode.ClusterMismatch });
  t.strictSame(discards, []);
});
