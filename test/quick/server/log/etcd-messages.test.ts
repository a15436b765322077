/** The lines of etcd's log that scripts wait for. */

import t from 'tap';
import { createServerLog } from '../../../../src/server/log/log.ts';

t.test("peers, readiness and removal are also logged in etcd's wording", async (t) => {
  const events: string[] = [];
  const write = (line: string): void => void events.push(JSON.parse(line).event);
  const log = createServerLog(0, 'info', 'json', { write }, true);
  const started = ['gateway started', 'peer online', 'leader elected', 'member published'];
  for (const event of [...started, 'member published']) log.info(event);
  log.error('node stopped for good');
  t.strictSame(events, [
    'gateway started',
    'peer online',
    'established TCP streaming connection with remote peer',
    'leader elected',
    'member published',
    'ready to serve client requests',
    'member published',
    'node stopped for good',
    'etcdserver: the member has been permanently removed from the cluster',
  ]);
});
