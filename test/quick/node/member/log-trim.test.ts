/** Log trimming during a downgrade and with little memory. */

import t from 'tap';
import { DowngradeAction } from '../../../../include/kvstore.ts';
import { MEMORY_SHARE_BYTES_MIN } from '../../../../include/memory.ts';
import { LOG_RETENTION, TRIM_INTERVAL_MS } from '../../../../include/node.ts';
import { FrameType, PROTOCOL_VERSION, WIRE_VERSION_MIN } from '../../../../include/rpc.ts';
import { LogTrim } from '../../../../src/node/member/log-trim.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';

t.test('a downgrade keeps the entries that the backup has not read', async (t) => {
  const lone = await LoneMember.start(t);
  const { options, store, raft, background } = lone.member;
  background.logTrim.holdAfter(0, 600_000);
  const readIndex = store.applied().index;
  const body = { action: DowngradeAction.Enable, version: WIRE_VERSION_MIN };
  await lone.write({ type: FrameType.Downgrade, body });
  await store.flush();
  let nowMs = TRIM_INTERVAL_MS;
  const trim = new LogTrim({ ...options, clock: { nowMs: () => nowMs } });
  trim.holdAfter(readIndex, TRIM_INTERVAL_MS);
  trim.run();
  t.equal(raft.log.startIndex, readIndex);
  t.equal(trim.versionMin, PROTOCOL_VERSION, 'the previous release is refused meanwhile');
  nowMs += TRIM_INTERVAL_MS;
  trim.run();
  t.equal(trim.versionMin, body.version, 'until the reader has moved on');
});

t.test('a member with little memory keeps less of its log', async (t) => {
  const lone = await LoneMember.start(t);
  // Continuous backup keeps more than the tail.
  const logKept = { ...LOG_RETENTION, tailEntriesMax: undefined };
  lone.member.background.logTrim.holdAfter(0, 600_000);
  const mib = 1024 * 1024;
  const body = putOf('k', 'v'.repeat(mib));
  for (let n = 0; n < MEMORY_SHARE_BYTES_MIN / mib + 2; n += 1) {
    await lone.write({ type: FrameType.Put, body });
  }
  const { options, store, raft } = lone.member;
  await store.flush();
  const keptBytes = (memoryBytes: number): number => {
    const limits = { ...options.limits, memoryBytes };
    new LogTrim({ ...options, limits, logKept, clock: { nowMs: () => TRIM_INTERVAL_MS } }).run();
    return raft.log.sizeBytes;
  };
  t.ok(keptBytes(4_096 * mib) > MEMORY_SHARE_BYTES_MIN);
  t.ok(keptBytes(100 * mib) <= MEMORY_SHARE_BYTES_MIN);
});
