/** Log trimming during a downgrade and with little memory. */

import t from 'tap';
import { DowngradeAction } from '../../../../include/kvstore.ts';
import { MEMORY_SHARE_BYTES_MIN } from '../../../../include/memory.ts';
import { LOG_RETENTION, TRIM_INTERVAL_MS } from '../../../../include/node.ts';
import { protocolVersionOf } from '../../../../include/release.ts';
import { FrameType, PROTOCOL_VERSION } from '../../../../include/rpc.ts';
import { LogTrim } from '../../../../src/node/member/log-trim.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { LoneMember } from '../../../support/node/lone-member.ts';
import { until } from '../../../support/wait.ts';

t.test('older members are refused until compacted data is physically removed', async (t) => {
  const lone = await LoneMember.start(t);
  const version = protocolVersionOf('0.2');
  await lone.write({
    type: FrameType.Downgrade,
    body: { action: DowngradeAction.Enable, version },
  });
  const { options, store, raft } = lone.member;
  // Recorded incarnations also keep older members out, and a later entry removes them.
  await until(
    () => !(raft.configuration.incarnations ?? store.applied().configuration.incarnations),
  );
  let isSwept = false;
  let nowMs = 0;
  const trim = new LogTrim({
    ...options,
    store: { ...store, compactedPhysically: () => store.compactRevision() - (isSwept ? 0 : 1) },
    clock: { nowMs: () => nowMs },
  });
  const run = async (): Promise<void> => {
    await store.flush();
    nowMs += TRIM_INTERVAL_MS;
    trim.run();
  };
  await run();
  t.equal(trim.versionMin, PROTOCOL_VERSION);
  isSwept = true;
  await run();
  t.equal(trim.versionMin, version);
});

t.test('a downgrade keeps the entries that the backup has not read', async (t) => {
  const lone = await LoneMember.start(t);
  const { options, store, raft, background } = lone.member;
  background.logTrim.holdAfter(0, 600_000);
  const readIndex = store.applied().index;
  const body = { action: DowngradeAction.Enable, version: protocolVersionOf('0.4') };
  await lone.write({ type: FrameType.Downgrade, body });
  await store.flush();
  let nowMs = TRIM_INTERVAL_MS;
  const trim = new LogTrim({ ...options, clock: { nowMs: () => nowMs } });
  trim.holdAfter(readIndex, TRIM_INTERVAL_MS);
  trim.run();
  t.equal(raft.log.startIndex, readIndex);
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
