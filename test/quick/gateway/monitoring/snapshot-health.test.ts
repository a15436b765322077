/** A member that waits for a snapshot reports that to its health checks. */

import t from 'tap';
import { AuthService } from '../../../../src/etcd/schema/auth.ts';
import { HealthService } from '../../../../src/etcd/schema/health.ts';
import { KVService } from '../../../../src/etcd/schema/kv.ts';
import { PacedClient } from '../../../support/conformance/paced-client.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';

const [SERVING, NOT_SERVING] = [1, 2];

t.test('during a long transfer a member is alive but not ready, and its reads wait', async (t) => {
  const { port, member } = await startInProcess(t);
  const grpc = new PacedClient(`127.0.0.1:${port}`);
  t.teardown(() => grpc.close());
  const health = async () => [
    (await fetch(`http://127.0.0.1:${port}/livez`)).status,
    (await fetch(`http://127.0.0.1:${port}/readyz`)).status,
    (await grpc.call(HealthService.Check, {})).status,
  ];
  Object.defineProperty(member.snapshotWait, 'isLong', { value: true, configurable: true });
  const reads = [
    grpc.call(KVService.Range, { key: Buffer.from('a') }),
    grpc.call(AuthService.UserList, {}),
  ];
  t.strictSame(await health(), [200, 503, NOT_SERVING]);
  delete member.snapshotWait.isLong;
  await t.resolves(Promise.all(reads));
  t.strictSame(await health(), [200, 200, SERVING]);
});
