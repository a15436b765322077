/** A log entry that differs from the leader's is detected by the next Append and reported. */

import t from 'tap';
import { AlarmKind } from '../../include/kvstore.ts';
import type { Entry } from '../../include/node.ts';
import { ErrorCode } from '../../include/rpc.ts';
import type { Member } from '../../src/node/member/member.ts';
import { createTestLog, type LogLine } from '../rpc/test-server.ts';
import { until } from '../wait.ts';
import { GrowingCluster } from './growing-cluster.ts';

t.setTimeout(240_000);

/** Entries with `from` in them reach the member with `to` in its place. */
function garble(member: Member, from: string, to: string): void {
  const garbled = (entry: Entry): Entry => {
    const at = entry.data.indexOf(from);
    if (at < 0) return entry;
    const data = Buffer.from(entry.data);
    data.write(to, at);
    return { ...entry, data };
  };
  const receive = member.receive.bind(member);
  member.receive = (message) => receive({ ...message, entries: message.entries.map(garbled) });
}

t.test('a member with a diverged entry stops serving and raises an alarm', async (t) => {
  const cluster = await GrowingCluster.start(t);
  const client = cluster.client();
  const ids = [await cluster.addVoter(client), await cluster.addVoter(client)];
  const leader = await cluster.leader();
  const odd = ids.find((id) => id !== leader) ?? -1;
  const lines: LogLine[] = [];
  await cluster.stopNode(odd);
  const { member } = await cluster.startNode(odd, { log: createTestLog(lines) });
  garble(member, 'honest', 'forged');
  await client.put('a', 'honest');
  await client.put('b', 'x');

  const alarm = { nodeId: odd, kind: AlarmKind.Corrupt };
  const { store } = cluster.nodes.get(leader)!.member;
  const isTold = (): boolean =>
    store.alarms().some(({ nodeId, kind }) => nodeId === odd && kind === alarm.kind);
  await until(isTold);
  const line = lines.find(({ event }) => event === "the log differs from the leader's");
  t.match(line?.fields, { from: leader, index: Number, term: Number, hash: Number });
  t.not(line?.fields?.hash, line?.fields?.otherHash);
  for (const serializable of [true, false]) {
    await t.rejects(cluster.client([odd]).get('a', { serializable }), {
      code: ErrorCode.CorruptCluster,
    });
  }
  const sound = [0, ...ids].filter((id) => id !== odd);
  for (const id of sound) {
    t.equal((await cluster.client([id]).get('a'))?.value.toString(), 'honest');
  }
});
