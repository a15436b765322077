/** What health checks, status and alarms report while a member's disk does not complete writes. */

import { once } from 'node:events';
import { connect } from 'node:http2';
import t, { type Test } from 'tap';
import { NO_LOG } from '../../../../include/log.ts';
import { decode } from '../../../../src/etcd/protobuf/decode.ts';
import { HealthService } from '../../../../src/etcd/schema/health.ts';
import { MaintenanceService } from '../../../../src/etcd/schema/maintenance.ts';
import type { Member } from '../../../../src/node/member/member.ts';
import { envelope, GrpcClient } from '../../../support/conformance/grpc-client.ts';
import { startInProcess } from '../../../support/gateway/in-process.ts';
import { until } from '../../../support/wait.ts';

const [SERVING, NOT_SERVING] = [1, 2];

t.setTimeout(120_000);

/** Withholds the WAL's confirmations from a member. Returns a function that delivers them. */
function hang(member: Member): () => void {
  const synced = member.synced.bind(member);
  const tickets: number[] = [];
  member.synced = (ticket) => void tickets.push(ticket);
  return () => {
    member.synced = synced;
    for (const ticket of tickets) synced(ticket);
  };
}

/** Opens a gRPC health watch. Returns a function that waits for its next status. */
function watchHealth(t: Test, port: number): () => Promise<number> {
  const session = connect(`http://127.0.0.1:${port}`).on('error', () => {});
  t.teardown(() => session.destroy());
  const { service, name, response } = HealthService.Watch;
  const headers = { ':method': 'POST', 'content-type': 'application/grpc', te: 'trailers' };
  const stream = session.request({ ...headers, ':path': `/${service}/${name}` });
  stream.on('error', () => {}).end(envelope(Buffer.alloc(0)));
  return async () => {
    let message: Buffer | null = stream.read();
    for (; message === null; message = stream.read()) await once(stream, 'readable');
    return decode(response, message, 5, message.length).status;
  };
}

t.test('a stalled disk fails the health checks until it recovers', async (t) => {
  const warnings: string[] = [];
  const log = { ...NO_LOG, warn: (event: string) => void warnings.push(event) };
  const { port, client, member } = await startInProcess(t, {}, { log });
  const page = async (path: string): Promise<string> =>
    (await fetch(`http://127.0.0.1:${port}${path}`)).text();
  const grpc = new GrpcClient(`127.0.0.1:${port}`);
  t.teardown(() => grpc.close());
  const nextHealth = watchHealth(t, port);
  t.equal(await nextHealth(), SERVING);

  const recover = hang(member);
  const put = client.put('key', 'value', { timeoutMs: 60_000 });
  t.equal(await nextHealth(), NOT_SERVING);
  t.match(await grpc.call(HealthService.Check, {}), { status: NOT_SERVING });
  t.match(await page('/health'), '{"health":"false","reason":"ALARM STALLED"}');
  t.match(await page('/readyz'), '[-]disk_writable failed: alarm activated: STALLED');
  t.equal(await page('/livez'), 'ok\n', 'a restart would not help');
  t.match(await page('/metrics'), 'alarm_type="STALLED"');
  t.match(await grpc.call(MaintenanceService.Status, {}), { errors: [/alarm:STALLED/] });
  t.strictSame((await grpc.call(MaintenanceService.Alarm, {})).alarms, [], 'etcd lacks the type');
  t.strictSame((await client.alarms()).stalled, [0]);

  await until(() => warnings.includes('disk stalled'));
  recover();
  await put;
  t.equal(await nextHealth(), SERVING);
  t.match(await page('/health'), '"health":"true"');
  t.equal(warnings.filter((event) => event === 'disk stalled').length, 1);
});
