/** The audit log for native and etcd clients, with authentication enabled and disabled. */

import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { NO_LOG } from '../../../include/log.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { openAuditFile } from '../../../src/node/audit/audit-file.ts';
import { gatewayFor } from '../../support/gateway/test-gateway.ts';
import { addUser, clientOf, enableAuth, PASSWORD } from '../../support/node/admit/auth-fixture.ts';
import { LoneMember } from '../../support/node/lone-member.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

/** Starts a node that audits writes, and its gateway. */
async function startAudited(t: Test) {
  const directory = temporaryDirectory(t);
  const path = join(directory, 'audit.log');
  const clock = createSystemClock();
  const settings = { path, level: 'writes', fileBytesMax: 1_000_000, filesMax: 1 } as const;
  const audit = await openAuditFile(settings, clock, NO_LOG);
  const secret = 'of the gateway';
  const lone = await LoneMember.start(t, {
    gate: { audit, gatewaySecret: Buffer.from(secret) },
    secret,
  });
  const { endpoint, member } = lone;
  const gateway = await gatewayFor(t, endpoint, member.options.clusterId, {
    secret,
    forwardsOrigins: true,
    hasV2: true,
    hasUi: true,
    clock,
  });
  return { lone, gateway, path };
}

function parseLines(text: string): Record<string, unknown>[] {
  return text
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
}

t.test('audit lines have the user and client address, for native and JSON clients', async (t) => {
  const { lone, gateway, path } = await startAudited(t);
  const { endpoint } = lone;
  const put = async (key: string, authorization = ''): Promise<number> => {
    const body = JSON.stringify({ key: Buffer.from(key).toString('base64'), value: 'U0VDUkVU' });
    const url = `http://127.0.0.1:${gateway.ports[0]}/v3/kv/put`;
    const headers = authorization === '' ? {} : { authorization };
    return (await fetch(url, { method: 'POST', body, headers })).status;
  };

  await clientOf(t, [endpoint]).put('native', 'SECRET');
  t.equal(await put('json'), 200);
  const root = await enableAuth(t, [endpoint]);
  await addUser(root, 'ann', 'json');
  const ann = clientOf(t, [endpoint], { user: 'ann', password: PASSWORD });
  await t.rejects(ann.put('native', 'SECRET'));
  const { token } = await root.logIn('ann', PASSWORD);
  t.equal(await put('json', token), 200);
  t.not(await put('json'), 200);
  t.not(await put('forged', 'no token'), 200);
  const metrics = await fetch(`http://127.0.0.1:${gateway.ports[0]}/metrics`);
  t.match(await metrics.text(), '\nkvorum_audit_dropped_lines_total 0\n');
  await lone.stop();

  const text = readFileSync(path, 'utf8');
  t.notMatch(text, new RegExp(`SECRET|U0VD|${PASSWORD}|${token}|\\$2a`));
  const lines = parseLines(text);
  const puts = lines.filter(({ method }) => method === 'put');
  const native = /^127\.0\.0\.1:\d+$/;
  t.match(puts, [
    { key: 'native', from: native, outcome: 'ok' },
    { key: 'json', from: /^127\.0\.0\.1$/, outcome: 'ok' },
    { key: 'native', from: native, user: 'ann', outcome: 'PermissionDenied' },
    { key: 'json', from: /^127\.0\.0\.1$/, user: 'ann', outcome: 'ok' },
    { key: 'json', from: /^127\.0\.0\.1$/, outcome: 'UserEmpty' },
    { key: 'forged', from: /^127\.0\.0\.1$/, outcome: 'InvalidAuthToken' },
  ]);
  t.strictSame(
    puts.map(({ user }) => user),
    [undefined, undefined, 'ann', 'ann', undefined, undefined],
  );
  t.ok(lines.some(({ method, name }) => method === 'user-add' && name === 'ann'));
});

t.test('locks, elections, membership and log level changes have the client address', async (t) => {
  const { lone, gateway, path } = await startAudited(t);
  const send = async (method: string, target: string, body: object = {}): Promise<unknown> => {
    const url = `http://127.0.0.1:${gateway.ports[0]}${target}`;
    const headers = { 'content-type': 'application/json' };
    const text = await (await fetch(url, { method, headers, body: JSON.stringify(body) })).text();
    return text === '' ? undefined : JSON.parse(text);
  };
  await send(
    'POST',
    '/v3/lock/unlock',
    (await send('POST', '/v3/lock/lock', { name: 'YQ==' })) as object,
  );
  const won = (await send('POST', '/v3/election/campaign', { name: 'Yg==' })) as object;
  await send('POST', '/v3/election/resign', won);
  await send('PUT', '/config/local/log', { Level: 'INFO' });
  await send('PUT', '/ui/log?level=info');
  // Each of these changes is rejected, because the node itself has the address.
  const peerURLs = [`http://${lone.endpoint}`];
  await send('POST', '/v3/cluster/member/add', { peerURLs });
  await send('POST', '/v2/members', { peerURLs });
  await send('PUT', `/ui/member?at=${lone.endpoint}`);
  await lone.stop();

  const methods = [
    ...['lease-grant', 'txn', 'del', 'lease-grant', 'txn', 'txn', 'log-level', 'log-level'],
    ...['member-change', 'member-change', 'member-change'],
  ];
  const lines = parseLines(readFileSync(path, 'utf8'));
  t.strictSame(
    lines
      .filter(({ method }) => methods.includes(String(method)))
      .map(({ method, from }) => [method, from]),
    methods.map((method) => [method, '127.0.0.1']),
  );
});

t.test("an election's read is logged as a get of its prefix", async (t) => {
  const { lone, gateway, path } = await startAudited(t);
  await enableAuth(t, [lone.endpoint]);
  const url = `http://127.0.0.1:${gateway.ports[0]}/v3/election/leader`;
  await (await fetch(url, { method: 'POST', body: JSON.stringify({ name: 'Yg==' }) })).text();
  await lone.stop();
  const rejected = parseLines(readFileSync(path, 'utf8')).filter(({ outcome }) => outcome !== 'ok');
  t.match(rejected, [{ method: 'get', key: 'b/', outcome: 'UserEmpty' }]);
});
