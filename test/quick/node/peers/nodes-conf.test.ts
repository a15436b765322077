import t from 'tap';
import { NodeFault } from '../../../../include/node.ts';
import { nodeOf, parseNodesConf } from '../../../../src/node/peers/nodes-conf.ts';
import { rosterOfNodes } from '../../../../src/node/peers/roster.ts';
import { readAddresses } from '../../../../src/server/settings/addresses.ts';
import { DEFAULT_SETTINGS } from '../../../../src/server/settings/settings.ts';

const refused: readonly (readonly [name: string, text: string, message: string])[] = [
  ['a line of two fields', '0 127.0.0.1', 'c:1: the line has only 2 of 3 fields'],
  ['a non-numeric id', '# x\nzero 127.0.0.1 7001', 'c:2: "zero" is not a node id'],
  ['a negative id', '-1 127.0.0.1 7001', 'c:1: "-1" is not a node id'],
  ['an id beyond u32', '4294967295 127.0.0.1 7001', 'c:1: "4294967295" is not a node id'],
  [
    'an invalid address',
    '0 not/a/host 7001',
    'c:1: "not/a/host" is not an IP address or host name',
  ],
  ['a mistyped IPv4 address', '0 127.0.0.256 7001', 'c:1: "127.0.0.256" is not an IP address'],
  ['port 0', '0 127.0.0.1 0', 'c:1: "0" is not a port'],
  ['port 65536', '0 127.0.0.1 65536', 'c:1: "65536" is not a port'],
  ['an unknown attribute', '0 127.0.0.1 7001 colour=red', 'c:1: unknown attribute "colour=red"'],
  [
    'an unknown role',
    '0 127.0.0.1 7001 role=king',
    'c:1: role "king" is neither voter nor learner',
  ],
  ['a bad client port', '0 127.0.0.1 7001 client=x', 'c:1: client port "x" is not a number'],
  [
    'one port for both uses',
    '0 127.0.0.1 7001 client=7001',
    'c:1: port 7001 is both the native port and the client port',
  ],
  ['an id used twice', '0 a 1\n0 b 1', 'c:2: id 0 is already used on line 1'],
  [
    'an address and port used twice',
    '0 h 7001\n\n1 H 7001',
    'c:3: port 7001 of H is already used on line 1',
  ],
  [
    'a client port used twice',
    '0 h 1 client=9\n1 h 2 client=9',
    'c:2: client port 9 of h is already used on line 1',
  ],
  ['no node at all', '# nobody\n', 'c: no voting node'],
  ['learners only', '0 h 1 role=learner', 'c: no voting node'],
  [
    '65 nodes',
    Array.from({ length: 65 }, (_, i) => `${i} h ${i + 1}`).join('\n'),
    'c: 65 nodes; list at most 64',
  ],
];

for (const [name, text, message] of refused) {
  t.test(`${name} is rejected with its location and the reason`, async (t) => {
    try {
      parseNodesConf('c', text);
      t.fail('it was taken');
    } catch (error) {
      t.type(error, NodeFault);
      t.match((error as Error).message, message);
    }
  });
}

t.test(
  'nodes are sorted by id with their attributes; comments and blanks are ignored',
  async (t) => {
    const text =
      '# a cluster\n2 b.example 7000 role=learner # late\n\n 0\t::1 7001 client=2379\r\n';
    const config = parseNodesConf('c', text);
    t.strictSame(config.nodes, [
      { id: 0, address: '::1', port: 7001, role: 'voter', clientPort: 2379, line: 4 },
      { id: 2, address: 'b.example', port: 7000, role: 'learner', clientPort: undefined, line: 2 },
    ]);
    t.equal(nodeOf(config, 2).port, 7000);
  },
);

t.test('an unlisted id is rejected with the listed ids', async (t) => {
  const config = parseNodesConf('c', '0 h 1\n5 h 2');
  t.throws(() => nodeOf(config, 3), { message: 'c: no node with id 3; choose one of 0, 5' });
});

t.test(
  'the cluster id depends on members alone, not on order, comments or attributes',
  async (t) => {
    const id = (text: string) => parseNodesConf('c', text).clusterId;
    t.equal(id('0 h 1\n1 h 2'), id('# x\n1 H 2 client=5\n0 h 1'));
    t.not(id('0 h 1\n1 h 2'), id('0 h 1\n1 h 3'));
  },
);

t.test('several nodes may have client port 0, which is not advertised', async (t) => {
  const { nodes } = parseNodesConf('c', '0 h 7000 client=0\n1 h 7001 client=0\n');
  t.strictSame(
    nodes.map(({ clientPort }) => clientPort),
    [0, 0],
  );
  t.ok(rosterOfNodes(nodes).members.every(({ clientPort }) => clientPort === undefined));
});

t.test('the client address may be a Unix socket', async (t) => {
  const { nodes } = parseNodesConf('c', '0 h 7000 client=unix:///run/k.sock\n');
  t.match(nodes, [{ clientPath: '/run/k.sock', clientPort: undefined }]);
  const { listenClientUrls } = readAddresses(DEFAULT_SETTINGS, nodes[0]!, undefined);
  t.strictSame(listenClientUrls, [{ host: 'unix:/run/k.sock', port: 0 }]);
  t.throws(() => parseNodesConf('c', '0 h 7000 client=unix://\n'), NodeFault);
});

t.test('spacing, letter case, line ends and host:port do not change the cluster', async (t) => {
  const clean = '0 a.example 7001 client=2379\n1 ::1 7002 role=learner\n';
  const variants = [
    '0 a.example:7001 client=2379\n1 [::1]:7002 role=learner\n',
    '0 a.example 7001 Client=2379\n1 [::1] 7002 ROLE=Learner',
    '0\ta.example\u00a07001 client = 2379 \r1 ::1 7002 role= learner\r',
    `\ufeff${clean.replaceAll('\n', '\r\n')}`,
  ];
  for (const text of variants) t.strictSame(parseNodesConf('c', text), parseNodesConf('c', clean));
  t.throws(() => parseNodesConf('c', '0 a:7001 7002'), /c:1: unknown attribute "7002"/);
  t.throws(() => parseNodesConf('c', '0 ::1:7001'), /c:1: the line has only 2 of 3 fields/);
  t.match(parseNodesConf('c', '0 h 1 client=unix:///A=b').nodes, [{ clientPath: /^\/A=b$/ }]);
});
