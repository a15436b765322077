/** Members with host names that restart at new IP addresses, while DNS keeps the old ones. */

import { join } from 'node:path';
import t, { type Test } from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { type Node, type NodeOptions, startNode } from '../../../../src/node/node.ts';
import { DETOUR_CHECK_MS, PeerLocator } from '../../../../src/node/peers/locator.ts';
import { parseNodesConf } from '../../../../src/node/peers/nodes-conf.ts';
import { PeerRoute } from '../../../../src/node/peers/peer-route.ts';
import { openTcp } from '../../../../src/rpc/connections/dial.ts';
import { freePorts } from '../../../support/free-ports.ts';
import { nodeOptionsOf } from '../../../support/node/growing-cluster.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';
import { nextTick, until } from '../../../support/wait.ts';

/** Starts three members, whose names always resolve to 127.0.0.1. */
async function startPods(t: Test, more: Partial<NodeOptions> = {}) {
  const ports = await freePorts(3);
  const cluster = parseNodesConf(
    'nodes.conf',
    ports.map((port, id) => `${id} pod-${id}.test ${port}`).join('\n'),
  );
  const directory = t.testdir();
  const nodes: Node[] = [];
  const restart = async (id: number, address: string) => {
    await nodes[id]?.stop();
    const options = {
      ...nodeOptionsOf(t, id, cluster, join(directory, `${id}`)),
      listeners: [{ address, port: ports[id]!, isSecure: false }],
      ...more,
    };
    nodes[id] = await startNode(options, {
      openStream: (_name, port, ip) => openTcp(ip ?? '127.0.0.1', port),
    });
  };
  t.teardown(() => Promise.all(nodes.map((node) => node.stop({ handsOver: false }))));
  const untilConnected = async () => {
    const isConnected = ({ member }: Node) =>
      member.store.clusterVersion() === member.options.protocolVersion &&
      member.options.transport.peers().every(({ isOnline }) => isOnline);
    await until(() => nodes.every(isConnected));
  };
  for (const id of [0, 1, 2]) await restart(id, '127.0.0.1');
  await untilConnected();
  return { nodes, ports, cluster, restart, untilConnected };
}

t.test('two members that have both moved find each other through the third', async (t) => {
  const { nodes, restart, untilConnected } = await startPods(t);
  for (const id of [2, 1]) {
    await restart(id, `127.0.1.${id}`);
    await untilConnected();
  }
  await nodes[0]!.stop();
  const [one, two] = [nodes[1]!.member.raft, nodes[2]!.member.raft];
  await until(() => one.leader >= 1 && two.leader === one.leader);
  t.equal(one.term, two.term, 'they have a leader without the third');
});

/** A locator with one offline peer. `calls` lists the detours and disconnections. */
function locate(address: string, resolved: string[] = []) {
  const clock = new ManualClock();
  const calls: unknown[] = [];
  const link = {
    isOnline: false,
    ips: undefined,
    report: () => {},
    wake: (ip?: string) => calls.push(ip),
    reconnect: () => calls.push('reconnect'),
  };
  const route = new PeerRoute([{ address, port: 1, isSecure: false }]);
  const locator = new PeerLocator({
    selfId: 0,
    peers: new Map([[1, { id: 1, route, link }]]),
    isNamed: () => true,
    listenIp: () => undefined,
    resolve: async () => resolved,
    clock,
    log: NO_LOG,
  });
  const report = (ip: string, from = 1) => {
    locator.receive(from, [{ id: 1, ip }]);
    clock.advance(1_000);
  };
  return { clock, calls, link, locator, report };
}

t.test('a detour needs a named peer, a report from a member and an IP address', async (t) => {
  const fixed = locate('10.0.0.1');
  fixed.report('10.0.0.9');
  t.strictSame(fixed.calls, []);
  const { calls, report } = locate('pod-1.test');
  report('10.0.0.8', 7);
  report('elsewhere.test');
  report('10.0.0.9');
  report('10.0.0.9');
  t.strictSame(calls, ['10.0.0.9'], 'a repeated report does not interrupt the attempt by name');
});

t.test('a detour ends only if DNS keeps answering with another address', async (t) => {
  for (const resolved of [['10.0.0.9'], [], ['10.0.0.1']]) {
    const { clock, calls, link, locator, report } = locate('pod-1.test', resolved);
    report('10.0.0.9');
    Object.assign(link, { isOnline: true, ips: { local: '10.0.0.5', remote: '10.0.0.9' } });
    locator.announce();
    clock.advance(DETOUR_CHECK_MS);
    await nextTick();
    t.equal(calls.includes('reconnect'), resolved[0] === '10.0.0.1', `DNS: ${resolved}`);
  }
});
