/** The membership that a takeover reads from etcd's WAL. */

import t from 'tap';
import { countMembers } from '../../../../src/etcd/wal/members.ts';
import { createLog, type EtcdLog } from '../../../../src/etcd/wal/read-log.ts';

const [ADD, REMOVE] = [0, 1];

/** Returns a log of membership changes that starts at an index, and is committed up to `commit`. */
function logOf(first: number, commit: number, ...changes: [type: number, id: number][]): EtcdLog {
  const log = { ...createLog(), commit, lastIndex: first + changes.length - 1 };
  for (const [offset, [type, id]] of changes.entries()) {
    const index = first + offset;
    const data = Buffer.of(0x10, type, 0x18, id);
    log.entries.set(index, { index, term: index === 1 ? 1 : 2, type: 1, data });
  }
  return log;
}

t.test('members are counted from the log where the database is behind or stale', async (t) => {
  t.equal(countMembers(logOf(1, 2, [ADD, 1], [ADD, 2]), [], 0), 2, 'an unwritten database');
  t.equal(countMembers(logOf(10, 9, [ADD, 2]), [1n], 9), 2, 'an addition that may be committed');
  t.equal(countMembers(logOf(10, 9, [REMOVE, 2]), [1n, 2n], 9), 2, 'an uncommitted removal');
  t.equal(countMembers(logOf(10, 10, [REMOVE, 2]), [1n, 2n], 9), 1, 'a committed removal');
  t.equal(countMembers(logOf(1, 2, [ADD, 1], [ADD, 2]), [1n], 2), 1, 'a rejected addition');
  t.equal(countMembers(logOf(1, 1, [ADD, 1]), [7n, 8n, 9n], 1), 1, 'members before a restore');
});
