/** A misspelled variable stops a server or a command, and other programs' variables do not. */

import t from 'tap';
import { readOptions } from '../../../../src/commands/etcd/options.ts';
import { checkClientVariables } from '../../../../src/commands/line/misspelt-variables.ts';
import { environmentName } from '../../../../src/commands/line/settings.ts';
import { checkVariables } from '../../../../src/commands/server/variables.ts';
import { SETTING_NAMES } from '../../../../src/server/settings/table.ts';
import { runCommand } from '../../../support/commands/fake-terminal.ts';

const setAll = (prefix: string, names: string): Record<string, string> =>
  Object.fromEntries(names.split(/\s+/).map((name) => [prefix + name, 'x']));

/** What Kubernetes sets for a Service, whose name is given in upper case. */
const serviceVariables = (name: string): Record<string, string> => ({
  ...setAll(`${name}_SERVICE_`, 'HOST PORT PORT_CLIENT_TLS'),
  ...setAll(`${name}_PORT_2379_TCP`, ' _PROTO _PORT _ADDR'),
  [`${name}_PORT`]: 'tcp://192.0.2.1:2379',
});

t.test('serve and dev name each unknown variable, but not its value', async (t) => {
  const environment = setAll('KVORUM_', 'BACKUP_RECIPIENT NONSENSE');
  const err =
    'Error: unknown environment variables KVORUM_BACKUP_RECIPIENT (did you mean ' +
    'KVORUM_BACKUP_RECIPIENTS?), KVORUM_NONSENSE: correct or unset them\n';
  for (const command of ['serve', 'dev']) {
    const outcome = await runCommand([command, '--check-config'], { environment });
    t.strictSame(outcome, { exitCode: 1, out: '', err });
  }
});

t.test('a server rejects a misspelled prefix too', async (t) => {
  for (const name of ['KVORM_CLIENT_CERT_AUTH', 'kvorum_audit_log', 'KVORUM_LOCK_FILE']) {
    t.throws(() => checkVariables({ [name]: 'x' }), { message: name });
  }
});

t.test('the variables of clients, jobs, images and Services pass everywhere', async (t) => {
  const environment = Object.assign(
    setAll('KVORUM_', 'ENDPOINTS CACERT HISTORY LOCK_TOKEN SERVICE SERVICE_ADDRESSES IMAGE'),
    setAll('', `QUORUM_ID _KVORUM_JOB ${SETTING_NAMES.map(environmentName).join(' ')}`),
    ...['', '_CLIENT', '_0', '_PEERS', '_TLS'].map((end) => serviceVariables(`KVORUM${end}`)),
    { KVORUM_EMPTY: '' },
  );
  t.doesNotThrow(() => checkVariables(environment));
  t.doesNotThrow(() => checkClientVariables(environment, []));
});

t.test("a client command rejects a misspelling, but not an application's variable", async (t) => {
  for (const [line, name, meant] of [
    ['del a', 'KVORUM_ENDPOINT', 'KVORUM_ENDPOINTS'],
    ['get a', 'KVORUM_CA_CERT', 'KVORUM_CACERT'],
    ['etcdctl del a', 'ETCDCTL_ENDPOINT', 'ETCDCTL_ENDPOINTS'],
  ]) {
    // The invalid flag keeps a command that passes the check from connecting.
    const words = [...line.split(' '), '--dial-timeout=never'];
    const { err } = await runCommand(words, { environment: { [name]: 'x' } });
    t.match(err, `unknown environment variable ${name} (did you mean ${meant}?)`);
  }
  t.doesNotThrow(() =>
    checkClientVariables(setAll('KVORUM_', 'PREFIX PID ENDPOINTS_2 USER_B'), []),
  );
  t.doesNotThrow(() => checkClientVariables(setAll('KVORUM_', 'ENDPOINT'), ['--endpoints=a:1']));
  t.doesNotThrow(() => checkClientVariables(setAll('KVORUM_', 'ENDPOINT ENDPOINTS'), []));
  const environment = setAll('ETCDCTL_', 'ENDPOINT ENDPOINTS CA_FILE');
  t.match(await runCommand(['etcdctl', 'del'], { environment }), { err: /needs one argument/ });
});

t.test('a command that needs no cluster ignores misspelled variables', async (t) => {
  const environment = { KVORUM_CERTS: 'x' };
  for (const line of ['version', 'completion bash'])
    t.match(await runCommand(line.split(' '), { environment }), { exitCode: 0 }, line);
  for (const line of [
    'snapshot status',
    'snapshot restore --id 0 --conf /dev/null/missing',
    'backup list',
    'backup verify',
    'backup restore --id 0 --conf /dev/null/missing',
    'cert show',
    'init --conf',
  ]) {
    const { err } = await runCommand([...line.split(' '), '/dev/null/missing'], { environment });
    t.match(err, '/dev/null/missing', line);
  }
});

t.test('such a command still rejects a misspelling of its own setting', async (t) => {
  for (const line of ['snapshot restore /missing', 'backup restore /missing']) {
    for (const name of ['KVORUM_DATADIR', 'KVORUM_CONFF']) {
      const { err } = await runCommand(line.split(' '), { environment: { [name]: 'x' } });
      t.match(err, `unknown environment variable ${name} `, line);
    }
  }
});

t.test('kvorum etcd rejects a misspelled data directory or protection', async (t) => {
  for (const name of ['DATADIR', 'DAT_DIR', 'BACKUP_TARGT', 'BACKUP_RECIPIENT']) {
    await t.rejects(readOptions([], setAll('ETCD_', name)), { message: `setting ETCD_${name} ` });
  }
  await t.rejects(readOptions([], setAll('KVORUM_', 'BACKUP_RECIPIENTS')), /does not read KVORUM/);
});

t.test("kvorum etcd starts with the variables of etcd's images and units", async (t) => {
  const own = `VERSION VER UNSUPPORTED_ARCH CONF_FILE CONF_DIR BASE_DIR BIN_DIR SSL_DIR VOLUME_DIR
    TMP_DIR ON_K8S DAEMON_USER DAEMON_GROUP IMAGE IMAGE_TAG OPTS USER HOME LOG_OUTPUT ENDPOINTS
    ACTIVE_ENDPOINTS CLUSTER_DOMAIN START_FROM_SNAPSHOT DISASTER_RECOVERY NEW_MEMBERS_ENV_FILE
    LOGDIR NAME_1 ENABLE_V3 DISCOVERY_URL`;
  const environment = {
    ...setAll('ETCD_', own),
    ...setAll('KVORUM_', 'DATA_DIR CACERT CERT KEY USER AUTH_JWT_TOKEN'),
    ...serviceVariables('ETCD'),
    ...serviceVariables('ETCD_CLIENT'),
  };
  await t.resolves(readOptions([], environment));
  await t.resolves(readOptions(['--data-dir=x'], { ETCD_DATADIR: 'x' }));
});
