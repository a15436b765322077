import t from 'tap';
import { fallenBehind, type Line, type Ratios, ratiosOf, type Window } from './ratios.ts';

/** Returns one window per rate, all with the same CPU time per request. */
function windowsOf(rates: readonly number[], serverCpuMicros: number): { windows: Window[] } {
  return { windows: rates.map((perSecond) => ({ perSecond, serverCpuMicros })) };
}

/** Returns a row in which etcd serves 100 requests per second at 100 µs of CPU time each. */
function lineOf(label: string, rates: readonly number[], serverCpuMicros: number): Line {
  const theirs = windowsOf([100, 100, 100], 100);
  const ours = windowsOf(rates, serverCpuMicros);
  return { label, cells: new Map([['kvorum', ours] as const, ['etcd 3', theirs] as const]) };
}

const RECORDED: Ratios = ratiosOf([lineOf('puts', [195, 200, 205], 40)]);

t.test('a ratio is the middle one, its noise how far the windows lie apart', (t) => {
  t.match(RECORDED, { 'etcd 3': { puts: { perSecond: { ratio: 2, noise: 0.05 } } } });
  t.match(RECORDED, { 'etcd 3': { puts: { serverCpuMicros: { ratio: 0.4 } } } });
  t.end();
});

t.test('a rate that is lower by more than the noise fell behind', (t) => {
  const [sentence = '', ...others] = behindWith([170, 172, 174], 40);
  t.match(sentence, /^puts, beside etcd 3: rate: 1.72 of etcd's, it was 2 /);
  t.same(others, []);
  t.end();
});

t.test('a request that costs more by more than the noise fell behind', (t) => {
  const [sentence = '', ...others] = behindWith([200, 200, 200], 50);
  t.match(sentence, /^puts, beside etcd 3: server's CPU: 0.5 of etcd's, it was 0.4 /);
  t.same(others, []);
  t.end();
});

t.test('within the noise nothing fell behind, nor what became better', (t) => {
  t.same(behindWith([180, 190, 200], 40), []);
  t.same(behindWith([400, 400, 400], 10), []);
  t.end();
});

t.test('a line that is not on record is not compared', (t) => {
  t.same(fallenBehind(ratiosOf([lineOf('gets', [1, 1, 1], 900)]), RECORDED), []);
  t.end();
});

function behindWith(rates: readonly number[], serverCpuMicros: number): string[] {
  return fallenBehind(ratiosOf([lineOf('puts', rates, serverCpuMicros)]), RECORDED);
}
