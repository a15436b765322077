/** v2 events are formatted byte for byte as in etcd 3.4. */

import t from 'tap';
import type { V2Event, V2Node } from '../../../../include/kvstore.ts';
import { quote, showTime } from '../../../../src/base/go-json.ts';
import { isCreation, showAction, showEvent } from '../../../../src/gateway/v2/event-json.ts';

const FILE: V2Node = {
  key: '/a',
  isDirectory: false,
  value: Buffer.from('1'),
  nodes: undefined,
  expirationMs: undefined,
  modifiedIndex: 5,
  createdIndex: 4,
};
const SET: V2Event = {
  action: 'set',
  timeMs: 1_000_000,
  node: FILE,
  prevNode: undefined,
  isRefresh: false,
};

const events: readonly (readonly [name: string, event: V2Event, text: string])[] = [
  [
    'a key with its previous node',
    { ...SET, prevNode: { ...FILE, value: Buffer.from('0') } },
    '{"action":"set","node":{"key":"/a","value":"1","modifiedIndex":5,"createdIndex":4},' +
      '"prevNode":{"key":"/a","value":"0","modifiedIndex":5,"createdIndex":4}}\n',
  ],
  [
    'the empty root',
    {
      ...SET,
      action: 'get',
      node: {
        ...FILE,
        ...{ key: '/', isDirectory: true, value: undefined, nodes: [] },
        ...{ modifiedIndex: 0, createdIndex: 0 },
      },
    },
    '{"action":"get","node":{"dir":true}}\n',
  ],
  [
    'a directory with a TTL',
    {
      ...SET,
      node: {
        ...{ ...FILE, isDirectory: true, value: undefined, nodes: [FILE, FILE] },
        expirationMs: 1_002_500,
      },
    },
    '{"action":"set","node":{"key":"/a","dir":true,"expiration":"1970-01-01T00:16:42.5Z","ttl":3,' +
      '"nodes":[{"key":"/a","value":"1","modifiedIndex":5,"createdIndex":4},' +
      '{"key":"/a","value":"1","modifiedIndex":5,"createdIndex":4}],' +
      '"modifiedIndex":5,"createdIndex":4}}\n',
  ],
  [
    'a key with no TTL left',
    { ...SET, node: { ...FILE, value: undefined, expirationMs: 1_000_000 } },
    '{"action":"set","node":{"key":"/a","expiration":"1970-01-01T00:16:40Z",' +
      '"modifiedIndex":5,"createdIndex":4}}\n',
  ],
];
for (const [name, event, text] of events) {
  t.test(`${name} is formatted as in etcd`, async (t) => {
    t.equal(showEvent(event), text);
    t.equal(showAction(event), `{"action":"${event.action}"}\n`);
  });
}

t.test('a value is quoted as its text is, whatever its bytes and its length', async (t) => {
  const ascii = Buffer.from(Array.from({ length: 0x80 }, (_, code) => code));
  const values = [
    ...[Buffer.alloc(0), ascii, Buffer.from('\\b\\\\f'), Buffer.from('é\u2028<'), Buffer.of(0xff)],
    ...[10_922, 10_923, 70_000].map((length) => Buffer.alloc(length, '<')),
  ];
  const nodes = values.map((value) => ({ ...FILE, value }));
  const shown = showEvent({
    ...SET,
    node: { ...FILE, value: undefined, isDirectory: true, nodes },
  });
  const indexes = '"modifiedIndex":5,"createdIndex":4}';
  const files = values.map((value) => `{"key":"/a","value":${quote(value.toString())},${indexes}`);
  t.equal(
    typeof shown === 'string' ? undefined : shown.join(''),
    `{"action":"set","node":{"key":"/a","dir":true,"nodes":[${files.join(',')}],${indexes}}\n`,
  );
});

t.test('only a create, or a set without a previous node, is a creation', async (t) => {
  t.ok(isCreation(SET));
  t.ok(isCreation({ ...SET, action: 'create' }));
  t.notOk(isCreation({ ...SET, prevNode: FILE }));
  t.notOk(isCreation({ ...SET, action: 'get' }));
});

t.test('strings and times are formatted as in Go', async (t) => {
  t.equal(
    quote('<a>&"\\b\b\f\n\0é\u2028'),
    String.raw`"\u003ca\u003e\u0026\"\\b\u0008\u000c\n\u0000é\u2028"`,
  );
  t.equal(quote('plain'), '"plain"');
  t.equal(showTime(1_000_010), '1970-01-01T00:16:40.01Z');
});
