/** Parsing and formatting endpoints. */

import t from 'tap';
import { ErrorCode } from '../../../../include/rpc.ts';
import { createClient } from '../../../../src/client/create-client.ts';
import { formatEndpoint, parseEndpoint } from '../../../../src/client/routing/endpoint.ts';

const good = [
  ['127.0.0.1:7001', '127.0.0.1', 7001, '127.0.0.1:7001'],
  ['localhost:1', 'localhost', 1, 'localhost:1'],
  ['http://10.0.0.1:65535', '10.0.0.1', 65_535, '10.0.0.1:65535'],
  ['https://10.0.0.1:7001', '10.0.0.1', 7001, '10.0.0.1:7001'],
  ['HTTP://node-a.example:7001/', 'node-a.example', 7001, 'node-a.example:7001'],
  ['[::1]:7001', '::1', 7001, '[::1]:7001'],
  ['http://[fe80::1%eth0]:7001', 'fe80::1%eth0', 7001, '[fe80::1%eth0]:7001'],
  [' 127.0.0.1:7001 ', '127.0.0.1', 7001, '127.0.0.1:7001'],
] as const;
for (const [text, host, port, name] of good) {
  t.test(`${text} is a valid endpoint`, async (t) => {
    t.strictSame(parseEndpoint(text), { host, port, name });
  });
}

const bad = [
  '',
  'localhost',
  ':7001',
  '127.0.0.1:',
  '127.0.0.1:0',
  '127.0.0.1:65536',
  '127.0.0.1:7x',
  '::1:7001',
  '[::1]',
  'ftp://127.0.0.1:7001',
  'unix://',
  'unix:/tmp/socket',
  'a b:7001',
];
for (const text of bad) {
  t.test(`${JSON.stringify(text)} is rejected`, async (t) => {
    t.throws(() => parseEndpoint(text), { code: ErrorCode.BadEndpoint });
    t.throws(() => createClient({ endpoints: [text] }), { code: ErrorCode.BadEndpoint });
  });
}

t.test('connect rejects an empty endpoint list and one that is too long', async (t) => {
  t.throws(() => createClient({ endpoints: [] }), { code: ErrorCode.BadEndpoint });
  const many = Array.from({ length: 257 }, (_, i) => `10.0.0.1:${i + 1}`);
  t.throws(() => createClient({ endpoints: many }), { code: ErrorCode.BadEndpoint });
});

t.test('duplicate endpoints are merged', async (t) => {
  const client = createClient({ endpoints: ['localhost:1', 'http://localhost:1', 'localhost:2'] });
  t.strictSame(client.endpoints, ['localhost:1', 'localhost:2']);
  await client.close();
});

t.test('a Unix domain socket is an endpoint without a port', async (t) => {
  for (const path of ['/run/kvorum.sock', 'kvorum.sock', '/a b:1']) {
    const name = `unix://${path}`;
    const endpoint = parseEndpoint(name);
    t.strictSame(endpoint, { host: `unix:${path}`, port: 0, name });
    t.equal(formatEndpoint(endpoint.host, endpoint.port), name);
  }
});
