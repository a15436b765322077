/** A backup's entries lead to the state that the members had. */

import t from 'tap';
import { CopyAction } from '../../../../include/copy.ts';
import { EntryType } from '../../../../include/raft.ts';
import { FrameType } from '../../../../include/rpc.ts';
import { replayBatch } from '../../../../src/backup/restore/replay.ts';
import { openStore } from '../../../../src/kvstore/store.ts';
import { encodeCommand } from '../../../../src/rpc/codecs/command.ts';
import { createMemoryLocation } from '../../../../src/sim/disk/memory-base.ts';
import { putOp } from '../../../support/kvstore/store-requests.ts';

const put = (key, lease = 0n) => ({
  type: FrameType.Put,
  body: { ...putOp(key, 'v').request, lease },
});
const grant = (id) => ({ type: FrameType.LeaseGrant, body: { id, ttlSeconds: 5 } });
const copy = (action) => ({ type: FrameType.Copy, body: { epoch: 0, action } });

/** Two leased keys, at revisions 2 and 3. */
const LEASED = [
  { type: FrameType.ClusterVersion, body: { version: 13 } },
  ...[grant(7n), grant(8n), put('a', 7n), put('b', 8n)],
];
const EXPIRY = {
  type: FrameType.Expire,
  body: { leases: [7n, 8n].map((id, at) => ({ id, grantIndex: 2 + at })), sessions: [] },
};

/** Returns the revision and the number of leases after a replay. */
async function replay(commands, revision, goal) {
  const store = await openStore(createMemoryLocation());
  const entries = commands.map((command, at) => ({
    index: at + 1,
    term: 1,
    type: EntryType.Command,
    data: Buffer.from(encodeCommand(command)),
  }));
  await replayBatch(store, { entries, revision }, goal);
  return [store.revision(), [7n, 8n].filter((id) => store.lease(id)).length];
}

t.test('a restore can stop between the leases of one expiry', async (t) => {
  t.strictSame(await replay([...LEASED, EXPIRY], 5, {}), [5, 0]);
  t.strictSame(await replay([...LEASED, EXPIRY], 5, { revision: 4 }), [4, 1]);
});

t.test('an expiry that a fence has overtaken is ignored, as on the members', async (t) => {
  const fenced = [...LEASED, copy(CopyAction.Fence), EXPIRY, copy(CopyAction.Unfence), put('c')];
  t.strictSame(await replay(fenced, 4, {}), [4, 2]);
  t.strictSame(await replay(fenced, 4, { revision: 4 }), [4, 2]);
});
