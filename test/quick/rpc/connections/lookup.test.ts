/** Connections to a host name while DNS does not answer. */

import dns from 'node:dns';
import { once } from 'node:events';
import { mock } from 'node:test';
import t from 'tap';
import { openTcp } from '../../../../src/rpc/connections/dial.ts';

t.test('redials share the unanswered lookup of their name', async (t) => {
  const lookups = mock.method(dns, 'lookup', () => {}).mock;
  t.teardown(() => lookups.restore());
  for (let count = 0; count < 20; count += 1) openTcp('down.test', 1).destroy();
  const last = openTcp('down.test', 1);
  openTcp('other.test', 1).destroy();
  const calls = lookups.calls.map((call) => call.arguments);
  t.strictSame(
    calls.map(([host]) => host),
    ['down.test', 'other.test'],
  );
  calls[0]![2](new Error('no answer'));
  t.match(await once(last, 'error'), [{ message: 'no answer' }]);
  openTcp('down.test', 1).destroy();
  t.equal(lookups.callCount(), 3, 'the result is not cached');
});
