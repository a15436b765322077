/** DNS on a cluster of processes: records expire with their lease, and survive quorum loss. */

import { Resolver } from 'node:dns/promises';
import t from 'tap';
import { registerService } from '../../src/client/recipes/services.ts';
import { createCluster } from '../support/cluster/processes.ts';
import { freePorts } from '../support/free-ports.ts';
import { until } from '../support/wait.ts';

t.setTimeout(60_000);
t.test('DNS records expire with a lease, and without quorum at --dns-stale', async (t) => {
  const cluster = await createCluster(t, { size: 4 });
  const ports = await freePorts(2);
  // The second node soon stops serving stale records.
  const stale = ['1h', '2s'];
  const flags = ports.map((port, id) => [
    ...['--listen-dns', `127.0.0.1:${port}`, '--dns-stale', stale[id]!],
  ]);
  await Promise.all(cluster.endpoints.map((_, id) => cluster.start(id, flags[id])));
  const resolvers = ports.map((port) => {
    const resolver = new Resolver({ timeout: 500, tries: 1 });
    resolver.setServers([`127.0.0.1:${port}`]);
    return resolver;
  });
  const ask = (id: number) =>
    resolvers[id]!.resolve4('web.service.kvorum').catch((error) => error.code);
  const untilAnswer = async (id: number, isMeant: (found: unknown) => boolean): Promise<void> => {
    await until(async () => isMeant(await ask(id)));
  };
  const isThere = (found: unknown): boolean => `${found}` === '10.0.0.1';
  const isGone = (found: unknown): boolean => found === 'ENOTFOUND';

  const client = cluster.client();
  const register = async (ttlSeconds: number) => {
    const lease = await client.holdLease(ttlSeconds);
    await registerService(client, 'services/web', { address: '10.0.0.1:80' }, { lease });
    await Promise.all(ports.map((_, id) => untilAnswer(id, isThere)));
    return lease;
  };
  const lease = await register(1);
  lease.stop();
  await Promise.all(ports.map((_, id) => untilAnswer(id, isGone)));

  await register(60);
  await Promise.all([cluster.kill(2), cluster.kill(3)]);
  await untilAnswer(1, (found) => found === 'ESERVFAIL');
  t.ok(isThere(await ask(0)), 'the first node serves stale records for an hour');
});
