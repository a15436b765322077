/** Parsing of /v2/keys requests, and the order in which errors are reported. */

import t from 'tap';
import { NO_V2_TIME, V2Method } from '../../../../include/kvstore.ts';
import { type KeysErrorCode, RequestError } from '../../../../src/gateway/v2/errors.ts';
import { type KeysMethod, readKeysRequest } from '../../../../src/gateway/v2/keys-request.ts';
import { treePut } from '../../../support/kvstore/v2/tree-requests.ts';

const PUT = treePut('/a', '', { time: NO_V2_TIME });

t.test('omitted parameters have their default values', async (t) => {
  const path = '/a';
  const read = { path, isRecursive: false, isLinearizable: false };
  t.strictSame(readKeysRequest('GET', path, '', ''), { kind: 'read', read });
  t.strictSame(readKeysRequest('GET', path, 'sorted=true', ''), { kind: 'read', read });
  t.strictSame(readKeysRequest('PUT', path, '', ''), { kind: 'write', write: PUT, isQuiet: false });
});

const writes: readonly (readonly [KeysMethod, query: string, body: string, fields: object])[] = [
  ['PUT', 'value=1', 'value=%FF', { value: Buffer.from([0xff]) }],
  ['PUT', 'dir=T&ttl=10', '', { isDirectory: true, ttlSeconds: 10 }],
  ['PUT', 'ttl=', '', {}],
  ['PUT', 'ttl=18446744073709551615', '', { ttlSeconds: 250_000_000_000 }],
  ['PUT', 'refresh=1&ttl=0', '', { isRefresh: true, ttlSeconds: 0 }],
  ['PUT', 'prevExist=false&prevIndex=7', '', { prevExist: false, prevIndex: 7 }],
  ['PUT', 'prevIndex=9223372036854775808', '', { prevIndex: Number.MAX_SAFE_INTEGER }],
  ['POST', '', 'value=x', { method: V2Method.Post, value: Buffer.from('x') }],
  ['DELETE', 'recursive=true', '', { method: V2Method.Delete, isRecursive: true }],
];
for (const [method, query, body, fields] of writes) {
  t.test(`${method} "${query}" "${body}" parses to the expected write`, async (t) => {
    const request = readKeysRequest(method, '/a', query, body);
    t.strictSame(request, { kind: 'write', write: { ...PUT, ...fields }, isQuiet: false });
  });
}

t.test('only a plain GET waits', async (t) => {
  const request = readKeysRequest('GET', '/a', 'wait=true&waitIndex=5&stream=1', '');
  const wait = { path: '/a', isRecursive: false, fromIndex: 5 };
  t.strictSame(request, { kind: 'wait', wait, isStream: true });
  t.match(readKeysRequest('GET', '/a', 'wait=true&quorum=true', ''), { kind: 'read' });
  t.match(readKeysRequest('HEAD', '/a', 'quorum=true', ''), { read: { isLinearizable: false } });
});

const refused: readonly (readonly [
  KeysMethod,
  query: string,
  code: KeysErrorCode,
  cause: string,
])[] = [
  ['GET', 'a=%zz', 210, 'invalid URL escape "%zz"'],
  ['GET', 'prevIndex=x&waitIndex=x', 203, 'invalid value for "prevIndex"'],
  ['GET', 'waitIndex=18446744073709551616', 203, 'invalid value for "waitIndex"'],
  ['GET', 'recursive=', 209, 'invalid value for "recursive"'],
  ['GET', 'sorted=yes', 209, 'invalid value for "sorted"'],
  ['GET', 'quorum=2', 209, 'invalid value for "quorum"'],
  ['GET', 'stream=x', 209, 'invalid value for "stream"'],
  ['PUT', 'dir=x', 209, 'invalid value for "dir"'],
  ['HEAD', 'wait=true', 209, '"wait" can only be used with GET requests'],
  ['PUT', 'prevValue=', 201, '"prevValue" cannot be empty'],
  ['PUT', 'noValueOnSuccess=x', 209, 'invalid value for "noValueOnSuccess"'],
  ['PUT', 'ttl=-1', 202, 'invalid value for "ttl"'],
  ['PUT', 'prevExist=', 209, 'invalid value for prevExist'],
  ['PUT', 'refresh=x', 209, 'invalid value for refresh'],
  ['PUT', 'refresh=true&ttl=1&value=x', 211, 'A value was provided on a refresh'],
  ['PUT', 'refresh=true&ttl=', 212, 'No TTL value set'],
];
for (const [method, query, errorCode, cause] of refused) {
  t.test(`${method} "${query}" is rejected with ${errorCode}`, async (t) => {
    const error = new RequestError(errorCode, cause);
    t.throws(() => readKeysRequest(method, '/a', query, ''), error);
  });
}
