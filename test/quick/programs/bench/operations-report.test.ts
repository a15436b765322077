import t from 'tap';
import { operationsReport } from '../../../programs/bench/operations-report.ts';
import { readOptions } from '../../../programs/bench/options.ts';

const read = (...args) => readOptions(['--system=kvorum', ...args]);

/** A row in which etcd takes 2 ms, and each system uses 1 ms of CPU time. */
function row(title, kvorumMs, { isCommand = false, hasEtcd = true } = {}) {
  const windows = new Map([['kvorum', [{ wallMs: kvorumMs, cpuMs: 1 }]]]);
  if (hasEtcd) windows.set('etcd 3.6', [{ wallMs: 2, cpuMs: 1 }]);
  return { name: 'name', title, isCommand, windows };
}

t.test(
  'the summary has the means, and the rows where etcd wins with the worst first',
  async (t) => {
    const rows = [
      row('ahead', 0.25),
      row('level', 2),
      row('behind', 3),
      row('far behind', 8),
      row('only kvorum', 100, { hasEtcd: false }),
      row('command', 6, { isCommand: true }),
    ];
    const [table, means, losses] = operationsReport(['kvorum', 'etcd 3.6'], rows, ['A note.'])
      .split('\n\n')
      .map((block) => block.trimEnd().split('\n').slice(2));
    t.match(table[4], /^name: only kvorum +100 +- +- +1\.00 +- +-$/);
    t.equal(table.at(-1), 'A note.');
    t.strictSame(means, [
      '| Server operations | 4 | 0.93 | 2 | 1 |',
      '| Commands | 1 | 3.00 | 1 | 1 |',
    ]);
    t.strictSame(losses, [
      '| far behind | 8.00 | 2.00 | 4.00 | 1.00 |',
      '| command | 6.00 | 2.00 | 3.00 | 1.00 |',
      '| behind | 3.00 | 2.00 | 1.50 | 1.00 |',
    ]);
  },
);

t.test('an operation runs at two sizes, unless --quick or --size selects one', async (t) => {
  t.strictSame(read().operations.sizesOf(5), [5, 50]);
  t.strictSame(read('--quick').operations.sizesOf(5), [5]);
  t.strictSame(read('--size=3').operations.sizesOf(5), [3]);
});
