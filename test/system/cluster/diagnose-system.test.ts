/**
 * `kvorum diagnose` reads running members and stopped data directories, and prints the options for
 * recovering a cluster. These tests cover the two cases that need system tools: a cluster with TLS
 * and authentication that has lost its quorum, and a directory on a read-only mount.
 */

import { execFileSync } from 'node:child_process';
import t, { type Test } from 'tap';
import type { JsonReport } from '../../../src/diagnose/report-file.ts';
import { probeMachine } from '../../support/chaos/machine.ts';
import { ALL, actionsOf, Operator, startOperated } from '../../support/cluster/operator.ts';
import { createCluster } from '../../support/cluster/processes.ts';
import { COMMAND } from '../../support/program.ts';
import { needs, needsAll } from '../../support/requirements.ts';
import { createAuthority } from '../../support/tls/authority.ts';

t.setTimeout(600_000);

/** The member that keeps running when the other two are killed. */
const SURVIVOR = 2;

/**
 * Starts three members that require client certificates, enables authentication, and writes k=old.
 * Returns the operator, and the flags that reach all members as each of three clients.
 */
async function startSecuredCluster(t: Test) {
  const operator = new Operator(t, await createCluster(t));
  const authority = createAuthority(t.testdir());
  const server = authority.issue('server');
  // The common name of a client certificate is the user name. There is no user `unknown`.
  // `names: ''` leaves out the host names, which only a server needs.
  const root = authority.issue('root', { names: '' });
  const unknown = authority.issue('unknown', { names: '' });
  operator.cluster.clientOptions = { tls: { trustedCaFile: authority.caFile, ...root } };
  operator.environment = {
    KVORUM_CERT_FILE: server.certFile,
    KVORUM_KEY_FILE: server.keyFile,
    KVORUM_TRUSTED_CA_FILE: authority.caFile,
    KVORUM_CLIENT_CERT_AUTH: 'true',
  };
  await operator.start(...ALL);
  await operator.untilVoters();

  const tlsFlags = ({ certFile, keyFile }: typeof root): string[] => [
    `--cacert=${authority.caFile}`,
    `--cert=${certFile}`,
    `--key=${keyFile}`,
  ];
  const rootTls = tlsFlags(root);
  const byCertificate = [...operator.everyEndpoint, ...rootTls];
  const asUnknownUser = [...operator.everyEndpoint, ...tlsFlags(unknown)];
  // TLS needs a client certificate. Its user does not exist, so only the password can log in.
  const byPassword = [...asUnknownUser, '--user=root:secret', '--command-timeout=2s'];

  for (const command of ['user add root:secret', 'user grant-role root root', 'auth enable']) {
    t.match(await operator.run(...command.split(' '), ...byCertificate), { code: 0 }, command);
  }
  await operator.put('old');
  return { operator, rootTls, byCertificate, asUnknownUser, byPassword };
}

/** Returns why a report could not read the member that is running. */
function whyUnreadable({ unreadable }: JsonReport): string | undefined {
  return unreadable.find(({ isRunning }) => isRunning)?.reason;
}

t.test(
  'without a quorum, diagnose can log in with a certificate but not with a password',
  needs('openssl'),
  async (t) => {
    const { operator, rootTls, byCertificate, asUnknownUser, byPassword } =
      await startSecuredCluster(t);
    await operator.kill(0, 1);
    await operator.untilLeaderless(SURVIVOR);

    // Neither an unknown user nor a password gets an answer from the survivor.
    t.match(whyUnreadable(await operator.diagnose(...asUnknownUser)), 'set --user');
    t.match(
      whyUnreadable(await operator.diagnose(...byPassword)),
      /cannot verify a login without a quorum.*data directory/,
    );

    // As that message advises, the survivor's data directory can be read instead.
    const fromDirectory = await operator.diagnose(operator.directory(SURVIVOR), ...byPassword);
    t.strictSame(actionsOf(fromDirectory), ['inspect', 'force'], 'its directory needs no login');
    t.notMatch(JSON.stringify(fromDirectory), 'secret', 'the report omits the password');

    // Root's certificate needs no quorum. Member 1's directory alone is no majority, so the verdict
    // that a majority is intact but stopped shows that the survivor has answered.
    const fromMember = await operator.diagnose(operator.directory(1), ...byCertificate);
    t.match(fromMember, { verdict: 'stopped' });

    // Member 1 returns with an empty disk, and so without a vote. The printed steps must force a
    // new cluster from the survivor and add member 1 to it, with TLS and authentication on.
    await operator.wipe(1);
    await operator.start(1);
    await operator.untilStanding(1, ({ isRejoining }) => isRejoining);
    const { options } = await operator.diagnose(...byCertificate);
    t.equal(options[1]?.action, 'force');
    await operator.follow(options[1]);
    await operator.checkServes('old', [SURVIVOR, 1], ...rootTls);
  },
);

/** Runs a command in a private mount namespace in which `directory` is read-only. */
function runWithReadOnly(directory: string, command: readonly string[]): string {
  // The shell gets the directory as $0. The failing `touch` proves that the mount is read-only.
  const script = 'mount --bind -o ro "$0" "$0" && ! touch "$0/probe" 2>/dev/null && exec "$@"';
  const args = ['--mount', 'sh', '-c', script, directory, ...command];
  return execFileSync('unshare', args, { encoding: 'utf8' });
}

t.test(
  'diagnose reads the directory of a killed member from a read-only mount',
  needsAll({ 'permission to mount': probeMachine().hasMounts }),
  async (t) => {
    // This makes one write, which takes the store from revision 1 to 2.
    const operator = await startOperated(t, { size: 1 });
    await operator.kill(0);
    const directory = operator.directory(0);

    const output = runWithReadOnly(directory, [...COMMAND, 'diagnose', '-w', 'json', directory]);
    t.match(
      JSON.parse(output).sources,
      [{ revision: 2, isRevisionExact: true, walFault: /^$/, storeFault: /^$/ }],
      'it finds the one write, and no fault in the WAL or the store',
    );
  },
);
