import { tmpdir } from 'node:os';
import t from 'tap';
import { readOptions } from '../../../programs/bench/options.ts';
import { podKey, podsInOrder, podsShuffled, writePods } from '../../../programs/bench/pods.ts';
import { checkFreeSpace } from '../../../programs/bench/store-files.ts';

const read = (...args) => readOptions(['--system=kvorum', ...args]);

t.test('large-store runs only if it is selected, on the stores that are named', async (t) => {
  t.notOk(read().parts.has('large-store'));
  t.strictSame(read('--stores=throttled,new').largeStore.stores, ['throttled', 'new']);
  t.throws(() => read('--stores=old'), /--stores=old: one of new, updated, throttled/);
});

t.test('a run that does not fit on the disk is rejected', async (t) => {
  t.doesNotThrow(() => checkFreeSpace(tmpdir(), 1));
  t.throws(() => checkFreeSpace(tmpdir(), 1e18), /pass fewer --keys/);
});

t.test('an update in random order writes each pod exactly once', async (t) => {
  const count = 10_007;
  const written = [];
  const txn = async ({ success }) => written.push(...success.map((op) => `${op.request_put.key}`));
  await writePods({ kv: { txn } }, podsShuffled(count, 1));
  const keys = Array.from(podsInOrder(count), (pod) => `${podKey(pod)}`);
  t.equal(new Set(keys).size, count);
  t.not(written.join(), keys.join());
  t.equal(written.sort().join(), keys.sort().join());
});
