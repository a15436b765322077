/** Request validation before a proposal. Each limit is tested at -1, 0 and +1. */

import t from 'tap';
import {
  FROM_KEY,
  KEY_BYTES_MAX,
  type PutRequest,
  type RangeRequest,
  REQUEST_BYTES_MAX,
} from '../../../../include/kvstore.ts';
import { ERRORS, ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { checkRequest } from '../../../../src/kvstore/writes/check-request.ts';
import { deleteOf, putOf, rangeOf, showError } from '../../../support/kvstore/store-requests.ts';

function show(code: ErrorCode | 0): string {
  return code === 0 ? 'fine' : showError(code);
}

const longest = 'k'.repeat(KEY_BYTES_MAX);
// As etcd counts: 18 bytes of envelope, 3 for a key of one byte, 4 before the value.
const largest = 'v'.repeat(REQUEST_BYTES_MAX - 18 - 3 - 4);

t.test('a put with an invalid key, flags or size is rejected', async (t) => {
  const table: readonly [string, PutRequest, string][] = [
    ['a key and no value', putOf('k', ''), 'fine'],
    ['no key', putOf('', 'v'), 'KeyEmpty'],
    ['no key and a wrong flag', putOf('', 'v', { ignoreValue: true }), 'KeyEmpty'],
    ['a key of nearly a whole request', putOf(longest.slice(22), ''), 'fine'],
    ['one more', putOf(longest.slice(21), ''), 'RequestTooLarge'],
    ['a longer key than any request', putOf(`${longest}k`, ''), 'KeyTooLong'],
    ['a value to ignore', putOf('k', 'v', { ignoreValue: true }), 'ValueProvided'],
    ['no value to ignore', putOf('k', '', { ignoreValue: true }), 'fine'],
    ['a lease to ignore', putOf('k', 'v', { ignoreLease: true, lease: 1n }), 'LeaseProvided'],
    ['no lease to ignore', putOf('k', 'v', { ignoreLease: true }), 'fine'],
    ['nearly the largest', putOf('k', largest.slice(1)), 'fine'],
    ['the largest', putOf('k', largest), 'fine'],
    ['a larger one', putOf('k', `${largest}v`), 'RequestTooLarge'],
    ['the largest with a flag', putOf('k', largest, { prevKv: true }), 'RequestTooLarge'],
    ['two bytes less', putOf('k', largest.slice(2), { prevKv: true }), 'fine'],
    ['the largest with a lease', putOf('k', largest.slice(2), { lease: 128n }), 'RequestTooLarge'],
    ['three bytes less', putOf('k', largest.slice(3), { lease: 128n }), 'fine'],
    ['eleven bytes less', putOf('k', largest.slice(11), { lease: -1n }), 'fine'],
    ['one more', putOf('k', largest.slice(10), { lease: -1n }), 'RequestTooLarge'],
  ];
  for (const [title, body, expected] of table) {
    t.equal(show(checkRequest({ type: FrameType.Put, body })), expected, title);
  }
});

t.test('a range or deletion with invalid bounds is rejected', async (t) => {
  const table: readonly [string, string, string, string][] = [
    ['one key', 'k', '', 'fine'],
    ['no key', '', '', 'KeyEmpty'],
    ['everything', '\0', FROM_KEY.toString('latin1'), 'fine'],
    ['behind a long key', `${longest.slice(100)}\0`, '\0', 'fine'],
    ['up to behind a long key', 'a', `${longest.slice(100)}\0`, 'fine'],
  ];
  for (const [title, key, end, expected] of table) {
    const range = checkRequest({ type: FrameType.Range, body: rangeOf(key, end) });
    t.equal(show(range), expected, title);
    const deletion = checkRequest({ type: FrameType.DeleteRange, body: deleteOf(key, end) });
    t.equal(show(deletion), expected, title);
  }
  // Only replicated requests have a size limit, as in etcd.
  const [range, body] = [rangeOf(longest), deleteOf(longest)];
  t.equal(show(checkRequest({ type: FrameType.Range, body: range })), 'fine');
  t.equal(show(checkRequest({ type: FrameType.DeleteRange, body })), 'RequestTooLarge');
  t.match(ERRORS.get(ErrorCode.KeyTooLong)?.text, `${KEY_BYTES_MAX} bytes`);
});

t.test('a range with an unknown sort order or target is rejected', async (t) => {
  // A decoder passes enums through as unchecked numbers.
  const ask = (more: object) => {
    const body: RangeRequest = { ...rangeOf('k'), ...more };
    return show(checkRequest({ type: FrameType.Range, body }));
  };
  t.equal(ask({ sortOrder: 2, sortTarget: 4 }), 'fine');
  t.equal(ask({ sortOrder: 3 }), 'InvalidSort');
  t.equal(ask({ sortTarget: 5 }), 'InvalidSort');
});

t.test('requests that have no stateless checks are accepted', async (t) => {
  const body = { revision: -5, physical: true };
  t.equal(checkRequest({ type: FrameType.Compact, body }), 0);
  t.equal(checkRequest({ type: FrameType.Status }), 0);
  t.equal(checkRequest({ type: FrameType.MoveLeader, body: { target: 1 } }), 0);
});

t.test('a rejection is returned as an ErrorCode value', async (t) => {
  t.equal(checkRequest({ type: FrameType.Put, body: putOf('', '') }), ErrorCode.KeyEmpty);
});
