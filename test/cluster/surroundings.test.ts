/** A member keeps serving through ordinary trouble around it: signals, logs and leaked connections. */

import t from 'tap';
import { startCluster } from './processes.ts';

t.test('SIGUSR1 does not open the debugger', async (t) => {
  const cluster = await startCluster(t, { size: 1 });
  const node = cluster.node(0);
  node.kill('SIGUSR1');
  await cluster.client().put('key', 'value');
  t.match(await cluster.stop(0), { code: 0 });
  t.notMatch(node.errorOutput, /debugger|inspector/i);
});
