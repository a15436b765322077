/** Writes the data of a record, with the client of any release. */

import { PermissionType } from '../../../include/auth.ts';
import type { AdminRequests, Client } from '../../../include/client.ts';
import { DELETE_AT_ONCE_KEYS_MAX } from '../../../include/deletion.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { COMPACTED_REVISION, READER_LOGIN, ROOT_LOGIN } from './contents.ts';

/** Long enough that no recorded lease expires during a test. */
const LEASE_SECONDS = 1_000_000;

/** The prefix that `fillQuota` limits. */
export const QUEUE = 'queue/';

/** Writes keys, their history and leases. */
export async function writeKeys(client: Client): Promise<void> {
  for (let count = 0; count < 8; count += 1) await client.put('counter', String(count));
  await client.compact(COMPACTED_REVISION, { physical: true });
  await client.put('app/text', 'grüße 世界\n');
  await client.put('app/empty', '');
  await client.put(Buffer.from([0, 1, 0xfe, 0xff]), Buffer.from([0xff, 0, 0x80]));
  await client.put('several pages', 'abcdefghij'.repeat(900));
  await client.txn({ then: ['a', 'b', 'c'].map((name) => ({ put: `txn/${name}`, value: name })) });
  await client.delete('txn/b');
  const { id } = await client.grantLease(LEASE_SECONDS);
  for (const name of ['a', 'b']) await client.put(`leased/${name}`, name, { lease: id });
  await client.grantLease(LEASE_SECONDS + 1);
}

/** Writes what 0.1 lacks, and enables authentication. */
export async function writeNewerParts(client: Client): Promise<void> {
  for (const length of [1_901, 3_000]) await client.put('k'.repeat(length), 'long key');
  await client.v2.put('/dir/file', 'v2 value');
  await client.v2.put('/empty', '', { directory: true });
  await client.v2.post('/queue', 'in order');
  for (const { user, password } of [ROOT_LOGIN, READER_LOGIN]) {
    await client.addUser(user, { password });
    await client.addRole(user);
    await client.grantRole(user, user);
  }
  await client.grantPermission('reader', 'app/', { prefix: true, type: PermissionType.Read });
  await client.grantPermission('reader', 'app/empty', { type: PermissionType.Read, denies: true });
  await client.enableAuth();
}

/** Deletes a v2 directory that is too large for one step. Deep paths keep the log short. */
export async function deleteLargeDirectory(client: Client): Promise<void> {
  const depth = 50;
  for (let branch = 0; branch * depth <= DELETE_AT_ONCE_KEYS_MAX; branch += 1) {
    await client.v2.put(`/large/${branch}${'/d'.repeat(depth)}`, '');
  }
  await client.v2.delete('/large', { recursive: true });
}

/** Fills a quota, and tries the writes of a work queue that only some releases admit. */
export async function fillQuota(client: Client & AdminRequests): Promise<void> {
  const attempt = (write: Promise<unknown>): Promise<unknown> =>
    write.catch((error) => {
      if (error.code !== ErrorCode.QuotaExceeded) throw error;
    });
  for (const key of ['jobs/a', 'claims/a', 'jobs/b']) await client.put(QUEUE + key, '1');
  await client.setQuota(QUEUE, { hardKeys: 3 });
  // 0.4 rejects a marker.
  await attempt(client.put(`${QUEUE}claims/b`, '1'));
  // From 0.6 on, a job whose marker remains pays for no other key.
  const then = [{ delete: `${QUEUE}jobs/a` }, { put: `${QUEUE}jobs/c`, value: '1' }];
  await attempt(client.txn({ then }));
  await attempt(client.put(`${QUEUE}rejected by all`, '1'));
}
