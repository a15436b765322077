/**
 * Runs the recipes of docs/operate/helm.md with Helm and kubectl, against the real API server and
 * controllers. kubelet.ts runs the pods. The steps build on each other, under a running writer.
 */

import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { appendFileSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { Agent } from 'node:https';
import { dirname, join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { probeMachine } from '../chaos/machine.ts';
import { startApiServer, startComponent } from '../conformance/api-server.ts';
import { startGateways } from '../conformance/servers.ts';
import { needsAll, skipFileWithout } from '../requirements.ts';
import { Kubelet } from './kubelet.ts';
import { CORE } from './pod-spec.ts';
import { post, Writer } from './writer.ts';

skipFileWithout('helm', 'kubectl', 'kube-apiserver', 'kube-controller-manager', 'unshare');

const PROJECT = resolve(import.meta.dirname, '../..');
const PAGE = readFileSync(join(PROJECT, 'docs/operate/helm.md'), 'utf8');
const UPGRADE = 'helm upgrade kvorum packaging/helm/kvorum --reuse-values';

/** Not a limit on speed: after it, a case fails with the pods' logs. */
const WAIT_MS = 240_000;

const CONTROLLERS = [
  'statefulset-controller',
  'job-controller',
  'garbage-collector-controller',
  'persistentvolumeclaim-protection-controller',
];

/** The commands of each section of the page. A case removes those that it runs. */
const recipes = new Map(
  PAGE.split(/^## /m).flatMap((section) => {
    const commands = /^```sh kubernetes\n(.*?)\n```/ms.exec(section)?.[1];
    return commands === undefined ? [] : [[section.split('\n')[0], commands.split('\n')]];
  }),
);

/** Returns a minimal definition of a custom resource, which accepts any fields. */
function definitionOf(kind: string, group: string): object {
  const plural = `${kind.toLowerCase()}s`;
  const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }];
  const spec = { group, scope: 'Namespaced', names: { kind, plural }, versions };
  return { metadata: { name: `${plural}.${group}` }, spec };
}

async function startKubernetes(t: Test) {
  const { clientEndpoints } = await startGateways(t);
  const flags = { 'disable-admission-plugins': 'ServiceAccount' };
  const api = await startApiServer(t, clientEndpoints, flags);
  const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
  await api.ask('POST', definitions, definitionOf('ServiceMonitor', 'monitoring.coreos.com'));
  await api.ask('POST', definitions, definitionOf('Certificate', 'cert-manager.io'));
  const labels = { 'pod-security.kubernetes.io/enforce': 'restricted' };
  await api.ask('PATCH', CORE, { metadata: { labels } });
  await api.ask('POST', `${CORE}/persistentvolumeclaims`, {
    metadata: { name: 'backups' },
    spec: { accessModes: ['ReadWriteMany'], resources: { requests: { storage: '1Gi' } } },
  });
  startComponent(t, 'kube-controller-manager', {
    kubeconfig: api.kubeconfig,
    controllers: CONTROLLERS.join(),
    'leader-elect': 'false',
    'secure-port': 0,
  });
  const kubelet = new Kubelet(api);
  t.teardown(() => kubelet.stop());
  await api.watch(`${CORE}/pods?watch=1`, kubelet.onEvent);
  const home = join(dirname(api.kubeconfig), 'home');
  mkdirSync(home);
  symlinkSync(join(PROJECT, 'packaging'), join(home, 'packaging'));
  // The page's values end in `config`. Cheaper logins save CPU time.
  const values = `${/^```yaml\n(.*?)```/ms.exec(PAGE)![1]}  bcrypt-cost: 4\nminReadySeconds: 0\n`;
  writeFileSync(join(home, 'values.yaml'), values);
  const stage = new Stage(kubelet, home, api.kubeconfig);
  for (const kind of ['servicemonitors.monitoring.coreos.com', 'certificates.cert-manager.io']) {
    await stage.until(kind, async () => (await stage.attempt(`kubectl get ${kind}`)).isOk);
  }
  t.teardown(() => stage.writer?.stop());
  return stage;
}

/** An operator's shell, and a view of the pods. */
class Stage {
  readonly kubelet: Kubelet;
  readonly home: string;
  writer: Writer | undefined;
  readonly #kubeconfig: string;

  constructor(kubelet: Kubelet, home: string, kubeconfig: string) {
    this.kubelet = kubelet;
    this.home = home;
    this.#kubeconfig = kubeconfig;
  }

