/** Compares the v2 tree with a simple model on random sequences. SEQUENCES=10000 runs more. */

import t from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { createRandom } from '../../../../src/base/random.ts';
import {
  loadState,
  STORE_LIMITS,
  type StoreState,
} from '../../../../src/kvstore/state/store-state.ts';
import { eventAt } from '../../../../src/kvstore/state/v2-history.ts';
import { scanLevel } from '../../../../src/kvstore/state/v2-table.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { toResponseNode } from '../../../../src/kvstore/v2/tree.ts';
import { eventText, nodeText, TreeModel } from '../../../../src/sim/checks/tree-model.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { CONFIGURATION } from '../../../support/kvstore/entries.ts';
import { randomTreeWrite, timeAt } from '../../../support/kvstore/v2/tree-requests.ts';

const SEQUENCES = Number(process.env.SEQUENCES ?? 150);
const WRITES = 60;

t.test('the v2 tree matches a model of etcd after random writes', async (t) => {
  for (let seed = 1; seed <= SEQUENCES; seed += 1) await runSequence(seed);
  t.pass(`${SEQUENCES} sequences`);

  async function runSequence(seed: number): Promise<void> {
    const random = createRandom(seed);
    const home = createMemoryLocation();
    const limits = { ...STORE_LIMITS, v2HistoryEventsMax: 10 };
    let store = await openStore(home, limits);
    const model = new TreeModel();
    const events: string[] = [];
    let nowMs = 0;
    for (let index = 1; index <= WRITES; index += 1) {
      nowMs += random.below(1_500);
      const time = timeAt(nowMs);
      if (random.below(8) === 0) {
        events.push(...model.expire(time));
        store.v2.expire({ time });
      } else {
        const request = randomTreeWrite(random, model.index, time);
        const expected = model.write(request);
        const { refusal, index: at, events: made } = store.v2.write(request).v2;
        const found = refusal
          ? `${refusal.errorCode} ${refusal.cause} @${at}`
          : eventText(made[0]!);
        if (found !== expected) {
          t.fail(`seed ${seed}, write ${index}`, { request, expected, found });
        }
        if (refusal === undefined) events.push(expected);
      }
      store.setApplied({ index, term: 1, configuration: CONFIGURATION });
      if (random.below(20) === 0) {
        await store.close();
        store = await openStore(home, limits);
      }
    }
    t.equal(store.v2.index(), model.index, `seed ${seed}: index`);
    await store.close();
    const state = loadState(await home.open(), 'test', limits);
    const { oldestIndex, index } = state.v2;
    const kept = Array.from({ length: index + 1 - oldestIndex }, (_, slot) =>
      eventText(eventAt(state, oldestIndex + slot)),
    );
    t.strictSame(kept, events.slice(-10), `seed ${seed}: history`);
    checkTree(seed, state, model);
    await state.map.close();
  }

  /** Checks all nodes in the table, including hidden ones, and the expiry index. */
  function checkTree(seed: number, state: StoreState, model: TreeModel): void {
    const found: string[] = [];
    let timed = 0;
    for (let level = 1; level <= 5; level += 1) {
      scanLevel(state, '/', level, (path, record) => {
        found.push(nodeText(toResponseNode(state, path, record)));
        timed += record.expirationMs === 0 ? 0 : 1;
        return true;
      });
    }
    t.strictSame(found.sort(), model.show().sort(), `seed ${seed}: tree`);
    const bounds = { from: Buffer.from('e'), to: Buffer.from('f'), reverse: false };
    t.equal(state.map.count(Table.V2, bounds), timed, `seed ${seed}: expiry index`);
  }
});
