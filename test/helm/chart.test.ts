/** Lints and renders the chart, and compares it with the program's settings and version. */

import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import t from 'tap';
import { parse, parseAllDocuments } from 'yaml';
import manifest from '../../package.json' with { type: 'json' };
import schema from '../../packaging/helm/kvorum/values.schema.json' with { type: 'json' };
import { readConfigFile } from '../../src/commands/server/config-file.ts';
import { SETTING_NAMES, SettingGroup, settingOf } from '../../src/server/settings/table.ts';
import { skipFileWithout } from '../requirements.ts';

skipFileWithout('helm');

const CHART = resolve(import.meta.dirname, '../../packaging/helm/kvorum');
const directory = t.testdir();

/** An existing Secret saves the CPU time of generating keys. */
const OWN_TLS = 'tls.existingSecret=own';

function helm(...args: string[]) {
  return spawnSync('helm', args, { encoding: 'utf8', env: { ...process.env, HOME: directory } });
}

/** Returns the rendered objects by kind and name. */
function render(...values: string[]) {
  const { stdout, stderr } = helm('template', 'db', CHART, '--set', values.join());
  if (stdout === '') throw new Error(stderr);
  const objects = parseAllDocuments(stdout).map((document) => document.toJS());
  return Object.fromEntries(objects.map((each) => [`${each.kind}/${each.metadata.name}`, each]));
}

/** Returns the settings in the config file of pod 0, as the server reads them. */
function settingsOf(objects: ReturnType<typeof render>): Record<string, string> {
  const path = join(directory, 'config.yaml');
  writeFileSync(path, objects['ConfigMap/db-kvorum'].data['db-kvorum-0.yaml']);
  return Object.fromEntries([...readConfigFile(path)].map(([name, { text }]) => [name, text]));
}

t.test('the chart passes helm lint, and has the version of package.json', async (t) => {
  const { status, stdout } = helm('lint', '--strict', CHART);
  t.equal(status, 0, stdout);
  const { version, appVersion } = parse(readFileSync(join(CHART, 'Chart.yaml'), 'utf8'));
  t.strictSame([version, appVersion], [manifest.version, manifest.version]);
});

t.test(
  '`config` in values.schema.json lists each setting that the chart leaves open',
  async (t) => {
    const tls = [OWN_TLS, 'backup.target=s3://b/p,backup.credentialsSecret=s3'];
    const objects = render(...tls, 'backup.recipients={age1x},backup.identitySecret=age');
    const set = settingsOf(objects);
    const groups: string[] = [SettingGroup.Member, SettingGroup.Bootstrap, SettingGroup.Recovery];
    const open = SETTING_NAMES.filter(
      (name) => !(name in set || groups.includes(settingOf(name).group)),
    );
    t.strictSame(schema.properties.config.propertyNames.enum.toSorted(), open.toSorted());

    const { containers, volumes } = objects['StatefulSet/db-kvorum'].spec.template.spec;
    const secretOf = (path = ''): string => {
      const mounts: { name: string; mountPath: string }[] = containers[0].volumeMounts;
      const mount = mounts.find(({ mountPath }) => path.startsWith(`${mountPath}/`));
      return volumes.find(({ name }: { name: string }) => name === mount?.name).secret.secretName;
    };
    const files = ['key-file', 'backup-credentials-file', 'backup-identity-file'];
    t.strictSame(
      files.map((name) => secretOf(set[name])),
      ['own', 's3', 'age'],
    );
    t.notOk(objects['Secret/db-kvorum-tls']);
  },
);

t.test('the members run under a given service account', async (t) => {
  const { spec } = render(OWN_TLS, 'serviceAccountName=backup')['StatefulSet/db-kvorum'];
  t.equal(spec.template.spec.serviceAccountName, 'backup');
});

t.test('without TLS and authentication there are no Secrets', async (t) => {
  const objects = render('tls.enabled=false,auth.enabled=false,config.quota-bytes=4000000000');
  t.notMatch(JSON.stringify(objects), /secret/i);
  t.match(settingsOf(objects), { replicas: '3', 'quota-bytes': '4000000000' });
  const { spec } = objects['StatefulSet/db-kvorum'].spec.template;
  t.equal(spec.containers[0].image, `kvorum:${manifest.version}`);
  t.ok(spec.affinity.podAntiAffinity.preferredDuringSchedulingIgnoredDuringExecution);
  t.equal(objects['PodDisruptionBudget/db-kvorum'].spec.maxUnavailable, 1);
});

t.test('a force has a token, and an upgrade waits for DNS caches', async (t) => {
  const objects = render(OWN_TLS, 'forceNewCluster=db-kvorum-0');
  t.match(settingsOf(objects), { 'force-new-cluster': 'true', 'force-token': /^revision-1-\d+$/ });
  t.equal(objects['StatefulSet/db-kvorum'].spec.minReadySeconds, 30);
});

t.test('unknown and contradictory values are rejected', async (t) => {
  for (const [values, message] of [
    ['replica=5', 'replica'],
    ['tls.enable=false', 'enable'],
    ['config.quota=1', 'quota'],
    ['config.force-new-cluster=true', 'force-new-cluster'],
    ['replicas=0', 'replicas'],
    ['tls.certManager.issuerRef.name=ca', 'not both'],
    ['tls.enabled=false', 'no effect without tls.enabled'],
    ['backup.autoRestore=true', 'no effect without backup.target'],
    ['forceNewCluster=db-kvorum-3', 'one of the pods db-kvorum-0,db-kvorum-1,db-kvorum-2'],
  ] as const) {
    t.throws(() => render(OWN_TLS, values), new RegExp(`\\b${message}\\b`), values);
  }
});