  attempt(command: string): Promise<{ isOk: boolean; output: string }> {
    const env = { PATH: process.env.PATH, HOME: this.home, KUBECONFIG: this.#kubeconfig };
    return new Promise((done) => {
      execFile('sh', ['-c', command], { cwd: this.home, env }, (error, stdout, stderr) =>
        done({ isOk: error === null, output: error === null ? stdout : stderr }),
      );
    });
  }

  async run(command: string): Promise<string> {
    const { isOk, output } = await this.attempt(command);
    if (!isOk) throw new Error(`${command}: ${output}\n${this.kubelet.logs()}`);
    return output;
  }

  /** Runs the next `count` commands of a section. */
  async follow(section: string, count = Number.POSITIVE_INFINITY): Promise<void> {
    for (const command of recipes.get(section)!.splice(0, count)) await this.run(command);
  }

  async until(what: string, isMet: () => unknown): Promise<void> {
    for (const deadline = Date.now() + WAIT_MS; !(await isMet()); await sleep(100)) {
      if (Date.now() > deadline) throw new Error(`waited for ${what}\n${this.kubelet.logs()}`);
    }
  }

  /** Runs `kvorum` in a pod. */
  async exec(pod: string, line: string): Promise<string> {
    const { code, output } = await this.kubelet.exec(
      pod,
      ...line.split(' '),
      '--command-timeout=60s',
    );
    if (code !== 0) throw new Error(`${line}: ${output}\n${this.kubelet.logs()}`);
    return output;
  }

  /** Waits for `count` ready pods and a further write. Returns `ID NAME` of each member. */
  async settle(count: number): Promise<string[]> {
    const { kubelet, writer } = this;
    const isReady = (): boolean => [...kubelet.pods].every((pod) => pod.isReady);
    await this.until(`${count} ready pods`, () => kubelet.pods.size === count && isReady());
    const before = writer?.acknowledged.length ?? 0;
    await this.until('a write', () => writer === undefined || writer.acknowledged.length > before);
    let rows: string[][] = [];
    await this.until('a name for each member', async () => {
      const lines = (await this.exec('kvorum-0', 'member list')).trim().split('\n');
      rows = lines.map((line) => line.split(', '));
      return rows.every(([, , name]) => name !== '');
    });
    return rows.map(([id, , name]) => `${id} ${name}`);
  }

  /** Returns the acknowledged keys that a pod lacks. */
  async lostKeys(pod: string, keys: readonly string[]): Promise<string[]> {
    const stored = new Set((await this.exec(pod, 'get write/ --prefix --keys-only')).split('\n'));
    return keys.filter((key) => !stored.has(key));
  }

  uids(): (string | undefined)[] {
    return [0, 1, 2].map((ordinal) => this.kubelet.find(`kvorum-${ordinal}`)?.pod.metadata.uid);
  }

  secrets(names = 'kvorum-ca kvorum-root kvorum-tls'): Promise<string> {
    return this.run(`kubectl get secret ${names} -o jsonpath='{.items[*].data}'`);
  }
}

const THREE = ['0 kvorum-0', '1 kvorum-1', '2 kvorum-2'];

async function install(t: Test, stage: Stage): Promise<void> {
  const agent = new Agent({ rejectUnauthorized: false });
  let first: Awaited<ReturnType<typeof post>>;
  const probing = stage.until('the first response', async () => {
    const host = stage.kubelet.find('kvorum-0')?.address;
    first = host === undefined ? host : await post(agent, host, '/v3/kv/put', { key: btoa('a') });
    return first;
  });
  await Promise.all([stage.follow('Install'), probing]);
  t.match(first!, { isOk: false, message: /user name is empty/ }, 'the cluster is never open');
  const read = (name: string): string => readFileSync(join(stage.home, name), 'utf8');
  stage.writer = new Writer(stage.kubelet, read('ca.crt'), read('root-password'));
  t.strictSame(await stage.settle(3), THREE);
}

async function scale(t: Test, stage: Stage): Promise<void> {
  const uids = stage.uids();
  await stage.follow('Scale', 1);
  t.strictSame(await stage.settle(5), [...THREE, '3 kvorum-3', '4 kvorum-4']);
  await stage.exec('kvorum-0', 'move-leader 4');
  await stage.follow('Scale');
  t.strictSame(await stage.settle(3), THREE, 'the leader was among the removed members');
  t.strictSame(stage.uids(), uids, 'no remaining pod restarted');
}

async function loseVolume(t: Test, stage: Stage): Promise<void> {
  await stage.follow('Replace a volume');
  t.strictSame(await stage.settle(3), THREE);
  const output = stage.kubelet.find('kvorum-0')!.containers[0]!.output();
  t.match(output, 'rejoining the cluster without a vote');
  t.notMatch(output, 'founding');
}

async function upgrade(t: Test, stage: Stage): Promise<void> {
  const [uids, secrets] = [stage.uids(), await stage.secrets()];
  await stage.follow('Upgrade');
  t.strictSame(await stage.settle(3), THREE, 'restarts do not change the membership');
  t.notOk(
    stage.uids().some((uid) => uids.includes(uid)),
    'every pod was replaced',
  );
  t.equal(await stage.secrets(), secrets, 'the certificates and the password are kept');
  const { output } = await stage.attempt(`${UPGRADE} --set tls.enabled=false`);
  t.match(output, 'tls.enabled and clusterDomain cannot be changed');
}

async function loseMajority(t: Test, stage: Stage, keys: readonly string[]): Promise<void> {
  const { kubelet } = stage;
  await stage.run('kubectl delete pvc data-kvorum-0 data-kvorum-1 --wait=false');
  await stage.run('kubectl delete pod kvorum-0 kvorum-1');
  await stage.follow('Recover from quorum loss');
  t.strictSame(await stage.settle(3), ['2 kvorum-2', '5 kvorum-0', '6 kvorum-1']);
  t.notMatch(kubelet.find('kvorum-0')!.containers[0]!.output(), 'founding');
  t.strictSame(await stage.lostKeys('kvorum-0', keys), []);
}

async function restore(t: Test, stage: Stage, keys: readonly string[]): Promise<void> {
  const secrets = await stage.secrets('kvorum-ca kvorum-root');
  await stage.exec('kvorum-1', 'backup wait');
  appendFileSync(join(stage.home, 'values.yaml'), 'replicas: 2\ntls: {clientCertAuth: true}\n');
  await stage.follow('Restore a backup');
  t.strictSame(await stage.lostKeys('kvorum-1', keys), []);
  t.equal(await stage.secrets('kvorum-ca kvorum-root'), secrets);
}

/** The hook needs a client certificate here. */
async function scaleOverOldVolume(t: Test, stage: Stage): Promise<void> {
  const secrets = await stage.secrets('kvorum-ca kvorum-root');
  await stage.run(`${UPGRADE} --set replicas=1 --set 'tls.extraHosts={kv.example.org}' --wait`);
  await stage.until('one pod', () => stage.kubelet.pods.size === 1);
  t.equal(await stage.secrets('kvorum-ca kvorum-root'), secrets);
  const pem = await stage.run(`kubectl get secret kvorum-tls -o jsonpath='{.data.tls\\.crt}'`);
  t.match(new X509Certificate(atob(pem)).subjectAltName, 'kv.example.org');
  await stage.run('helm rollback kvorum --wait');
  t.strictSame(await stage.settle(2), ['0 kvorum-0', '2 kvorum-1'], 'it returns as a new member');
}

/** No pod runs in the other namespace. */
async function installVariant(t: Test, stage: Stage): Promise<void> {
  const values = [
    'tls.certManager.issuerRef.name=ca,auth.existingSecret=root,backup.target=s3://b/p',
    'backup.credentialsSecret=s3,backup.recipients={age1x},backup.identitySecret=age',
  ].join();
  const release = `db packaging/helm/kvorum -n other --create-namespace --set '${values}'`;
  await stage.run(`helm install ${release}`);
  await stage.run(`helm upgrade ${release} --no-hooks --set config.log-level=debug`);
  const found = await stage.run('kubectl -n other get certificates,secrets -o name');
  t.match(found, /^certificate.cert-manager.io\/db-kvorum\n(secret\/sh.helm.*\n)+$/);
}

t.setTimeout(1_800_000);

const options = needsAll({ 'network namespaces': probeMachine().hasNamespaces });

t.test('the recipes of helm.md work, and no acknowledged write is lost', options, async (t) => {
  t.setTimeout(1_800_000);
  const stage = await startKubernetes(t);
  for (const step of [install, scale, loseVolume, upgrade]) await step(t, stage);
  const writer = stage.writer!;
  await writer.stop();
  stage.writer = undefined;
  for (const pod of ['kvorum-0', 'kvorum-2']) {
    t.strictSame(await stage.lostKeys(pod, writer.acknowledged), [], `${pod} has every write`);
  }
  await loseMajority(t, stage, writer.acknowledged);
  await restore(t, stage, writer.acknowledged);
  await scaleOverOldVolume(t, stage);
  await installVariant(t, stage);
  t.strictSame(stage.kubelet.problems, []);
  t.strictSame([...recipes.values()].flat(), [], 'every command of the page has run');
});
