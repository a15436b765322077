/**
 * A work queue that redelivers the items of crashed workers:
 *
 *   node queue.js add one two three
 *   node queue.js                      a worker; start several
 *
 * An item stays in the queue until it is completed. A worker claims it with a key attached to a
 * lease. If the worker dies, the claim expires and another worker takes the item. An item may
 * therefore be started twice, but is completed once, because completing it requires the claim.
 */

import { randomUUID } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, ErrorCode } from 'kvorum';
import { connectWithoutTimeout, readCommandLine } from './start.js';

const ITEMS = 'queue/items/';
const CLAIMS = 'queue/claims/';

const { endpoints, takes: jobSeconds, positionals } = readCommandLine({ takes: '1' });
const [command = 'work', ...texts] = positionals;
const commands = { add, work };
if (!Object.hasOwn(commands, command))
  throw new Error('usage: node queue.js [add TEXT ... | work]');
await commands[command](texts);

/** Adds items. Each key starts with the current revision, so the keys sort in insertion order. */
async function add(texts) {
  const client = connect({ endpoints });
  for (const text of texts) {
    const { revision } = await client.range(ITEMS, { countOnly: true });
    await client.put(`${ITEMS}${String(revision).padStart(16, '0')}-${randomUUID()}`, text);
  }
  await client.close();
}

async function work() {
  const client = await connectWithoutTimeout(endpoints);
  for (;;) {
    const lease = await client.holdLease(3);
    try {
      for (;;) await workOnce(client, lease);
    } catch (error) {
      const isLeaseLost = error.code === ErrorCode.LeaseNotFound || lease.lost.aborted;
      if (!isLeaseLost) throw error;
      console.log('lease lost: retrying with a new lease');
    }
  }
}

async function workOnce(client, lease) {
  const { item, claim } = await claimFirst(client, lease);
  console.log(`started ${item.value}`);
  await job(lease.lost);
  const { succeeded } = await client.txn({
    when: [{ key: claim, lease: lease.id }],
    then: [{ delete: item.key }, { delete: claim }],
  });
  console.log(succeeded ? `finished ${item.value}` : `lost the claim on ${item.value}`);
}

/** Claims the first unclaimed item, waiting for one if necessary. */
async function claimFirst(client, lease) {
  for (;;) {
    const claims = await client.range(CLAIMS, { prefix: true, keysOnly: true });
    const claimed = new Set(claims.kvs.map(({ key }) => String(key)));
    const items = await client.range(ITEMS, { prefix: true, limit: claimed.size + 1 });
    const claimOf = ({ key }) => String(key).replace(ITEMS, CLAIMS);
    const item = items.kvs.find((each) => !claimed.has(claimOf(each)));
    if (item === undefined) {
      await waitForChange(client, claims.revision);
      continue;
    }
    const claim = claimOf(item);
    const { succeeded } = await client.txn({
      when: [
        { key: item.key, createRevision: item.createRevision },
        { key: claim, createRevision: 0 },
      ],
      then: [{ put: claim, lease: lease.id }],
    });
    if (succeeded) return { item, claim };
  }
}

/** Waits for any change to the items or claims after `revision`. */
async function waitForChange(client, revision) {
  const watcher = client.watch('queue/', { prefix: true, startRevision: revision + 1 });
  try {
    for await (const { events } of watcher) if (events.length > 0) return;
  } catch (error) {
    if (error.code !== ErrorCode.Compacted) throw error;
  }
}

/** Processes an item. Stops when `signal` aborts, because another worker then takes the item. */
async function job(signal) {
  await sleep(Number(jobSeconds) * 1_000, undefined, { signal });
}
