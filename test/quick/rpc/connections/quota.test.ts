/** A port with many connections takes another only while memory is free. */

import t from 'tap';
import {
  CONNECTIONS_FREE_BYTES_MIN,
  CONNECTIONS_UNCHECKED,
  TLS_GROWTH_BYTES,
} from '../../../../include/memory.ts';
import { ErrorCode } from '../../../../include/rpc.ts';
import { ConnectionQuota } from '../../../../src/rpc/connections/quota.ts';

t.test('low memory refuses only the connections beyond the unchecked ones', async (t) => {
  let freeBytes = CONNECTIONS_FREE_BYTES_MIN - 1;
  const max = { inAll: Infinity, perAddress: Infinity };
  const quota = new ConnectionQuota(max, undefined, () => freeBytes);
  const first = Array.from({ length: CONNECTIONS_UNCHECKED }, () => quota.acquire('a'));
  t.strictSame(first.filter(Boolean), []);
  t.match(quota.acquire('b'), {
    code: ErrorCode.TooManyConnections,
    message: 'no memory for more than 1000 connections: reuse connections',
  });
  t.equal(quota.acquire('member', true), undefined);
  quota.release('member');
  quota.release('a');
  t.equal(quota.acquire('b'), undefined, 'a refused connection is not counted');
  freeBytes += 1;
  t.equal(quota.acquire('b'), undefined);
});

t.test('a TLS connection also needs the memory by which all may grow', async (t) => {
  let freeBytes = CONNECTIONS_FREE_BYTES_MIN + 1_001 * TLS_GROWTH_BYTES - 1;
  const max = { inAll: Infinity, perAddress: Infinity };
  const quota = new ConnectionQuota(max, undefined, () => freeBytes);
  for (let count = 0; count < 1_000; count += 1) quota.acquire('a', false, true);
  t.equal(quota.acquire('a', false, true)?.code, ErrorCode.TooManyConnections);
  freeBytes += 1;
  t.equal(quota.acquire('a', false, true), undefined);
});
