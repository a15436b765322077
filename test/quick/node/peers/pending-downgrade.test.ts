/** An unapplied downgrade in the log holds back newer features, but only while it is there. */

import t from 'tap';
import { CLUSTER, DowngradeAction } from '../../../../include/kvstore.ts';
import { EntryType, MessageType } from '../../../../include/node.ts';
import { FrameType, PROTOCOL_VERSION, sinceVersion } from '../../../../include/rpc.ts';
import { emptyMessage } from '../../../../src/base/raft-message.ts';
import { Versions } from '../../../../src/node/peers/versions.ts';
import { step } from '../../../../src/node/raft/raft.ts';
import { encodeCommand } from '../../../../src/rpc/codecs/command.ts';
import {
  createCluster,
  DEFAULT_SETTINGS,
  memberOf,
} from '../../../../src/sim/interaction/cluster.ts';

const THREE = { voters: [1, 2, 3], outgoing: [], learners: [] };
const TARGET = sinceVersion('job-markers') - 1;

/** Returns the Versions of a member whose log holds an uncommitted downgrade of term 1. */
function startWithDowngrade(isWrapped = false) {
  const { raft } = memberOf(createCluster(THREE, DEFAULT_SETTINGS), 1);
  const versions = new Versions({
    raft,
    store: {
      applied: () => ({ index: 0, term: 0, configuration: THREE }),
      clusterVersion: () => PROTOCOL_VERSION,
      isDowngrading: () => false,
    },
    clock: { nowMs: () => 0 },
    transport: { versionOf: () => PROTOCOL_VERSION },
    protocolVersion: PROTOCOL_VERSION,
    propose: () => {},
  });
  const body = { action: DowngradeAction.Enable, version: TARGET };
  const command = { type: FrameType.Downgrade, body } as const;
  const data = encodeCommand(
    isWrapped ? { type: FrameType.As, principal: CLUSTER, command } : command,
  );
  const entries = [{ index: 1, term: 1, type: EntryType.Command, data }];
  step(raft, { ...emptyMessage(MessageType.Append, 2, 1, 1), entries });
  return { raft, versions };
}

t.test('a downgrade that a later leader overwrites no longer holds back features', async (t) => {
  const { raft, versions } = startWithDowngrade();
  t.equal(versions.admitsFeature('job-markers'), false);
  const entries = [{ index: 1, term: 2, type: EntryType.Empty, data: Buffer.alloc(0) }];
  step(raft, { ...emptyMessage(MessageType.Append, 3, 1, 2), entries });
  t.equal(versions.admitsFeature('job-markers'), true);
});

t.test('a downgrade that survives a change of term still holds back features', async (t) => {
  const { raft, versions } = startWithDowngrade();
  t.equal(versions.admitsFeature('job-markers'), false);
  step(raft, emptyMessage(MessageType.Heartbeat, 3, 1, 2));
  t.equal(versions.admitsFeature('job-markers'), false);
});

t.test('a downgrade holds back features while authentication is enabled', async (t) => {
  t.equal(startWithDowngrade(true).versions.admitsFeature('job-markers'), false);
});

t.test('a downgrade holds back no write that its target supports', async (t) => {
  const { versions } = startWithDowngrade(true);
  const command = { type: FrameType.Compact, body: { revision: 1, physical: false } };
  t.equal(versions.admits({ type: FrameType.As, principal: CLUSTER, command }), true);
  t.equal(versions.admitsFeature('incarnations'), true);
});

t.test('a downgrade holds back another one, which would lower the version twice', async (t) => {
  const body = { action: DowngradeAction.Enable, version: TARGET - 1 };
  t.equal(startWithDowngrade().versions.admits({ type: FrameType.Downgrade, body }), false);
});
