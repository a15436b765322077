/** Lints and renders the chart, and compares it with the program's settings and version. */

import { spawnSync } from 'node:child_process';
import { globSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import t from 'tap';
import { parse, parseAllDocuments } from 'yaml';
import manifest from '../../package.json' with { type: 'json' };
import schema from '../../packaging/helm/kvorum/values.schema.json' with { type: 'json' };
import { readConfigFile } from '../../src/commands/server/config-file.ts';
import { SETTING_NAMES, SettingGroup, settingOf } from '../../src/server/settings/table.ts';
import { RECIPES } from '../support/helm/recipes.ts';
import { ACCEPTED, REFUSED, TESTED_ELSEWHERE } from '../support/helm/value-changes.ts';
import { skipFileWithout } from '../support/requirements.ts';

skipFileWithout('helm');

const CHART = resolve(import.meta.dirname, '../../packaging/helm/kvorum');
const directory = t.testdir();

/** An existing Secret saves the CPU time of generating keys. */
const OWN_TLS = 'tls.existingSecret=own';

const GIT_OPS = 'gitOps=true,auth.existingSecret=root';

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

/** Returns the settings in the config file and the variables of pod 0. */
function settingsOf(objects: ReturnType<typeof render>): Record<string, string> {
  const path = join(directory, 'config.yaml');
  writeFileSync(path, objects['ConfigMap/db-kvorum-members'].data['db-kvorum-0.yaml']);
  const settings = [...readConfigFile(path)].map(([name, { text }]) => [name, text]);
  const { env } = objects['StatefulSet/db-kvorum'].spec.template.spec.containers[0];
  for (const { name, value } of env) {
    settings.push([name.replace('KVORUM_', '').replaceAll('_', '-').toLowerCase(), value]);
  }
  return Object.fromEntries(settings);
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
    const { 'gateway-threads': threads, ...set } = settingsOf(objects);
    t.equal(threads, '1', 'a default, which `config` overrides');
    t.equal(settingsOf(render(OWN_TLS, 'config.gateway-threads=2'))['gateway-threads'], '2');
    const groups: string[] = [SettingGroup.Member, SettingGroup.Bootstrap, SettingGroup.Recovery];
    // The chart issues certificates, and its jobs could not verify self-signed ones.
    const selfSigned = ['auto-tls', 'peer-auto-tls', 'self-signed-cert-validity'];
    const open = SETTING_NAMES.filter(
      (name) =>
        !(name in set || selfSigned.includes(name) || groups.includes(settingOf(name).group)),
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

t.test("every pod takes the user's metadata, scheduling and security settings", async (t) => {
  const values = [
    'commonLabels.a=x,podLabels.b=x,commonAnnotations.c=x,podAnnotations.d=x,nodeSelector.e=x',
    'tolerations[0].key=x,priorityClassName=x,serviceAccountName=x,imagePullSecrets[0].name=x',
    'affinity.nodeAffinity.f=x,topologySpreadConstraints[0].topologyKey=x',
    'podSecurityContext.runAsUser=7,securityContext.readOnlyRootFilesystem=false',
  ];
  const modes = ['gitOps=false', 'forceNewCluster=db-kvorum-0', GIT_OPS];
  for (const object of modes.flatMap((mode) => Object.values(render(OWN_TLS, mode, ...values)))) {
    t.match(object.metadata, { labels: { a: 'x' }, annotations: { c: 'x' } }, object.kind);
    const pod = object.kind === 'Pod' ? object : object.spec?.template;
    if (pod === undefined) continue;
    t.match(pod.metadata, { labels: { a: 'x', b: 'x' }, annotations: { c: 'x', d: 'x' } });
    t.match(pod.spec, {
      nodeSelector: { e: 'x' },
      tolerations: [{ key: 'x' }],
      priorityClassName: 'x',
      serviceAccountName: 'x',
      imagePullSecrets: [{ name: 'x' }],
      affinity: { nodeAffinity: { f: 'x' } },
      topologySpreadConstraints: [{ topologyKey: 'x' }],
      securityContext: { runAsUser: 7 },
    });
    for (const { securityContext } of pod.spec.containers.concat(pod.spec.initContainers ?? [])) {
      t.match(securityContext, { readOnlyRootFilesystem: false, capabilities: { drop: ['ALL'] } });
    }
  }
});

t.test('members are spread over zones and learn their own, unless the user decides', async (t) => {
  const topologyKey = 'topology.kubernetes.io/zone';
  const zonesOf = (...values: string[]) => {
    const { selector, template } = render(OWN_TLS, ...values)['StatefulSet/db-kvorum'].spec;
    const { containers, topologySpreadConstraints: spread } = template.spec;
    const env = containers[0].env.filter(({ name }: { name: string }) => name === 'KVORUM_ZONE');
    return { selector, spread, env };
  };
  const { selector: labelSelector, spread, env } = zonesOf();
  t.strictSame(spread, [
    { maxSkew: 1, topologyKey, whenUnsatisfiable: 'ScheduleAnyway', labelSelector },
  ]);
  t.equal(env[0].valueFrom.fieldRef.fieldPath, `metadata.labels['${topologyKey}']`);
  t.equal(zonesOf('zoneSpread=required').spread[0].whenUnsatisfiable, 'DoNotSchedule');
  t.equal(zonesOf('zoneSpread=none').spread, undefined);
  const own = zonesOf(
    `topologySpreadConstraints[0].topologyKey=${topologyKey}`,
    'extraEnv[0].name=KVORUM_ZONE,extraEnv[0].value=a',
  );
  t.strictSame([own.spread, own.env], [[{ topologyKey }], [{ name: 'KVORUM_ZONE', value: 'a' }]]);
});

t.test('a setting changes only the pod template, and keeps its text', async (t) => {
  const extra = 'config.log-level=warn,extraEnv[0].name=KVORUM_LOG_LEVEL,extraEnv[0].value=debug';
  const objects = render(OWN_TLS, extra, 'config.audit-log=/tmp/$(POD_NAME),config.cors={a,b}');
  const shared = 'ConfigMap/db-kvorum-members';
  t.strictSame(objects[shared], render(OWN_TLS)[shared]);
  t.has(settingsOf(objects), { 'audit-log': '/tmp/$$(POD_NAME)', cors: 'a,b' });
  t.equal(settingsOf(render(OWN_TLS, 'config.no-ui=yes'))['no-ui'], 'true');
  const overridden = JSON.stringify(objects['StatefulSet/db-kvorum']).match(/LOG_LEVEL.*?}/g);
  t.strictSame(overridden, ['LOG_LEVEL","value":"debug"}']);
});

t.test('the scale Jobs are hooks, which a full stop can leave out', async (t) => {
  const objects = render(OWN_TLS);
  const hookOf = (job: string) => objects[`Job/${job}`].metadata.annotations['helm.sh/hook'];
  t.strictSame(['db-kvorum-scale', 'db-kvorum-scale-1'].map(hookOf), [
    'pre-upgrade',
    'pre-rollback',
  ]);
  const { stdout } = helm('template', 'db', CHART, '--set', OWN_TLS, '--no-hooks');
  t.notMatch(stdout, 'kind: Job', 'nothing else needs a running member');
  const { spec } = objects['StatefulSet/db-kvorum'];
  t.equal(spec.podManagementPolicy, 'Parallel', 'no pod waits for another to be ready');
  t.equal(spec.persistentVolumeClaimRetentionPolicy, undefined, 'the volumes outlive the set');
});

t.test('with gitOps there are no hooks, and two renders are equal', async (t) => {
  const objects = render(OWN_TLS, GIT_OPS);
  t.strictSame(render(OWN_TLS, GIT_OPS), objects);
  t.notMatch(JSON.stringify(objects), 'helm.sh/hook');
  const forced = render(OWN_TLS, GIT_OPS, 'forceNewCluster=db-kvorum-0,forceToken=once');
  t.equal(settingsOf(forced)['force-token'], 'once');
});

t.test('the alerts and the dashboard cover a renamed subchart', async (t) => {
  const read = (...path: string[]): string => readFileSync(join(CHART, ...path), 'utf8');
  // Neither a chart nor an npm package can contain a link to the other's file.
  for (const name of ['alerts.yaml', 'dashboard.json']) {
    const isCopy = read('files', name) === read('../../monitoring', name);
    t.ok(isCopy, `files/${name} is a copy of packaging/monitoring/${name}`);
  }
  const parts = 'serviceMonitor.enabled=true,prometheusRule.enabled=true,dashboard.enabled=true';
  const objects = render(OWN_TLS, 'enabled=true,fullnameOverride=etcd', parts);
  const [{ relabelings }] = objects['ServiceMonitor/etcd'].spec.endpoints;
  t.match(relabelings, [{ targetLabel: 'job', replacement: 'kvorum-etcd-peers' }]);
  for (const { rules } of objects['PrometheusRule/etcd'].spec.groups) {
    for (const { expr } of rules) t.match(expr, '{job="kvorum-etcd-peers", namespace="default"');
  }
  t.equal(objects['ConfigMap/etcd-dashboard'].data['kvorum.json'], read('files/dashboard.json'));
});

t.test("the NetworkPolicy opens the peer port to the chart's pods only", async (t) => {
  const values = 'networkPolicy.enabled=true,networkPolicy.clients[0].ipBlock.cidr=10.0.0.0/8';
  const matchLabels = { 'app.kubernetes.io/name': 'kvorum', 'app.kubernetes.io/instance': 'db' };
  t.strictSame(render(OWN_TLS, values)['NetworkPolicy/db-kvorum'].spec.ingress, [
    { ports: [{ port: 7001 }, { port: 2379 }], from: [{ podSelector: { matchLabels } }] },
    { ports: [{ port: 2379 }], from: [{ ipBlock: { cidr: '10.0.0.0/8' } }] },
    { ports: [{ port: 2381 }], from: [{ namespaceSelector: {} }] },
  ]);
});

t.test('each value and each recipe of the manual has a case on the real node', async (t) => {
  const pathsOf = (value: object): string[] =>
    Object.entries(value).flatMap(([key, child]) => {
      const isGroup =
        typeof child === 'object' && !['resources', 'podSecurityContext'].includes(key);
      const below = isGroup ? pathsOf(child) : [];
      return below.length === 0 ? key : below.map((path) => `${key}.${path}`);
    });
  const tried = [...Object.values(ACCEPTED).flat(), ...Object.keys(REFUSED), ...TESTED_ELSEWHERE];
  for (const path of pathsOf(parse(readFileSync(join(CHART, 'values.yaml'), 'utf8')))) {
    t.ok(new RegExp(`(^|,)${path}\\b`).test(tried.join()), `value-changes.ts has ${path}`);
  }
  const sources = globSync(`${import.meta.dirname}/../{helm,extended/helm,support/helm}/*.ts`)
    .map((path) => readFileSync(path))
    .join();
  for (const section of RECIPES.keys()) t.ok(sources.includes(`follow('${section}'`), section);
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

t.test('the WAL can have a volume of its own, which every pod mounts', async (t) => {
  const objects = render(OWN_TLS, 'wal.enabled=true,wal.storageClass=fast');
  const { volumeClaimTemplates, template } = objects['StatefulSet/db-kvorum'].spec;
  const spec = { storageClassName: 'fast', resources: { requests: { storage: '2Gi' } } };
  t.match(volumeClaimTemplates, [
    { metadata: { name: 'data' } },
    { metadata: { name: 'wal' }, spec },
  ]);
  const [{ args, volumeMounts }] = template.spec.containers;
  t.ok(args.includes('--wal-dir=/var/lib/kvorum-wal'));
  t.strictSame(volumeMounts[1], { name: 'wal', mountPath: '/var/lib/kvorum-wal' });
  const { volumes } = objects['Job/db-kvorum-scale'].spec.template.spec;
  t.strictSame(volumes[1], { name: 'wal', emptyDir: {} });
  t.notMatch(JSON.stringify(render(OWN_TLS)), /kvorum.wal/);
});

t.test('a force has a token', async (t) => {
  const objects = render(OWN_TLS, 'forceNewCluster=db-kvorum-0');
  t.match(settingsOf(objects), { 'force-new-cluster': 'true', 'force-token': /^revision-1-\d+$/ });
});

t.test('unknown and contradictory values are rejected', async (t) => {
  for (const [values, message] of [
    ['replica=5', 'replica'],
    ['tls.enable=false', 'enable'],
    ['config.quota=1', 'quota'],
    ['config.force-new-cluster=true', 'force-new-cluster'],
    ['gitOps=true', 'set auth.existingSecret'],
    [`${GIT_OPS},tls.existingSecret=`, 'set tls.existingSecret'],
    [`${GIT_OPS},forceNewCluster=db-kvorum-0`, 'set forceToken'],
    ['prometheusRule.enabled=true', 'needs serviceMonitor.enabled'],
    ['replicas=0', 'replicas'],
    ['tls.certManager.issuerRef.name=ca', 'not both'],
    ['tls.enabled=false', 'no effect without tls.enabled'],
    ['backup.autoRestore=true', 'no effect without backup.target'],
    ['forceNewCluster=db-kvorum-3', 'one of the pods db-kvorum-0,db-kvorum-1,db-kvorum-2'],
  ] as const) {
    t.throws(() => render(OWN_TLS, values), new RegExp(`\\b${message}\\b`), values);
  }
});

t.test('a render discards history only if its values say so', async (t) => {
  const whenFull = (values: string, ...flags: string[]) => {
    const { stdout } = helm('template', 'db', CHART, '--set', `${OWN_TLS},${values}`, ...flags);
    return /KVORUM_WHEN_FULL\s+value: "(\w+)"/.exec(stdout)?.[1];
  };
  t.equal(whenFull('config.when-full=compact'), 'compact');
  t.equal(whenFull('config.when-full=reject'), undefined);
  t.equal(whenFull('replicas=3', '--api-versions=apps/v1/StatefulSet'), undefined, 'as Argo CD');
  t.equal(whenFull('replicas=3'), undefined);
});
