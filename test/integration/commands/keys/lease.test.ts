/** `kvorum lease`: the output and exit code of each subcommand. */

import t from 'tap';
import { runCommand } from '../../../support/commands/fake-terminal.ts';
import { startOneNode } from '../../../support/commands/one-node.ts';
import { addUser, enableAuth, PASSWORD } from '../../../support/node/admit/auth-fixture.ts';
import { http, startStage } from '../../../support/node/clients/stage.ts';

t.test('lease', async (t) => {
  const { client, run, start } = await startOneNode(t);

  await t.test('a lease can be granted, inspected, listed, renewed and revoked', async (t) => {
    const granted = await run('lease grant 100');
    const [, name = ''] =
      /^lease ([0-9a-f]{16}) granted with TTL\(100s\)\n$/.exec(granted.out) ?? [];
    t.not(name, '', granted.out);
    await client.put('leased', '1', { lease: BigInt(`0x${name}`) });
    t.match(
      (await run(`lease timetolive ${name} --keys`)).out,
      new RegExp(
        `^lease ${name} granted with TTL\\(100s\\), remaining\\(\\d+s\\), ` +
          'attached keys\\(\\[leased\\]\\)\n$',
      ),
    );
    t.equal((await run('lease list')).out, `found 1 leases\n${name}\n`);
    t.equal(
      (await run(`lease keep-alive ${name} --once`)).out,
      `lease ${name} keepalived with TTL(100)\n`,
    );
    t.equal((await run(`lease revoke ${name}`)).out, `lease ${name} revoked\n`);
    t.equal(await client.get('leased'), undefined);
    t.equal((await run(`lease timetolive ${name}`)).out, `lease ${name} already expired\n`);
  });

  await t.test('revoke and keep-alive report an unknown lease', async (t) => {
    const revoked = await run('lease revoke 1234');
    t.equal(revoked.err, 'Error: failed to revoke lease (etcdserver: requested lease not found)\n');
    t.equal(revoked.exitCode, 1);
    const once = await run('lease keep-alive 1234 --once');
    t.equal(once.err, 'Error: etcdserver: requested lease not found\n');
    t.equal(once.exitCode, 2);
    const kept = await run('lease keep-alive 1234');
    t.equal(kept.out, 'lease 0000000000001234 expired or revoked.\n');
    t.equal(kept.exitCode, 0);
  });

  await t.test('a TTL that is too large is rejected', async (t) => {
    const { err, exitCode } = await run('lease grant 9000000001');
    t.equal(err, 'Error: failed to grant lease (etcdserver: too large lease TTL)\n');
    t.equal(exitCode, 1);
  });

  await t.test('keep-alive renews until the lease is gone', async (t) => {
    const { id } = await client.grantLease(2);
    const name = id.toString(16).padStart(16, '0');
    const kept = start(`lease keep-alive ${name}`);
    await kept.printed('keepalived');
    await kept.printed('keepalived');
    await client.revokeLease(id);
    const { out, exitCode } = await kept.ended;
    t.match(
      out,
      new RegExp(
        `^(lease ${name} keepalived with TTL\\(2\\)\n)+lease ${name} expired or revoked.\n$`,
      ),
    );
    t.equal(exitCode, 0);
  });

  await t.test('keep-alive ends when interrupted, and the lease stays', async (t) => {
    const { id } = await client.grantLease(60);
    const kept = start(`lease keep-alive ${id.toString(16)} -w json`);
    await kept.printed(`"ID":${id},"TTL":60`);
    kept.interrupt();
    t.equal((await kept.ended).exitCode, 130);
    t.ok((await client.leaseTimeToLive(id)).ttlSeconds > 0);
  });
});

t.test("a restricted user gets the leases that it may see, or etcd's denial", async (t) => {
  const { endpoint, gateways } = await startStage(t);
  const root = await enableAuth(t, [endpoint]);
  await addUser(root, 'ann', 'a');
  const { token: authorization } = await root.logIn('ann', PASSWORD);
  const flags = ['--endpoints', endpoint, '--user', `ann:${PASSWORD}`];
  const list = (...program: string[]) => runCommand([...program, 'lease', 'list', ...flags]);
  const listInJson = () => http(`${gateways[0]}/v3/lease/leases`, {}, { authorization });
  const own = { exitCode: 0, out: 'found 1 leases\n0000000000000001\n' };
  await root.put('a', '', { lease: (await root.grantLease(600, { id: 1n })).id });
  t.match(await list('etcdctl'), own);
  t.match(await listInJson(), /^200/);
  await root.put('b', '', { lease: (await root.grantLease(600)).id });
  t.match(await list(), own);
  t.match(await list('etcdctl'), { out: /^$/, err: /etcdserver: permission denied/ });
  t.match(await listInJson(), /^403 .*permission denied/);
});
