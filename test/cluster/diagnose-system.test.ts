/** `kvorum diagnose` with TLS and authentication, and on a read-only mount. */

import { execFileSync } from 'node:child_process';
import t from 'tap';
import { probeMachine } from '../chaos/machine.ts';
import { COMMAND } from '../program.ts';
import { needs, needsAll } from '../requirements.ts';
import { createAuthority } from '../tls/authority.ts';
import { ALL, actionsOf, Operator, startOperated } from './operator.ts';
import { createCluster } from './processes.ts';

t.setTimeout(600_000);

t.test(
  'without a quorum a certificate authenticates, unlike a password',
  needs('openssl'),
  async (t) => {
    const operator = new Operator(t, await createCluster(t));
    const { cluster } = operator;
    const authority = createAuthority(t.testdir());
    const [server, root] = [authority.issue('server'), authority.issue('root', { names: '' })];
    const trust = ['--cacert', authority.caFile];
    const asRoot = [...trust, '--cert', root.certFile, '--key', root.keyFile];
    cluster.clientOptions = { tls: { trustedCaFile: authority.caFile, ...root } };
    operator.environment = {
      KVORUM_CERT_FILE: server.certFile,
      KVORUM_KEY_FILE: server.keyFile,
      KVORUM_TRUSTED_CA_FILE: authority.caFile,
      KVORUM_CLIENT_CERT_AUTH: 'true',
    };
    await operator.start(...ALL);
    await operator.untilVoters();
    for (const line of ['user add root:secret', 'user grant-role root root', 'auth enable']) {
      t.match(await operator.run(...line.split(' '), ...operator.everyEndpoint, ...asRoot), {
        code: 0,
      });
    }
    await operator.put('old');
    await operator.kill(0, 1);
    await operator.untilLeaderless(2);

    const other = authority.issue('nobody', { names: '' });
    const asNobody = [
      ...operator.everyEndpoint,
      ...trust,
      '--cert',
      other.certFile,
      '--key',
      other.keyFile,
    ];
    const reasonOf = async (...flags: string[]) =>
      (await operator.diagnose(...asNobody, ...flags)).unreadable.find(({ isRunning }) => isRunning)
        ?.reason;
    t.match(await reasonOf(), 'set --user');
    const login = ['--user', 'root:secret', '--command-timeout', '2s'];
    t.match(await reasonOf(...login), /cannot verify a login without a quorum.*data directory/);
    const local = await operator.diagnose(operator.directory(2), ...asNobody, ...login);
    t.strictSame(actionsOf(local), ['inspect', 'force'], 'its directory needs no login');
    t.notMatch(JSON.stringify(local), 'secret');

    const report = await operator.diagnose(
      operator.directory(1),
      ...operator.everyEndpoint,
      ...asRoot,
    );
    t.match(report, { verdict: 'stopped' });
    await operator.wipe(1);
    await operator.start(1);
    await operator.untilStanding(1, ({ isRejoining }) => isRejoining);
    await operator.follow(
      (await operator.diagnose(...operator.everyEndpoint, ...asRoot)).options[1],
    );
    await operator.checkServes('old', [2, 1], ...asRoot);
  },
);

t.test(
  'a directory on a read-only mount is read like any other',
  needsAll({ 'permission to mount': probeMachine().hasMounts }),
  async (t) => {
    const operator = await startOperated(t, { size: 1 });
    await operator.kill(0);
    const directory = operator.directory(0);
    const script = 'mount --bind -o ro "$0" "$0" && ! touch "$0/probe" 2>/dev/null && exec "$@"';
    const args = [
      '-m',
      'sh',
      '-c',
      script,
      directory,
      ...COMMAND,
      'diagnose',
      '-w',
      'json',
      directory,
    ];
    const { sources } = JSON.parse(execFileSync('unshare', args, { encoding: 'utf8' }));
    t.match(sources, [{ revision: 2, isRevisionExact: true, walFault: /^$/, storeFault: /^$/ }]);
  },
);
