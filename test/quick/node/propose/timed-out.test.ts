/** A request that cannot complete times out, and the log shows what it waited for. */

import t from 'tap';
import { type LogFields, NO_LOG } from '../../../../include/log.ts';
import { ErrorCode, FrameType } from '../../../../include/rpc.ts';
import { handleWrite } from '../../../../src/node/admit/handlers.ts';
import { NO_FLOW_CONTROL } from '../../../../src/node/respond/responder.ts';
import { encodeCommand } from '../../../../src/rpc/codecs/command.ts';
import { putOf } from '../../../support/kvstore/store-requests.ts';
import { GrowingCluster } from '../../../support/node/growing-cluster.ts';

t.setTimeout(240_000);

t.test('a write without a majority is logged when it times out', async (t) => {
  const lines: LogFields[] = [];
  const warn = (event: string, fields: LogFields = {}): void => {
    if (event === 'request timed out') lines.push(fields);
  };
  const cluster = await GrowingCluster.start(t, { log: { ...NO_LOG, warn } });
  const second = await cluster.addVoter(cluster.client());
  const { member } = cluster.nodes.get(await cluster.leader())!;
  const other = member.raft.id === second ? 0 : second;
  // The node stops acknowledging at once, but the leader notices its absence only later.
  const stopped = cluster.stopNode(other);
  const put = { type: FrameType.Put, body: putOf('key', 'v') } as const;
  const code = await new Promise<ErrorCode>((resolve, reject) => {
    const refuse = (_: number, code: ErrorCode): void => resolve(code);
    const responder = { ...NO_FLOW_CONTROL, respond: reject, reject: refuse };
    const redirect = (): void => reject(new Error('the member is not the leader'));
    handleWrite(member, { ...responder, redirect }, 1, encodeCommand(put), put);
  });
  await stopped;
  t.equal(code, ErrorCode.TimedOut);
  const [line = {}] = lines;
  t.match(line, { type: 'put', key: 'key', replicationMs: Number });
  t.notOk('applyMs' in line);
});
