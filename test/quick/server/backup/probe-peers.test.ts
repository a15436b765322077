/** Before a restore at first start, a response counts only for the node that sent it. */

import t from 'tap';
import type { NodeConfig } from '../../../../include/node.ts';
import {
  countRunning,
  findOtherCluster,
  type ProbePeers,
} from '../../../../src/server/backup/probe-peers.ts';

const IDS = { listed: 1n, restored: 2n };

const PEERS: readonly NodeConfig[] = [1, 2].map((id) => {
  return { id, address: `kv-${id}`, port: 7001, role: 'voter', clientPort: undefined, line: id };
});

/** Simulates the nodes at the peers' addresses, each given as its node id and cluster id. */
function running(nodes: Readonly<Record<string, readonly [number, bigint]>>): ProbePeers {
  return async (peers, wanted) =>
    peers.map(({ address }) => {
      const node = nodes[address];
      return node && (wanted === 0n || wanted === node[1] ? node[0] : 'other cluster');
    });
}

t.test('a node that two addresses lead to counts once', async (t) => {
  t.equal(await countRunning(PEERS, running({ 'kv-1': [1, 1n], 'kv-2': [2, 1n] })), 2);
  t.equal(await countRunning(PEERS, running({ 'kv-1': [1, 1n], 'kv-2': [1, 1n] })), 1);
});

t.test("only an identified node shows that the member's cluster is running", async (t) => {
  const find = (node: readonly [number, bigint]) =>
    findOtherCluster(PEERS, IDS, running({ 'kv-2': node }));
  t.equal(await findOtherCluster(PEERS, IDS, running({})), 'none');
  t.equal(await find([2, IDS.restored]), 'none', 'a peer has made the same restore');
  t.equal(await find([2, 9n]), 'own', 'the listed node runs a cluster restored earlier');
  t.equal(await find([5, IDS.listed]), 'own', 'the listed node has been replaced');
  t.equal(await find([5, 9n]), PEERS[1], 'neither id is known');
});
