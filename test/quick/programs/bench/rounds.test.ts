import t from 'tap';
import { pair, whole } from '../../../programs/bench/columns.ts';
import { inTurn, median, ratioOf } from '../../../programs/bench/rounds.ts';

const upTo = (count) => Array.from({ length: count }, (_, at) => count - at);
const ones = (count) => Array(count).fill(1);

t.test('each system comes last equally often', async (t) => {
  const orders = [-1, 0, 1, 2].map((round) => inTurn('abc', round).join(''));
  t.strictSame(orders, ['cab', 'abc', 'bca', 'cab']);
});

t.test('the median of an even number of values favours neither side', async (t) => {
  t.strictSame([median([4, 1, 2, 9]), median([3, 1, 2]), median([])], [3, 2, Number.NaN]);
});

t.test("an interval has the ranks of the sign test's table for 95 %", async (t) => {
  const intervals = [5, 6, 8, 9, 12, 20].map((count) => ratioOf(upTo(count), ones(count)).interval);
  t.strictSame(intervals, [undefined, [1, 6], [1, 8], [2, 8], [3, 10], [6, 15]]);
});

t.test('a drift that affects both systems leaves the ratio and its interval alone', async (t) => {
  const rates = new Map([
    ['kvorum', upTo(6).map((speed) => 20 * speed)],
    ['etcd', upTo(6).map((speed) => 10 * speed)],
  ]);
  const row = pair('puts', rates, (rounds) => rounds, whole);
  t.strictSame(row, ['puts', '70', '35', '2.00 (2.00-2.00)']);
});
