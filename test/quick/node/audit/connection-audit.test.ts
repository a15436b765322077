/** Audit lines identify the request and its principal, and contain no secrets. */

import t from 'tap';
import {
  AuthAction,
  CLUSTER,
  OpKind,
  PermissionType,
  type Principal,
} from '../../../../include/kvstore.ts';
import type { AuditLevel } from '../../../../include/node.ts';
import {
  ErrorCode,
  FrameType,
  LoginMethod,
  type OwnRequest,
  type Reply,
} from '../../../../include/rpc.ts';
import {
  deleteRequest,
  grantRequest,
  putRequest,
  rangeRequest,
  spanOf,
} from '../../../../src/client/requests/key-requests.ts';
import { AuditBuffer } from '../../../../src/node/audit/audit-buffer.ts';
import { ConnectionAudit } from '../../../../src/node/audit/connection-audit.ts';

const HEADER = { clusterId: 1n, nodeId: 0, revision: 7, term: 2 };
const ANN = { user: 'ann', authRevision: 3, isVouchedFor: false };

type Party = Exclude<Principal, undefined> | 'nobody';
type End = { readonly reply: Reply } | { readonly refusal: ErrorCode };

/** Creates a connection's audit recorder, and collects its lines. */
function keepNotes(level: AuditLevel) {
  const lines: unknown[] = [];
  const text = new AuditBuffer();
  const end = (): void => {
    lines.push(JSON.parse(`{${text.bytes.toString().slice(1)}}`));
    text.clear();
  };
  const trail = { level, begin: () => text, end, droppedCount: 0, close: async () => {} };
  return { lines, notes: new ConnectionAudit(trail, '10.0.0.9:5') };
}

/** Returns the audit lines of a request. */
function linesOf(request: OwnRequest, outcome: End, level: AuditLevel = 'reads', who: Party = ANN) {
  const { lines, notes } = keepNotes(level);
  notes.begin(1, request, who === 'nobody' ? undefined : who);
  if ('reply' in outcome) notes.responded(1, outcome.reply);
  else notes.rejected(1, outcome.refusal);
  return lines;
}

const put = (key: string | Buffer, lease = 0n): OwnRequest => ({
  type: FrameType.Put,
  body: putRequest(key, 'SECRET', { lease }),
});
const putReply: Reply = { type: FrameType.Put, body: { ...HEADER, prevKv: undefined } };
const denied: End = { refusal: ErrorCode.PermissionDenied };

const permission = {
  type: PermissionType.Read,
  isDenial: true,
  ...spanOf('a', { prefix: true }),
};
const cases: readonly (readonly [string, OwnRequest, object])[] = [
  ['a put', put('a'), { method: 'put', key: 'a' }],
  ['a put with a lease', put('a', 0x1fn), { method: 'put', key: 'a', lease: '1f' }],
  ['a key with a quote', put('a"b\\'), { method: 'put', key: 'a"b\\' }],
  ['a non-ASCII key', put('schlüssel'), { method: 'put', key: 'schlüssel' }],
  ['a key with a line feed', put('a\nb'), { method: 'put', key_base64: 'YQpi' }],
  ['a binary key', put(Buffer.from([0xff])), { method: 'put', key_base64: '/w==' }],
  [
    'a session write',
    {
      type: FrameType.Once,
      sessionHeader: { session: 1, sequence: 1, acknowledged: 0 },
      command: { type: FrameType.Put, body: putRequest('a', 'SECRET', {}) },
    },
    { method: 'put', key: 'a' },
  ],
  [
    'a range',
    { type: FrameType.Range, body: rangeRequest('a', { rangeEnd: 'b' }) },
    { method: 'get', key: 'a', range_end: 'b' },
  ],
  [
    'a deletion of all keys',
    { type: FrameType.DeleteRange, body: deleteRequest('', { prefix: true }) },
    { method: 'del', key_base64: 'AA==', range_end_base64: 'AA==' },
  ],
  [
    'a lease grant',
    { type: FrameType.LeaseGrant, body: grantRequest(10, { id: 0xabn }) },
    { method: 'lease-grant', lease: 'ab' },
  ],
  [
    'a new user',
    {
      type: FrameType.Auth,
      body: { action: AuthAction.UserAdd, user: 'bob', passwordHash: 'SECRET' },
    },
    { method: 'user-add', name: 'bob' },
  ],
  [
    'a permission grant',
    {
      type: FrameType.Auth,
      body: { action: AuthAction.RoleGrantPermission, role: 'r', permission },
    },
    {
      ...{ method: 'role-grant-permission', role: 'r', permission: 0, denies: true },
      ...{ key: 'a', range_end: 'b' },
    },
  ],
  ['a status request', { type: FrameType.Status }, { method: 'endpoint-status' }],
];
for (const [name, request, expected] of cases) {
  t.test(`${name} is logged with its identifying fields`, async (t) => {
    t.strictSame(linesOf(request, denied), [
      { user: 'ann', from: '10.0.0.9:5', ...expected, outcome: 'PermissionDenied' },
    ]);
  });
}

