import t from 'tap';
import { readOptions, selectRows } from '../../../programs/bench/options.ts';

const ROWS = ['kubernetes', 'put-1', 'put-100'].map((name) => ({ name }));

const select = (...args) =>
  selectRows(readOptions(['--system=kvorum', ...args])!, 'go-client', ROWS).map(({ name }) => name);

t.test('--rows selects rows by glob, and keeps their order', async (t) => {
  t.strictSame(select(), ['kubernetes', 'put-1', 'put-100']);
  t.strictSame(select('--rows=put-1,kube*'), ['kubernetes', 'put-1']);
});

t.test('a glob that matches no row lists the rows', async (t) => {
  const message = '--rows=get: the part go-client has the rows kubernetes, put-1, put-100';
  t.throws(() => select('--rows=put-1,get'), { message });
});
