/** A recipe ignores the keys under its name that are not its own. */

import t from 'tap';
import { createWorkQueue } from '../../../../src/client/recipes/work-queue.ts';
import {
  createElection,
  createLock,
  createQueue,
  registerService,
  resolveService,
  watchService,
} from '../../../../src/kvorum.ts';
import { keysBelow } from '../../../support/client/recipes/embedded.ts';
import { clientOf } from '../../../support/node/admit/auth-fixture.ts';
import { clusterFor } from '../../../support/test-cluster.ts';

const client = clientOf(t, (await clusterFor(t, 1)).endpoints);

t.test('an election has only its own candidates', async (t) => {
  const db = createElection(client, 'db');
  await client.put('db/config', 'data');
  await createElection(client, 'db/backup').campaign('nested');
  t.equal(await db.leader(), undefined);
  const observer = db.observe()[Symbol.asyncIterator]();
  const observed = observer.next();
  const first = await db.campaign('first');
  t.equal(`${(await observed).value.value}`, 'first');
  await createElection(client, 'db/later').campaign('nested');
  const second = db.campaign('second');
  await keysBelow(client, 'db', 5);
  t.equal(`${(await db.leader())?.value}`, 'first');
  const { revision } = await client.put('mark', '');
  await first.resign();
  t.ok((await second).revision > revision, 'the second has waited for the first');
  t.equal(`${(await observer.next()).value.value}`, 'second');
  await observer.return?.();
});

t.test('a lock excludes only its own contenders, among any number of other keys', async (t) => {
  const keys = Array.from({ length: 300 }, (_, at) => [`users/.${at}`, `users/-/${at}`]).flat();
  await Promise.all(keys.map((key) => client.put(key, '')));
  await createLock(client, 'users/avatar').acquire();
  const lock = createLock(client, 'users');
  const held = await lock.tryAcquire();
  t.ok(held);
  await createLock(client, 'users/email').acquire();
  t.equal(await lock.tryAcquire(), undefined);
  await held?.release();
  await t.resolves(lock.acquire());
});

t.test('a holder that detaches the lease from its key still excludes others', async (t) => {
  await client.put('noted/config', '');
  const lock = createLock(client, 'noted');
  const held = await lock.acquire();
  await client.put(held.key, 'owner');
  t.equal(await lock.tryAcquire(), undefined);
  t.equal(`${(await createElection(client, 'noted').leader())?.value}`, 'owner');
});

t.test('a queue takes only its own items', async (t) => {
  const [queue, nested] = ['q', 'q/0000'].map((name) => createQueue(client, name));
  for (let count = 0; count < 20; count += 1) await nested.add('nested');
  await client.put('q/-config', 'data');
  t.equal(await queue.tryTake(), undefined);
  const taken = queue.take();
  await queue.add('own', 7);
  t.equal(`${(await taken).value}`, 'own');
  t.equal((await client.range('q/', { prefix: true })).count, 21);
});

t.test('a work queue takes only its own jobs', async (t) => {
  await createWorkQueue(client, 'app/jobs', {}).add('nested');
  t.equal(await createWorkQueue(client, 'app', {}).tryTake(), undefined);
});

t.test('a service has only its own instances', async (t) => {
  await registerService(client, 'web/admin', { address: 'a:1' });
  const watch = watchService(client, 'web');
  t.equal((await watch.next()).value?.size, 0);
  await registerService(client, 'web/admin', { address: 'a:2' });
  await registerService(client, 'web', { address: 'http://b:1/path' });
  t.strictSame([...((await watch.next()).value?.keys() ?? [])], ['http://b:1/path']);
  t.strictSame([...(await resolveService(client, 'web')).keys()], ['http://b:1/path']);
  await watch.return();
});
