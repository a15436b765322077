import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { FaultKind, NodeFault } from '../../../include/node.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { type Node, type NodeOptions, startNode } from '../../../src/node/node.ts';
import { parseNodesConf } from '../../../src/node/peers/nodes-conf.ts';
import { freePorts } from '../../support/free-ports.ts';
import { nodeOptionsOf } from '../../support/node/growing-cluster.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { until } from '../../support/wait.ts';

type Home = {
  readonly directory: string;
  readonly options: NodeOptions;
  readonly endpoint: string;
};

async function createHome(t: Test): Promise<Home> {
  const directory = temporaryDirectory(t);
  const [port] = await freePorts(1);
  const cluster = parseNodesConf('nodes.conf', `0 127.0.0.1 ${port}`);
  const options = nodeOptionsOf(t, 0, cluster, join(directory, 'data'));
  return { directory, options, endpoint: `127.0.0.1:${port}` };
}

async function withNode<T>(
  { options, endpoint }: Home,
  run: (client: ReturnType<typeof createClient>, node: Node) => Promise<T>,
): Promise<T> {
  const node = await startNode(options);
  const client = createClient({ endpoints: [endpoint], requestTimeoutMs: 20_000 });
  try {
    return await run(client, node);
  } finally {
    await client.close();
    await node.stop();
  }
}

t.test('a lost store is rebuilt from a complete WAL', async (t) => {
  const home = await createHome(t);
  await withNode(home, async (client) => {
    for (let i = 0; i < 20; i += 1) await client.put(`k${i}`, `v${i}`);
  });
  await rm(join(home.options.dataDir, 'store'), { recursive: true });
  await withNode(home, async (client) => {
    const { kvs, revision } = await client.range('k', { prefix: true });
    t.equal(kvs.length, 20);
    t.equal(revision, 21);
  });
});

t.test('a store older than the start of the WAL is refused with a remedy', async (t) => {
  const home = await createHome(t);
  const kept = { entriesMax: 5, bytesMax: 1024 };
  const trimming = { ...home, options: { ...home.options, logKept: kept } };
  await withNode(trimming, async (client, node) => {
    for (let i = 0; i < 50; i += 1) await client.put(`k${i}`, 'v');
    const { wal } = node.member.options;
    await until(() => wal.baseIndex > 0, { pause: () => client.put('again', 'v') });
  });
  await rm(join(home.options.dataDir, 'store'), { recursive: true });
  const refused = await startNode(home.options).catch((error: unknown) => error);
  t.type(refused, NodeFault);
  t.equal(refused instanceof NodeFault && refused.kind, FaultKind.StoreBehind);
  t.match(String(refused), /the store ends at entry 0, but the log starts after \d+/);
});

t.test('a node that lost its WAL, and so its vote, refuses to start', async (t) => {
  const home = await createHome(t);
  await withNode(home, async (client) => client.put('a', '1'));
  await rm(join(home.options.dataDir, 'wal'), { recursive: true });
  const refused = await startNode(home.options).catch((error: unknown) => error);
  t.equal(refused instanceof NodeFault && refused.kind, FaultKind.LogMissing);
});

t.test('a store without its WAL and identity is refused at every start', async (t) => {
  const home = await createHome(t);
  await withNode(home, async (client) => client.put('a', '1'));
  await rm(join(home.options.dataDir, 'wal'), { recursive: true });
  await rm(join(home.options.dataDir, 'identity'));
  for (let count = 0; count < 2; count += 1) {
    const refused = await startNode(home.options).catch((error: unknown) => error);
    t.equal(refused instanceof NodeFault && refused.kind, FaultKind.LogMissing);
    t.match(String(refused), /move its data directory away and start it with the same flags/);
  }
});

t.test('every pending request settles when the node stops', async (t) => {
  const home = await createHome(t);
  const node = await startNode(home.options);
  const client = createClient({ endpoints: [home.endpoint], requestTimeoutMs: 500 });
  await client.put('a', '1', { timeoutMs: 60_000 });
  const pending = Array.from({ length: 50 }, (_, i) => client.put(`k${i}`, 'v').then(() => 'ok'));
  const settled = Promise.allSettled(pending);
  await node.stop();
  const outcomes = await settled;
  t.equal(outcomes.length, 50);
  await client.close();
});
