/** The order and header revisions of the responses on a Watch stream. */

import t, { type Test } from 'tap';
import type { Client } from '../../../../include/client.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import {
  cancel,
  create,
  PROGRESS,
  show,
  WatchClient,
} from '../../../support/gateway/watch-client.ts';

const ALL = { key: Buffer.from('k'), range_end: Buffer.from('l') };
const QUIET = { key: Buffer.from('quiet') };

t.setTimeout(120_000);

async function start(t: Test): Promise<{ watches: WatchClient; client: Client }> {
  const { port, client } = await startInProcess(t);
  const watches = new WatchClient(`127.0.0.1:${port}`);
  t.teardown(() => watches.close());
  return { watches, client };
}

/** Creates a marker watch, and returns the responses up to its creation. */
async function allSaid(watches: WatchClient): Promise<string[]> {
  watches.send(create({ ...QUIET, watch_id: 99n }));
  const seen = await watches.until(({ watch_id }) => watch_id === 99n);
  return seen.slice(0, -1).map(show);
}

t.test('pipelined requests get their responses in order', async (t) => {
  const { watches, client } = await start(t);
  await client.put('k', '1');
  await client.put('k', '2');
  const { revision } = await client.put('other', '1');
  const at = (id: number): string => `${id} at ${revision}:`;
  watches.send(create(ALL), PROGRESS, cancel(0n));
  t.strictSame(await allSaid(watches), [`${at(0)} created`, `${at(-1)}`, `${at(0)} canceled`]);
  watches.send(cancel(99n), create(ALL), PROGRESS, PROGRESS);
  const told = [`${at(99)} canceled`, `${at(1)} created`, at(-1), at(-1)];
  t.strictSame(
    (await watches.until(({ watch_id }) => watch_id === -1n)).map(show),
    told.slice(0, 3),
  );
  t.strictSame([show(await watches.next())], told.slice(3));
  const twice = { ...ALL, watch_id: 5n };
  watches.send(create(twice), create(twice), PROGRESS, cancel(5n));
  t.strictSame(await allSaid(watches), [
    `${at(5)} created`,
    `${at(-1)} created canceled mvcc: duplicate watch ID provided on the WatchStream`,
    ...[at(-1), `${at(5)} canceled`],
  ]);
});

t.test('every header has the current store revision', async (t) => {
  const { watches, client } = await start(t);
  await client.put('k', '1');
  await client.put('k', '2');
  let { revision } = await client.put('other', '1');
  watches.send(create({ ...ALL, start_revision: 2 }));
  t.equal(show(await watches.next()), `0 at ${revision}: created`);
  t.equal(show(await watches.next()), `0 at ${revision}: k@2 k@3`);
  revision = (await client.put('other', '2')).revision;
  watches.send(cancel(0n));
  t.equal(show(await watches.next()), `0 at ${revision}: canceled`);
});

t.test('progress follows the events and waits for a future start revision', async (t) => {
  const { watches, client } = await start(t);
  const { revision } = await client.put('k', '1');
  watches.send(create({ ...ALL, start_revision: 2 }), PROGRESS);
  const seen = await watches.until(({ watch_id }) => watch_id === -1n);
  t.strictSame(seen.map(show), [
    ...[`0 at ${revision}: created`, `0 at ${revision}: k@2`, `-1 at ${revision}:`],
  ]);
  watches.send(create({ ...ALL, start_revision: revision + 3 }), PROGRESS);
  t.match(show(await watches.next()), `1 at ${revision}: created`);
  await watches.heard();
  for (let more = 1; more <= 3; more += 1) await client.put('k', '2');
  const later = await watches.until(({ watch_id }) => watch_id === -1n);
  t.ok((later.at(-1)?.header?.revision ?? 0) >= revision + 2);
});

t.test('progress that was requested before a watch does not overtake its events', async (t) => {
  const { watches, client } = await start(t);
  const writes = 20;
  for (let count = 0; count < writes; count += 1) await client.put('k', 'x'.repeat(200_000));
  // The second request is sent to the node after the creation, which is not confirmed yet.
  watches.send(PROGRESS, PROGRESS, create({ ...ALL, start_revision: 2 }));
  await watches.until(({ created }) => created);
  watches.send(PROGRESS);
  const seen = await watches.until(({ watch_id }) => watch_id === -1n);
  t.equal(seen.flatMap(({ events }) => events).length, writes);
});

t.test('an idle watch survives a compaction while another watch stalls its stream', async (t) => {
  const { watches, client } = await start(t);
  watches.send(create(QUIET));
  await watches.next();
  await client.put('other', 'x');
  await client.compact((await client.put('other', 'y')).revision);
  watches.send(create(ALL));
  t.equal((await watches.next()).created, true);
  // More than all buffers hold for a client that does not read.
  const large = 'x'.repeat(1_000_000);
  const writes = 30;
  for (let count = 0; count < writes; count += 1) await client.put('k', large);
  watches.send(PROGRESS);
  await client.put('quiet', 'now');
  let eventCount = 0;
  let wasAnswered = false;
  for (let quietCount = 0; eventCount < writes || quietCount === 0 || !wasAnswered;) {
    const response = await watches.next();
    if (response.canceled) throw new Error(show(response));
    if (response.watch_id === 0n) quietCount += response.events.length;
    if (response.watch_id === 1n) eventCount += response.events.length;
    if (response.watch_id !== -1n) continue;
    t.notOk(wasAnswered, 'one request gets one response');
    wasAnswered = true;
    t.equal(eventCount, writes, 'the progress response follows the buffered events');
  }
});