t.test('the line of a successful request has its revision', async (t) => {
  const line = { user: 'ann', from: '10.0.0.9:5', method: 'put', key: 'a' };
  t.strictSame(linesOf(put('a'), { reply: putReply }), [{ ...line, revision: 7, outcome: 'ok' }]);
});

t.test('a line marks the cluster principal and names no user if anonymous', async (t) => {
  t.notMatch(linesOf(put('a'), denied, 'reads', 'nobody')[0], { user: /./ });
  t.match(linesOf(put('a'), denied, 'reads', CLUSTER)[0], { cluster: true });
});

t.test('a login is logged with the claimed user and without the password', async (t) => {
  const body = {
    ...{ method: LoginMethod.Password, user: 'bob', password: 'SECRET' },
    ...{ origin: '', wantsToken: false },
  };
  const refused = linesOf({ type: FrameType.Login, body }, { refusal: ErrorCode.AuthFailed });
  const line = { user: 'bob', from: '10.0.0.9:5', method: 'login', outcome: 'AuthFailed' };
  t.strictSame(refused, [line]);
});

t.test('a transaction has the operations of the branch taken', async (t) => {
  const body = {
    compares: [],
    success: [{ kind: OpKind.Put, request: putRequest('a', 'SECRET', {}) }],
    failure: [{ kind: OpKind.Range, request: rangeRequest('b', {}) }],
  };
  const txn: OwnRequest = { type: FrameType.Txn, body };
  const end = (succeeded: boolean): End => ({
    reply: { type: FrameType.Txn, body: { ...HEADER, succeeded, results: [] } },
  });
  const ops = [{ op: 1, method: 'put', key: 'a' }];
  t.match(linesOf(txn, end(true), 'writes'), [{ method: 'txn', succeeded: true, ops }]);
  t.strictSame(linesOf(txn, end(false), 'writes'), [], 'it read, and changed nothing');
  t.match(linesOf(txn, denied), [{ ops: [...ops, { op: 2, method: 'get', key: 'b' }] }]);
});

t.test('ending a session is logged unless the connection opened it', async (t) => {
  const { lines, notes } = keepNotes('writes');
  const { SessionOpen, SessionEnd } = FrameType;
  notes.begin(1, { type: SessionOpen, body: { ttlSeconds: 60 } }, ANN);
  notes.responded(1, { type: SessionOpen, body: { ...HEADER, session: 5, ttlSeconds: 60 } });
  for (const session of [5, 6]) {
    notes.begin(2, { type: SessionEnd, body: { session } }, ANN);
    notes.responded(2, { type: SessionEnd, body: { ...HEADER, session, ended: true } });
  }
  t.match(lines, [{ method: 'session-end' }]);
  t.equal(lines.length, 1);
});

t.test('each audit level includes the lines of the lower levels', async (t) => {
  const read: OwnRequest = { type: FrameType.Range, body: rangeRequest('a', {}) };
  const found: Reply = {
    type: FrameType.Range,
    body: { ...HEADER, kvs: [], more: false, count: 0 },
  };
  const counts = (level: AuditLevel): number[] =>
    [
      linesOf(read, denied, level),
      linesOf(put('a'), { reply: putReply }, level),
      linesOf(read, { reply: found }, level),
    ].map((lines) => lines.length);
  t.strictSame(counts('refusals'), [1, 0, 0]);
  t.strictSame(counts('writes'), [1, 1, 0]);
  t.strictSame(counts('reads'), [1, 1, 1]);
});

t.test("a connection's polls of the status are logged once, and all rejections", async (t) => {
  const { lines, notes } = keepNotes('reads');
  const request = { type: FrameType.Status };
  const reply = { type: FrameType.Status, body: HEADER };
  for (const from of [undefined, undefined, '10.0.0.7', '10.0.0.7', undefined]) {
    notes.begin(1, request, ANN, from);
    notes.responded(1, reply);
  }
  notes.begin(1, request, ANN);
  notes.rejected(1, ErrorCode.InvalidAuthToken);
  t.strictSame(
    lines.map(({ from, outcome }) => `${from} ${outcome}`),
    ['10.0.0.9:5 ok', '10.0.0.7 ok', '10.0.0.7 ok', '10.0.0.9:5 InvalidAuthToken'],
  );
});
