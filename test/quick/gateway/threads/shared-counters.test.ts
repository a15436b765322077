/** Counters shared by gateway threads. */

import t from 'tap';
import { UNARY_CALLS_MAX } from '../../../../include/gateway.ts';
import {
  createThreadSlots,
  SharedCounters,
} from '../../../../src/gateway/threads/shared-counters.ts';

t.test('connection counts sum over all threads, in total and per address', async (t) => {
  const [one, other] = createThreadSlots(2, 'a').map((place) => new SharedCounters(place));
  t.strictSame(one?.add('10.0.0.1', 1), { inAll: 1, fromAddress: 1 });
  t.strictSame(other?.add('10.0.0.1', 1), { inAll: 2, fromAddress: 2 });
  t.strictSame(other?.add('10.0.0.2', 1), { inAll: 3, fromAddress: 1 });
  t.strictSame(one?.add('10.0.0.1', -1), { inAll: 2, fromAddress: 1 });
});

t.test('a restarted thread clears the connection counts of its predecessor', async (t) => {
  const places = createThreadSlots(2, 'a');
  const [one, dead] = places.map((place) => new SharedCounters(place));
  one?.add('10.0.0.1', 1);
  dead?.add('10.0.0.1', 1);
  const next = new SharedCounters(places[1]!);
  t.strictSame(next.add('10.0.0.1', 1), { inAll: 2, fromAddress: 2 });
});

t.test('one thread can use the whole call limit, yet the others keep their share', async (t) => {
  const [one, other] = createThreadSlots(2, 'a').map((place) => new SharedCounters(place));
  one!.callCount = UNARY_CALLS_MAX;
  t.equal(one!.hasTooManyCalls, false);
  other!.callCount = 1;
  t.equal(one!.hasTooManyCalls, true);
  t.equal(other!.hasTooManyCalls, false);
  other!.callCount = UNARY_CALLS_MAX / 2 + 1;
  t.equal(other!.hasTooManyCalls, true);
});
