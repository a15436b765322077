/** `kvorum usage`, `kvorum quota` and `kvorum rate-limit`, and their library methods. */

import t from 'tap';
import { ErrorCode } from '../../../../include/rpc.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';

const node = await startOneNode(t);
const { run } = node;
const client = node.client;
await client.put('app/a/1', 'old');
await client.put('app/a/1', 'value');
await client.put('app/\x1b[2J/2', '');

t.test('usage lists prefixes and the largest keys, with names escaped', async (t) => {
  t.strictSame((await run('usage --largest 1')).out.split('\n'), [
    'KEYS  LIVE  HISTORY  PREFIX',
    '   2  22 B     10 B  (all keys)',
    '   2  22 B     10 B  app/',
    '   1  12 B     10 B  app/a/',
    '   1  10 B      0 B  app/\\x1b[2J/',
    '',
    'SIZE  LARGEST KEYS',
    '12 B  app/a/1',
    '',
  ]);
  const report = JSON.parse((await run('usage app/ --limit 1 -w json')).out);
  t.match(report, { prefixes: [{ prefix: btoa('app/a/'), history_bytes: 10 }], omitted: 1 });
});

t.test('a quota is enforced when the command returns, until it is deleted', async (t) => {
  t.equal(
    (await run('quota set app/ --keys 2 --soft-bytes 1kB')).out,
    'Quota set for prefix app/\n',
  );
  await t.rejects(client.put('app/3', ''), {
    code: ErrorCode.QuotaExceeded,
    message: /"app\/" holds 2 keys, the write adds 1, and the limit is 2;/,
  });
  t.strictSame((await client.alarms()).alarms, []);
  t.match((await run('quota list')).out, / 2 +- +2 +22 B +1.0 kB +- +1 +full +app\/\n/);
  await client.setQuota('app/', { hardKeys: 2, isLogOnly: true });
  await client.put('app/3', '');
  const { quotas } = JSON.parse((await run('quota list -w json')).out);
  t.match(quotas, [{ keys: { used: 3, hard: 2 }, exceeded: 2, log_only: true }]);
  const { families } = await client.metrics();
  const exceeded = families.find(({ name }) => name === 'kvorum_quota_exceeded_total');
  t.strictSame(exceeded?.samples, [
    { labels: Object.entries({ prefix: 'app/', mode: 'log-only' }), value: 2 },
  ]);

  t.equal((await run('quota delete app/')).exitCode, 0);
  t.equal((await run('quota list')).out, 'No quotas\n');
});

t.test('rate limits are set, replaced and deleted, and prevent a downgrade', async (t) => {
  await run('rate-limit set prefix x --bytes 5MB --log-only');
  await run('rate-limit set user x --watches 1');
  await run('rate-limit set user x --requests 200');
  t.match(
    (await run('rate-limit list')).out,
    /TO\n +200 +- +- +enforce +user x\n +- +5.0 MB +- +log-only +prefix x\n$/,
  );
  t.equal((await run('rate-limit delete user x')).out, 'Rate limit deleted for user x\n');
  await client.deleteRateLimit({ prefix: 'x' });
  t.strictSame((await client.quotas()).rateLimits, []);
});

t.test('--ids prints the ids of quotas and of rate limits', async (t) => {
  await client.setQuota('q', { hardKeys: 1 });
  await client.setRateLimit({ user: 'x' }, { watchesMax: 1 });
  const [quota, limit] = (await client.quotas()).ids!;
  t.match((await run('quota list --ids')).out, new RegExp(`^ +ID .*\n${quota} .* q\n$`));
  t.match((await run('rate-limit list --ids')).out, new RegExp(`\n${limit} .* user x\n$`));
  t.match(JSON.parse((await run('quota list --ids -w json')).out).quotas, [{ id: quota }]);
  t.match(JSON.parse((await run('rate-limit list --ids -w json')).out).rate_limits, [
    { id: limit },
  ]);
  await client.deleteQuota('q');
  await client.deleteRateLimit({ user: 'x' });
});

t.test('set names the levels that it drops, unless a flag clears them', async (t) => {
  await client.setRateLimit({ user: 'd/' }, { bytesPerSecond: 7 });
  for (const [line, dropped] of [
    ['quota set d/ --keys 9 --soft-keys 8 --bytes 2kB --soft-bytes 1kB --log-only', undefined],
    ['quota set d/ --keys 10 --soft-keys 0', '--bytes 2000 --soft-bytes 1000 --log-only'],
    ['quota set d/ --bytes 1kB', '--keys 10'],
    ['rate-limit set prefix d/ --requests 5 --watches 6', undefined],
    ['rate-limit set prefix d/ --bytes 1MB', '--requests 5 --watches 6'],
  ] as const) {
    const { exitCode, err } = await run(line);
    t.strictSame([exitCode, /dropped (.*);/.exec(err)?.[1]], [0, dropped], line);
  }
});

t.test('invalid arguments are rejected with a message', async (t) => {
  for (const [line, message] of Object.entries({
    'quota set a': 'needs a hard or soft level',
    'quota set --keys 1': 'needs one prefix',
    'quota set a --bytes lots': 'expected a size',
    'quota set a --keys 1 --soft-keys 2': 'soft level of 2 keys must not exceed',
    'quota delete none': 'no such quota',
    'rate-limit set x --requests 1': '"user NAME" or "prefix PREFIX"',
    'rate-limit set user x': 'needs a level above 0',
    'usage --depth 33': 'from 0 to 32',
    'usage --separator ab': 'a single byte',
    'usage --sort-by age': 'use bytes, keys, history',
  })) {
    t.match((await run(line)).err, message, line);
  }
  await t.rejects(client.setQuota('a', { hardKey: 1 } as never), /did you mean "hardKeys"/);
  await t.rejects(client.setQuota('a', { hardKeys: 1.5 }), /whole number/);
  await t.rejects(client.setQuota('a'.repeat(1_025), { hardKeys: 1 }), /the limit is 1024/);
  await t.rejects(client.setRateLimit({ user: 'a', prefix: 'a' }, { watchesMax: 1 }), /either/);
});
