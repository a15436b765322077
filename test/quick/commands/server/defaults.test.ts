/** Defaults that `kvorum serve` and `kvorum etcd` share. */

import t from 'tap';
import { readServerSettings } from '../../../../src/commands/server/flags.ts';
import { configOf } from '../../../support/commands/etcd/config-of.ts';

t.test('serve and etcd protect the same prefixes', async (t) => {
  const served = readServerSettings({}, {}).get('protected-prefixes');
  t.strictSame(served, ['/registry/leases/']);
  t.strictSame((await configOf([])).limits?.protectedPrefixes, served);
});
