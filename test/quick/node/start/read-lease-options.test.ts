/** Read lease promises at start-up: those of this run, and those of an earlier one. */

import t from 'tap';
import type { ReadMode } from '../../../../include/node.ts';
import { readLeaseOptions } from '../../../../src/node/start/read-lease-options.ts';
import { ManualClock } from '../../../support/rpc/manual-clock.ts';

/** Starts a node on a directory that remembers a promise. */
function start(promisedMs: number, reads: ReadMode, heartbeatMs = 100) {
  const clock = new ManualClock();
  const noted: number[] = [];
  const directory = { promisedMs, savePromise: (ms: number) => noted.push(ms) };
  const { promiseMs, boundMs } = readLeaseOptions({ reads, heartbeatMs, clock }, directory);
  return { clock, noted, promiseMs, boundMs };
}

t.test('the longest promise is persisted before any promise is made', async (t) => {
  t.match(start(0, 'lease'), { promiseMs: 250, boundMs: 0, noted: [250] });
  t.match(start(250, 'lease'), { promiseMs: 250, boundMs: 250, noted: [] });
  t.match(start(250, 'lease', 500), { promiseMs: 1_250, boundMs: 250, noted: [1_250] });
  t.match(start(1_250, 'lease'), { promiseMs: 250, boundMs: 1_250, noted: [] });
});

t.test('in quorum mode an earlier promise is honoured once and then cleared', async (t) => {
  const { clock, noted, promiseMs, boundMs } = start(250, 'quorum');
  t.match({ promiseMs, boundMs }, { promiseMs: 0, boundMs: 250 });
  clock.advance(249);
  t.strictSame(noted, []);
  clock.advance(1);
  t.strictSame(noted, [0]);
  t.match(start(0, 'quorum'), { promiseMs: 0, boundMs: 0, noted: [] });
});
