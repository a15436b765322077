/** How applied writes are counted. */

import t from 'tap';
import { type Command, FrameType } from '../../../../include/rpc.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { AppliedWrites } from '../../../../src/node/metrics/applied-writes.ts';
import { applyCommand } from '../../../../src/node/state-machine/apply-command.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { entry } from '../../../support/kvstore/entries.ts';
import {
  delOp,
  putOf,
  putOp,
  rangeOp,
  txnOf,
  txnOp,
} from '../../../support/kvstore/store-requests.ts';

t.test('operations of the branch taken count, even nested; rejections do not', async (t) => {
  const store = await openStore(createMemoryLocation());
  const writes = new AppliedWrites();
  const apply = (command: Command): void => {
    writes.add(
      command,
      entry(store, () => applyCommand(store, command)),
    );
  };
  const nested = txnOp([], [rangeOp('key'), delOp('key')], [putOp('never')]);
  apply({ type: FrameType.Txn, body: txnOf([], [putOp('key', 'value'), nested], []) });
  apply({ type: FrameType.Put, body: putOf('k', 'v') });
  apply({ type: FrameType.Put, body: putOf('k', 'v', { lease: 7n }) });
  t.match(writes, { txns: 1, puts: 2, putBytes: 10, deletions: 1, ranges: 1 });

  apply({ type: FrameType.LeaseGrant, body: { id: 7n, ttlSeconds: 3 } });
  apply({ type: FrameType.LeaseGrant, body: { id: 7n, ttlSeconds: 3 } });
  apply({ type: FrameType.LeaseRevoke, body: { id: 7n } });
  apply({ type: FrameType.LeaseRevoke, body: { id: 7n } });
  t.match(writes, { leasesRevoked: 1, leasesExpired: 0 });
  t.equal(writes.leaseTtls.count, 1);

  const expiry = { leases: [{ id: 8n, grantIndex: 1 }], sessions: [] };
  for (const isOwn of [true, false]) {
    writes.add({ type: FrameType.Expire, body: expiry }, { revision: 1 }, isOwn);
  }
  t.match(writes, { leasesRevoked: 3, leasesExpired: 1 }, 'only the leader counts an expiry');
});
