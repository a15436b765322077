/** The scan of unapplied entries forgets what may no longer be in the log. */

import t from 'tap';
import { type Entry, EntryType } from '../../../../include/node.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { PendingChanges } from '../../../../src/node/read/pending-changes.ts';
import { encodeCommand } from '../../../../src/rpc/codecs/command.ts';

/** Returns a log whose only entry revokes a lease. */
function revoking(id: bigint): (index: number) => Entry | undefined {
  const data = encodeCommand({ type: FrameType.LeaseRevoke, body: { id } });
  return (index) => (index === 1 ? { index, term: 1, type: EntryType.Command, data } : undefined);
}

t.test('a new term scans the entries again, which its leader may have replaced', async (t) => {
  const pending = new PendingChanges();
  pending.scan(1, 0, revoking(1n));
  t.strictSame([pending.has(1n), pending.has(2n)], [true, false]);
  pending.scan(2, 0, revoking(2n));
  t.strictSame([pending.has(1n), pending.has(2n)], [false, true]);
});

t.test('an applied entry counts again if a repair takes the store back', async (t) => {
  const pending = new PendingChanges();
  pending.scan(1, 1, revoking(1n));
  t.notOk(pending.has(1n));
  pending.scan(1, 0, revoking(1n));
  t.ok(pending.has(1n));
});
