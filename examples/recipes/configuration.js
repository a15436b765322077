/**
 * Live configuration with history and rollback:
 *
 *   node configuration.js                      follow the configuration; start several
 *   node configuration.js set colour=red size=3
 *   node configuration.js history              list the versions by revision
 *   node configuration.js rollback REVISION    write an old version as the newest
 *
 * All settings are stored in one key, so a change to several of them is atomic.
 */

import { connect, ErrorCode, transact } from 'kvorum';
import { connectWithoutTimeout, readCommandLine } from './start.js';

const KEY = 'configuration/shop';

const { endpoints, positionals } = readCommandLine();
const [command = 'follow', ...rest] = positionals;
const commands = { follow, set, history, rollback };
const client =
  command === 'follow' ? await connectWithoutTimeout(endpoints) : connect({ endpoints });
try {
  if (!Object.hasOwn(commands, command)) throw new Error(`unknown command ${command}`);
  await commands[command](...rest);
} catch (error) {
  console.error(error.message);
  process.exitCode = 1;
}
await client.close();

/** Applies each version. If a version is invalid, keeps the previous settings. */
async function follow() {
  let settings = {};
  for await (const { modRevision, value } of versions()) {
    try {
      settings = JSON.parse(value);
      console.log(`revision ${modRevision}: using ${JSON.stringify(settings)}`);
    } catch (error) {
      console.log(`revision ${modRevision}: ${error.message}; keeping ${JSON.stringify(settings)}`);
    }
  }
}

/** Yields the current version, then each new one. */
async function* versions() {
  for (;;) {
    const { kvs, revision } = await client.range(KEY);
    yield* kvs;
    try {
      const changes = client.watch(KEY, { startRevision: revision + 1, noDelete: true });
      for await (const { events } of changes) yield* events.map(({ kv }) => kv);
    } catch (error) {
      // The next revision was compacted while the cluster was unreachable, so read again.
      if (error.code !== ErrorCode.Compacted) throw error;
    }
  }
}

/** Changes some settings without overwriting concurrent changes to others. */
async function set(...changes) {
  const { revision } = await transact(client, async (txn) => {
    const before = JSON.parse((await txn.get(KEY)) ?? '{}');
    const after = Object.fromEntries(changes.map((change) => change.split(/=(.*)/s, 2)));
    txn.put(KEY, JSON.stringify({ ...before, ...after }));
  });
  console.log(`revision ${revision}`);
}

async function history() {
  for await (const { revision, kv } of client.history(KEY)) {
    console.log(`revision ${revision}: ${kv?.value ?? 'deleted'}`);
  }
}

async function rollback(revision) {
  const previous = await client.get(KEY, { revision: Number(revision) });
  if (previous === undefined) throw new Error(`there was no configuration at revision ${revision}`);
  const written = await client.put(KEY, previous.value);
  console.log(`revision ${written.revision}: ${previous.value}`);
}
