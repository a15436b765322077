/** The namespace network drops packets on partitioned paths only. */

import { createSocket } from 'node:dgram';
import { once } from 'node:events';
import t from 'tap';
import { Cleanup } from '../../support/chaos/cleanup.ts';
import { probeMachine } from '../../support/chaos/machine.ts';
import { NamespaceNetwork } from '../../support/chaos/namespaces.ts';
import { run } from '../../support/chaos/system.ts';
import { Child } from '../../support/child.ts';
import { needsAll } from '../../support/requirements.ts';

const machine = probeMachine();
const needsNamespaces = needsAll({ 'network namespaces (root, ip)': machine.hasNamespaces });
const PORT = 7001;

/** A UDP server that prints and echoes each datagram. */
const ECHO = `
  const socket = require('node:dgram').createSocket('udp4');
  socket.on('message', (bytes, { address, port }) => {
    console.log(bytes.toString());
    socket.send(bytes, port, address);
  });
  socket.bind(${PORT}, () => console.log('ready'));
`;

t.test(
  'a one-way partition drops packets in that direction only, until it is healed',
  needsNamespaces,
  async (t) => {
    const cleanup = new Cleanup();
    t.teardown(() => cleanup.putAway());
    const network = new NamespaceNetwork(1, machine, cleanup);
    const echo = new Child([...network.enter(0), process.execPath, '-e', ECHO]).endWith(t);
    const socket = createSocket('udp4');
    t.teardown(() => socket.close());
    const echoes: string[] = [];
    socket.on('message', (bytes) => echoes.push(bytes.toString()));
    const send = (text: string): Promise<void> =>
      new Promise((sent) => socket.send(text, PORT, network.addresses[0], () => sent()));
    /** Once this marker is echoed, every earlier datagram has arrived or is lost. */
    const marked = async (text: string): Promise<void> => {
      await send(text);
      while (!echoes.includes(text)) await once(socket, 'message');
    };
    t.equal(await echo.line(0), 'ready');

    const there = { from: network.clients, to: 0 };
    const back = { from: 0, to: network.clients };
    await marked('first');
    network.cut([back]);
    await send('heard only');
    t.equal(await echo.line(1), 'first');
    t.equal(await echo.line(2), 'heard only');
    network.join([back]);
    network.cut([there]);
    await send('lost');
    network.heal();
    await marked('last');
    t.equal(await echo.line(3), 'last');
    t.strictSame(echoes, ['first', 'last']);
  },
);

t.test('cleanup removes the links and namespaces', needsNamespaces, async (t) => {
  const cleanup = new Cleanup();
  new NamespaceNetwork(2, machine, cleanup);
  const ours = (text: string): boolean => text.includes(`kv${process.pid}`);
  t.ok(ours(run('ip', ['link'])));
  t.match(run('ip', ['netns', 'list']), `kvorum-chaos-${process.pid}-1`);
  cleanup.putAway();
  t.notOk(ours(run('ip', ['link'])));
  t.notMatch(run('ip', ['netns', 'list']), `kvorum-chaos-${process.pid}`);
});

t.test(
  'a new network can be created while processes of the previous one still run',
  needsNamespaces,
  async (t) => {
    for (let round = 0; round < 3; round += 1) {
      const cleanup = new Cleanup();
      const network = new NamespaceNetwork(1, machine, cleanup);
      const child = new Child([...network.enter(0), 'sleep', '60']).endWith(t);
      await once(child.process, 'spawn');
      cleanup.putAway();
      t.notMatch(run('ip', ['link']), `kv${process.pid}n0`);
    }
  },
);
