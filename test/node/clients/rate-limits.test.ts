/** A member enforces rate limits on native and etcd clients. */

import t from 'tap';
import type { CoreClient } from '../../../include/client.ts';
import { LIMITS } from '../../../include/limits.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { metricsText } from '../../../src/gateway/monitoring/metrics-text.ts';
import { addUser, clientOf, enableAuth, PASSWORD } from '../admit/auth-fixture.ts';
import { http, startStage, untilReport } from './stage.ts';

/** After one request, this limit stays exceeded for a minute. */
const TINY = { bytesPerSecond: 1 };
const VALUE = 'v'.repeat(100);

const metricsOf = async (client: CoreClient) => metricsText((await client.metrics()).families);

t.test('a native client is slowed, and its writes keep their order', async (t) => {
  const { client } = await startStage(t);
  await client.setRateLimit({ prefix: 'slow/' }, { requestsPerSecond: 20 });
  const startedMs = performance.now();
  const keys = Array.from({ length: 60 }, (_, slot) => (slot % 2 === 0 ? 'slow/a' : 'free'));
  const replies = await Promise.all(keys.map((key) => client.put(key, '')));
  t.ok(performance.now() - startedMs >= 490, '10 requests wait beyond the burst');
  t.ok(replies.every(({ revision }, slot) => revision === replies[0]!.revision + slot));
});

t.test('an exceeded limit rejects every protocol, and spares what must go on', async (t) => {
  const limits = { ...LIMITS, protectedPrefixes: ['/leases/'] };
  const { endpoint, gateways } = await startStage(t, { limits });
  const root = (await enableAuth(t, [endpoint])) as CoreClient;
  await addUser(root, 'ann', '/', '0');
  const { token } = await root.logIn('root', PASSWORD);
  const basic = { authorization: `Basic ${btoa(`root:${PASSWORD}`)}` };
  const { id } = await root.grantLease(600);
  await root.setRateLimit({ user: 'root' }, TINY);
  const { revision } = await root.put('/a', VALUE);
  await root.put('/leases/a', VALUE);
  const message = /user "root" is limited to 1 bytes per second/;
  const put = (authorization: string) =>
    http(`${gateways[0]}/v3/kv/put`, { key: btoa('/a') }, { authorization });
  await Promise.all([
    t.rejects(root.range('/leases/', { fromKey: true }), { code: ErrorCode.RateLimited, message }),
    t.resolveMatch(put(token), /^429 .*rate limit exceeded/),
    t.resolveMatch(http(`${gateways[1]}/v2/keys/a`, undefined, basic), /^429 .*rate limit/),
    root.keepAliveLease(id).then(() => root.revokeLease(id)),
    root.get('health'),
    root.compact(revision),
  ]);
  t.match(await put((await root.logIn('ann', PASSWORD)).token), /^200/);
  t.match(await metricsOf(root), /exceeded_total{scope="user",target="root",mode="enforce"} [1-9]/);
  await root.deleteRateLimit({ user: 'root' });
  t.match(await put(token), /^200/);

  await root.setRateLimit({ prefix: 'secret/' }, TINY);
  const ann = clientOf(t, [endpoint], { user: 'ann', password: PASSWORD });
  await t.rejects(ann.put('secret/a', VALUE), { code: ErrorCode.PermissionDenied });
  await t.resolves(root.put('secret/a', VALUE), 'a denied request uses none of the rate');
});

t.test('a log-only limit counts and logs, and rejects nothing', async (t) => {
  const { client } = await startStage(t);
  await client.setRateLimit({ prefix: 'a' }, { ...TINY, watchesMax: 1, isLogOnly: true });
  await Promise.all([1, 2, 3].flatMap(() => [client.put('a', VALUE), client.watch('a').created]));
  t.match(await metricsOf(client), /exceeded_total{.*mode="log-only"} [2-4]/);
  const { events } = await client.logTail();
  t.match(events.find(({ event }) => event === 'rate limit exceeded')?.fields, '127.0.0.1');
});

t.test('a limit on watches counts older ones, and frees those that end', async (t) => {
  const { client, endpoint, gateways } = await startStage(t);
  const other = clientOf(t, [endpoint]);
  await other.watch('/w/1').created;
  const wait = await fetch(`http://${gateways[0]}/v2/keys/w/2?wait=true`);
  const own = client.watch('/w/3');
  await own.created;
  await client.setRateLimit({ prefix: '/w/' }, { watchesMax: 3 });
  const tooMany = { code: ErrorCode.TooManyWatches, message: /3 open watches/ };
  await t.rejects(client.watch('/w/4').created, tooMany);
  await Promise.all([other.close(), own.close(), client.v2.put('/w/2', ''), wait.text()]);
  await untilReport(client, ({ watchCount }) => watchCount === 0);
  for (const key of ['/w/4', '/w/5', '/w/6', '/other']) await client.watch(key).created;
  await t.rejects(client.watch('/w/7').created, tooMany);
});
