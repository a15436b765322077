/** The member list of a cluster that has not elected a leader yet. */

import t from 'tap';
import { createNode } from '../../../../src/kvorum.ts';
import { freePorts } from '../../../support/free-ports.ts';

t.test('before the first election, members have the roles of nodes.conf', async (t) => {
  const [a, b, c] = await freePorts(3);
  const cluster = `0 127.0.0.1:${a}\n1 127.0.0.1:${b}\n2 127.0.0.1:${c} role=learner`;
  const node = await createNode({ dataDir: t.testdir(), cluster, id: 0 });
  const client = node.client();
  try {
    const { members } = await client.members({ serializable: true });
    t.strictSame(
      members.map(({ isLearner }) => isLearner),
      [false, false, true],
    );
  } finally {
    await client.close();
    await node.stop();
  }
});
