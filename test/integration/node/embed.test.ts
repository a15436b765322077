import { once } from 'node:events';
import { connect as connectTcp } from 'node:net';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { ErrorCode } from '../../../include/rpc.ts';
import {
  connect,
  createNode,
  type EmbeddedNode,
  FaultKind,
  type NodeFault,
  Role,
} from '../../../src/kvorum.ts';
import { Child } from '../../support/child.ts';
import { freePorts } from '../../support/free-ports.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const FAST = { heartbeatMs: 20, electionMs: 200 };

async function rejectsWith(
  t: Test,
  started: Promise<EmbeddedNode>,
  kind: NodeFault['kind'],
): Promise<void> {
  const fault = await started.then(
    () => undefined,
    (error: NodeFault) => error,
  );
  t.equal(fault?.kind, kind);
}

t.test('a standalone node keeps its data across restarts', async (t) => {
  const dataDir = temporaryDirectory(t);
  for (const expected of [undefined, '1', '2']) {
    const node = await createNode({ dataDir, ...FAST });
    const client = node.client();
    const value = (await client.get('count'))?.value.toString();
    t.equal(value, expected);
    await client.put('count', String(Number(value ?? 0) + 1));
    await client.close();
    await node.stop();
  }
});

t.test('a standalone node opens no port', async (t) => {
  const before = process.getActiveResourcesInfo().filter((name) => name === 'TCPServerWrap').length;
  const node = await createNode({ dataDir: temporaryDirectory(t), ...FAST });
  const client = node.client();
  await client.put('a', '1');
  const after = process.getActiveResourcesInfo();
  t.equal(after.filter((name) => name === 'TCPServerWrap').length, before);
  t.notOk(after.includes('TCPSocketWrap'));
  t.match(await client.status(), { role: Role.Leader, nodeId: 0, peers: [] });
  await client.close();
  await node.stop();
});

t.test('transactions, watches and leases work within the process', async (t) => {
  const node = await createNode({ dataDir: temporaryDirectory(t), ...FAST });
  const client = node.client();
  const watcher = client.watch('w/', { prefix: true });
  await watcher.created;
  const lease = await client.holdLease(60);
  await client.txn({
    then: [
      { put: 'w/a', value: '1', lease: lease.id },
      { put: 'w/b', value: '2' },
    ],
  });
  for await (const { events } of watcher) {
    t.strictSame(
      events.map(({ kv }) => `${kv.key}=${kv.value}`),
      ['w/a=1', 'w/b=2'],
    );
    break;
  }
  await lease.release();
  t.equal(await client.get('w/a'), undefined);
  await client.close();
  await node.stop();
});

t.test('many large values pass intact through the in-memory connection', async (t) => {
  const node = await createNode({ dataDir: temporaryDirectory(t), ...FAST });
  const client = node.client();
  const values = Array.from({ length: 20 }, (_, id) => Buffer.alloc(300_000 + id, id));
  await Promise.all(values.map((value, id) => client.put(`large/${id}`, value)));
  const read = await Promise.all(values.map((_, id) => client.get(`large/${id}`)));
  for (const [id, value] of values.entries()) t.ok(read[id]?.value.equals(value), `${id}`);
  await client.close();
  await node.stop();
});

t.test('a second node cannot open a data directory that is in use', async (t) => {
  const dataDir = temporaryDirectory(t);
  const node = await createNode({ dataDir, ...FAST });
  await rejectsWith(t, createNode({ dataDir, ...FAST }), FaultKind.DirectoryLocked);
  await node.stop();
});

t.test('the data directory of another cluster is rejected', async (t) => {
  const dataDir = temporaryDirectory(t);
  await (await createNode({ dataDir, ...FAST })).stop();
  const [port] = await freePorts(1);
  const cluster = [{ id: 0, address: '127.0.0.1', port: port ?? 0 }];
  const started = createNode({ dataDir, cluster, id: 0, ...FAST });
  await rejectsWith(t, started, FaultKind.DirectoryForeign);
});

t.test('an invalid cluster option is rejected with a configuration fault', async (t) => {
  const dataDir = temporaryDirectory(t);
  const refused = [
    [[{ id: 0, address: 'not a host', port: 1 }], 0, /"not" is not|not a port/],
    [[{ id: 0, address: 'localhost', port: 0 }], 0, /"0" is not a port/],
    [[{ id: 0, address: 'localhost', port: 1 }], 1, /no node with id 1/],
    ['0 localhost', 0, /2 of 3 fields/],
    [[], 0, /no voting node/],
  ] as const;
  for (const [cluster, id, message] of refused) {
    await t.rejects(createNode({ dataDir, cluster, id }), {
      kind: FaultKind.Configuration,
      message,
    });
  }
});

