/** Enabling authentication interrupts only the clients that have no permission. */

import { join } from 'node:path';
import t from 'tap';
import type { Client } from '../../../include/client.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { connect } from '../../../src/kvorum.ts';
import { Child } from '../../support/child.ts';
import { createCluster } from '../../support/cluster/processes.ts';
import { freePorts } from '../../support/free-ports.ts';
import { addUser, PASSWORD } from '../../support/node/admit/auth-fixture.ts';
import { needs } from '../../support/requirements.ts';
import { createAuthority } from '../../support/tls/authority.ts';
import { nextPoll, until } from '../../support/wait.ts';

t.setTimeout(240_000);

/** The common name of each kind of client, and the user that it logs in as. */
const PERMITTED = {
  certificate: { name: 'ann', user: undefined },
  password: { name: 'no-user', user: 'ann' },
} as const;

t.test('watches, locks and writes of permitted users outlast it', needs('etcdctl'), async (t) => {
  const authority = createAuthority(join(t.testdir({ ca: {} }), 'ca'));
  const server = authority.issue('server');
  const ports = await freePorts(3);
  const cluster = await createCluster(t, {
    flags: [
      ...['--cert-file', server.certFile, '--key-file', server.keyFile],
      ...['--trusted-ca-file', authority.caFile, '--client-cert-auth'],
    ],
    attributes: Object.fromEntries(ports.map((port, id) => [id, `client=${port}`])),
  });
  await Promise.all(
    ports.map(async (_, id) => (await cluster.start(id)).logged('gateway started')),
  );
  const issued = new Map(
    ['root', 'ann', 'no-user'].map((name) => [name, authority.issue(name, { names: '' })]),
  );
  const library = (name: string, user?: string) => {
    const { certFile, keyFile } = issued.get(name)!;
    const tls = { certFile, keyFile, trustedCaFile: authority.caFile };
    const login = user === undefined ? {} : { user, password: PASSWORD };
    const client = connect(cluster.endpoints, { tls, requestTimeoutMs: 60_000, ...login });
    t.teardown(() => client.close());
    return client;
  };
  const etcdctl = (port: number, name: string, ...args: string[]) => {
    const { certFile, keyFile } = issued.get(name)!;
    const child = new Child([
      ...['etcdctl', `--endpoints=https://127.0.0.1:${port}`, '--dial-timeout=60s'],
      ...['--cacert', authority.caFile, '--cert', certFile, '--key', keyFile],
      ...args,
    ]);
    t.teardown(() => child.stop('SIGKILL'));
    return child;
  };
  const root = library('root');
  const startRevision = (await root.put('a', 'before')).revision;
  const watchA = ['watch', 'a', `--rev=${startRevision}`];

  const kinds = await Promise.all(
    Object.entries(PERMITTED).map(async ([kind, { name, user }]) => {
      const client = library(name, user);
      const lock = await client.lock(`a-${kind}`);
      const watch = client.watch('a');
      await watch.created;
      // etcdctl 3.4 never sends a token on a connection that it opened without one.
      const watchers = user ? [] : ports.map((port) => etcdctl(port, name, ...watchA));
      return { kind, client, lock, watch, watchers };
    }),
  );
  const unknownUser = etcdctl(ports[0]!, 'no-user', ...watchA);
  const strangersWatch = library('no-user').watch('a');
  await strangersWatch.created;
  const all = [unknownUser, ...kinds.flatMap(({ watchers }) => watchers)];
  await until(() => all.every(({ output }) => output.includes('before')), { pause: nextPoll });

  await addUser(root, 'root');
  await addUser(root, 'ann', 'a', 'b');
  const write = (client: Client) => client.put('a-write', '');
  // Root's write follows its request into the log, before the leader has applied that.
  await t.resolves(
    Promise.all([root.enableAuth(), write(root), ...kinds.map(({ client }) => write(client))]),
  );
  await root.put('a', 'after');

  for (const { kind, lock, watch, watchers } of kinds) {
    const { value } = await watch[Symbol.asyncIterator]().next();
    t.equal(String(value?.events[0]?.kv.value), 'after', `the library's watch, by ${kind}`);
    t.equal(lock.lost.aborted, false, `the lock, by ${kind}`);
    await lock.release();
    for (const watcher of watchers) {
      await until(() => watcher.output.includes('after') || !watcher.isRunning, {
        pause: nextPoll,
      });
      t.equal(watcher.output, 'PUT\na\nbefore\nPUT\na\nafter\n', `etcdctl's watch, by ${kind}`);
    }
  }
  await t.rejects(strangersWatch[Symbol.asyncIterator]().next(), { code: ErrorCode.UserEmpty });
  // etcdctl has opened a new stream, at which point a client with a password logs in.
  t.match(await unknownUser.outcome(), { output: /before\n$/, errorOutput: 'permission denied' });
});
