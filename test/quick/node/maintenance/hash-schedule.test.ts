/** When the leader proposes the next hash check. */

import t from 'tap';
import { CORRUPT_CHECK_MS, Role } from '../../../../include/node.ts';
import { HashCheck } from '../../../../src/node/maintenance/hash-check.ts';

const MINUTE_MS = 60_000;

/** Returns the minutes between two checks, if a hash takes this long. */
function minutesBetween(corruptCheckMs, tookMs, prepare = (_check) => {}) {
  let nowMs = 0;
  let proposedCount = 0;
  const check = new HashCheck({
    raft: { role: Role.Leader },
    store: { revision: () => 1, compactRevision: () => 0 },
    clock: { nowMs: () => nowMs },
    proposer: { propose: () => ++proposedCount > 0 },
    hash: { begin: (onHashed) => onHashed(undefined, tookMs) },
    metrics: { hashes: { observe: () => {} } },
    corruptCheckMs,
  });
  check.tick();
  check.begin(1);
  prepare(check);
  for (; proposedCount < 2; check.tick()) nowMs += MINUTE_MS;
  return nowMs / MINUTE_MS;
}

const reconnect = (check) => check.peerReconnected();

t.test('a small store is checked every hour, and sooner after a member returns', async (t) => {
  t.equal(minutesBetween(CORRUPT_CHECK_MS, 5_000), 60);
  t.equal(minutesBetween(CORRUPT_CHECK_MS, 5_000, reconnect), 6);
});

t.test('checks of a large store take at most a fiftieth of the time', async (t) => {
  t.equal(minutesBetween(CORRUPT_CHECK_MS, 2 * MINUTE_MS), 100);
  t.equal(minutesBetween(CORRUPT_CHECK_MS, 2 * MINUTE_MS, reconnect), 100);
});

t.test("that share delays neither a repair nor an operator's own interval", async (t) => {
  t.equal(
    minutesBetween(CORRUPT_CHECK_MS, 2 * MINUTE_MS, (check) => check.request()),
    21,
  );
  t.equal(minutesBetween(10 * MINUTE_MS, 2 * MINUTE_MS), 10);
});
