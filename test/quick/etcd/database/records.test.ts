/** The records of etcd's database are encoded to fixed bytes, which etcd's members hash. */

import t from 'tap';
import { LEASE_TTL_SECONDS_MAX } from '../../../../include/lease.ts';
import {
  encodeAlarm,
  encodeLease,
  encodeRole,
  encodeUser,
} from '../../../../src/etcd/database/encode.ts';

t.test('leases, users, roles and alarms have a fixed encoding', async (t) => {
  const lease = { id: -1n, ttlSeconds: 300, remainingSeconds: 0 };
  const permission = { key: Buffer.from('k'), rangeEnd: Buffer.alloc(0), isDenial: false };
  const table: readonly (readonly [Buffer, string])[] = [
    [encodeLease(lease), '08ffffffffffffffffff01 10ac02'],
    [encodeLease({ id: 1n, ttlSeconds: 5, remainingSeconds: 4 }), '0801 1005 1804'],
    [encodeUser('u', 'h', ['a', 'b']), '0a0175 120168 1a0161 1a0162 2200'],
    [encodeUser('u', '', []), '0a0175 22020801'],
    [encodeRole('r', [{ ...permission, type: 0 }]), '0a0172 1203 12016b'],
    [encodeRole('r', [{ ...permission, type: 2 }]), '0a0172 1205 0802 12016b'],
    [encodeAlarm(2n ** 63n, 1), '0880808080808080808001 1001'],
  ];
  for (const [bytes, hex] of table) t.equal(bytes.toString('hex'), hex.replaceAll(' ', ''));
});

t.test('a lease TTL above 32 bits is not truncated', async (t) => {
  const lease = { id: 1n, ttlSeconds: LEASE_TTL_SECONDS_MAX, remainingSeconds: 0 };
  t.equal(encodeLease(lease).toString('hex'), '08011080b4c4c321');
});