/** Three members of a cluster, all in this process. */
async function startMembers(t: Test): Promise<{ nodes: EmbeddedNode[]; endpoints: string[] }> {
  const directory = temporaryDirectory(t);
  const ports = await freePorts(3);
  const cluster = ports.map((port, id) => ({ id, address: '127.0.0.1', port }));
  const nodes = await Promise.all(
    cluster.map(({ id }) =>
      createNode({ cluster, id, dataDir: join(directory, String(id)), ...FAST }),
    ),
  );
  return { nodes, endpoints: ports.map((port) => `127.0.0.1:${port}`) };
}

t.test('members in one process form a cluster, and the client of each can write', async (t) => {
  const { nodes, endpoints } = await startMembers(t);
  const clients = nodes.map((node) => node.client());
  for (const [id, client] of clients.entries()) {
    await client.put(`member/${id}`, 'here');
    t.equal((await client.status()).nodeId, id, 'the client uses its own node');
  }
  for (const client of clients) {
    t.equal((await client.range('member/', { prefix: true })).count, 3);
  }
  const outside = connect({ endpoints });
  t.equal((await outside.range('member/', { prefix: true })).count, 3, 'over the network too');

  const leader = (await outside.status()).leader;
  await clients[leader]?.close();
  await nodes[leader]?.stop();
  await outside.put('after', 'the leader left');
  const rest = clients.filter((_, id) => id !== leader);
  for (const client of rest) t.ok(await client.get('after'));
  for (const client of [...rest, outside]) await client.close();
  await Promise.all(nodes.filter(({ id }) => id !== leader).map((node) => node.stop()));
});

t.test('a cluster can be given as the text of a nodes.conf', async (t) => {
  const [port] = await freePorts(1);
  const cluster = `# alone, but reachable\n7 127.0.0.1 ${port}\n`;
  const node = await createNode({ dataDir: temporaryDirectory(t), cluster, id: 7, ...FAST });
  t.equal(node.id, 7);
  const socket = connectTcp(port ?? 0, '127.0.0.1');
  await once(socket, 'connect');
  socket.destroy();
  await node.stop();
});

t.test('a client of a stopped node fails with Unreachable', async (t) => {
  const node = await createNode({ dataDir: temporaryDirectory(t), ...FAST });
  const client = node.client();
  await client.put('a', '1');
  await node.stop();
  await t.rejects(client.get('a', { timeoutMs: 200 }), { code: ErrorCode.Unreachable });
  await client.close();
});

/** Runs a program that writes until it hits a file size limit of a few MiB. */
function fillDisk(dataDir: string, how: string) {
  const program = join(import.meta.dirname, '../../support/node/fill-disk.ts');
  // With the test runner's NODE_OPTIONS, SIGXFSZ would end the process instead of failing a write.
  const limited = `unset NODE_OPTIONS; ulimit -f 6000; exec "${process.execPath}"`;
  const command = `${limited} "${program}" "${dataDir}" ${how}`;
  return new Child(['bash', '-c', command]).outcome();
}

t.test('onFatal is called when the disk of an embedded node fails', async (t) => {
  const { code, output } = await fillDisk(temporaryDirectory(t), 'told');
  t.equal(code, 3);
  t.match(output, /told (NodeFault|StoreError): .*EFBIG/);
});

t.test('without onFatal a disk failure ends the program and loses no write', async (t) => {
  const dataDir = temporaryDirectory(t);
  const { code, output, errorOutput } = await fillDisk(dataDir, 'untold');
  t.equal(code, 1);
  t.match(errorOutput, /(NodeFault|StoreError): .*EFBIG/);
  const acknowledged = Number(output.trim().split('\n').at(-1));

  const node = await createNode({ dataDir, ...FAST });
  const client = node.client();
  const count = Number((await client.get('count'))?.value);
  // The next one may have taken effect when the program ended.
  t.ok(count === acknowledged || count === acknowledged + 1, `${count} of ${acknowledged}`);
  await client.close();
  await node.stop();
});
