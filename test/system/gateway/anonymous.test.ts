/** What the client port shows without a login names no backup target, proxy, path or address. */

import t from 'tap';
import { ROOT } from '../../../include/kvstore.ts';
import { labelsOf } from '../../../src/client/operations/node-rates.ts';
import { createCluster } from '../../support/cluster/processes.ts';
import { freePorts } from '../../support/free-ports.ts';
import { enableAuth, PASSWORD } from '../../support/node/admit/auth-fixture.ts';
import { nextPoll, until } from '../../support/wait.ts';

t.setTimeout(240_000);

const [s3Port = 0, ...ports] = await freePorts(4);
const S3 = {
  AWS_ENDPOINT_URL: `http://127.0.0.1:${s3Port}`,
  AWS_REGION: 'us-east-1',
  AWS_ACCESS_KEY_ID: 'id',
  AWS_SECRET_ACCESS_KEY: 'key',
};
const attributes = Object.fromEntries(ports.map((port, id) => [id, `client=${port}`]));
const cluster = await createCluster(t, { attributes });
await Promise.all(ports.map((_, id) => cluster.start(id)));
const root = await enableAuth(t, cluster.endpoints);
// A member with a target that it cannot read would not found the cluster.
await cluster.stop(0);
const leader = await cluster.start(0, ['--backup-target', 's3://hidden-bucket/hidden-prefix'], S3);
await leader.logged('gateway started');

const PRIVATE = new RegExp(['hidden-', '127\\.0\\.0\\.1', cluster.directory].join('|'));
const PAGES = [
  ...['/metrics', '/health', '/livez', '/readyz', '/version', '/ui/ping', '/ui/cluster'],
  ...['/v2/members', '/v2/members/leader', '/v2/machines', '/v2/auth/enable', '/v2/keys'],
  ...['/v2/stats/self', '/v2/stats/leader', '/v2/stats/store'],
];
const CALLS = ['auth/status', 'cluster/member/list', 'maintenance/status'];

async function fetchText(path: string, init: RequestInit = {}): Promise<string> {
  return (await fetch(`http://127.0.0.1:${ports[0]}${path}`, init)).text();
}

/** Returns the lines of all anonymous responses that have something private. */
async function leaks(): Promise<string[]> {
  const post = { method: 'POST', body: '{}' };
  const texts = await Promise.all([
    ...PAGES.map(async (path) => [path, await fetchText(path)] as const),
    ...CALLS.map(async (path) => [path, await fetchText(`/v3/${path}`, post)] as const),
  ]);
  return texts.flatMap(([path, text]) =>
    text.split('\n').flatMap((line) => (PRIVATE.test(line) ? `${path}: ${line}` : [])),
  );
}

const untilMetric = (start: string) =>
  until(async () => (await fetchText('/metrics')).includes(`\n${start}`), { pause: nextPoll });

t.test('a leader whose backups fail shows the details only to a user', async (t) => {
  await root.moveLeader(0);
  await untilMetric('kvorum_backup_error_info');
  t.strictSame(await leaks(), []);

  const { families } = await root.metrics({ endpoint: cluster.endpoints[0]! });
  t.match(labelsOf({ families } as never, 'kvorum_backup_error_info', 'error'), ['hidden-bucket']);
  const headers = { authorization: `Basic ${btoa(`${ROOT}:${PASSWORD}`)}` };
  for (const path of ['/v2/members', '/v2/members/leader', '/v2/machines'])
    t.match(await fetchText(path, { headers }), `http://127.0.0.1:${ports[0]}`, path);
});

t.test('a member without a quorum does not name the members that it misses', async (t) => {
  await Promise.all([1, 2].map((id) => cluster.kill(id)));
  await untilMetric('kvorum_member_waiting_info{kind="quorum"');
  t.strictSame(await leaks(), []);
});
