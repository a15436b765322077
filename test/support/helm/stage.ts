/** Sets up a real node for the chart, and runs steps that build on each other. */

import * as fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { parse, stringify } from 'yaml';
import manifest from '../../../package.json' with { type: 'json' };
import { KUBERNETES_PROGRAMS, startKubernetes } from '../kube-node/cluster.ts';
import { BINARY, buildImage } from '../kube-node/images.ts';
import { isolate, NODE_NAME } from '../kube-node/isolate.ts';
import { attempt, run } from '../kube-node/processes.ts';
import { skipFileWithout } from '../requirements.ts';
import { ROOT } from '../runner/suites.ts';
import { EXAMPLE_VALUES } from './recipes.ts';
import { stopWriter } from './release.ts';

/** The image's name in the manual. */
export const REPOSITORY: string = parse(EXAMPLE_VALUES).image.repository;

/** Cheaper logins save CPU time, and a busy machine must not cause an election. */
export const TEST_CONFIG = {
  'bcrypt-cost': 4,
  'election-timeout': 4_000,
  'raft-read-timeout': '6s',
};

const TIMEOUT_MS = 24 * 60_000;

/** A volume is not reused after its claim is deleted. */
const VOLUME_COUNT = 16;

const DIAGNOSE = `kubectl get pods,pvc -o wide; kubectl events --types=Warning | tail -n 10
  kubectl logs -l app.kubernetes.io/name=kvorum --all-containers --prefix --ignore-errors`;

/**
 * Runs the steps in order, until one throws. Their working directory has the manual's values.yaml.
 *
 * @param prepare see `isolate`
 */
export async function runSteps(
  steps: Readonly<Record<string, (t: Test) => Promise<void>>>,
  prepare?: (directory: string) => Promise<void>,
): Promise<void> {
  skipFileWithout('helm', ...KUBERNETES_PROGRAMS);
  const home = await isolate(async (directory) => {
    await buildImage(join(directory, 'image'));
    await prepare?.(directory);
  });
  t.setTimeout(TIMEOUT_MS);
  await setUp(home);
  await t.test('on a real node', { timeout: TIMEOUT_MS }, async (t) => {
    t.teardown(stopWriter);
    for (const [name, step] of Object.entries(steps)) {
      let isComplete = false;
      await t.test(name, { timeout: TIMEOUT_MS }, async (t) => {
        await step(t);
        isComplete = true;
      });
      if (!isComplete) return t.comment((await attempt(DIAGNOSE)).output);
    }
  });
}

async function setUp(home: string): Promise<void> {
  process.chdir(home);
  fs.cpSync(join(ROOT, 'packaging/helm'), 'packaging/helm', { recursive: true });
  fs.mkdirSync('bin');
  fs.symlinkSync(BINARY, 'bin/kvorum');
  process.env.PATH = `${home}/bin:${process.env.PATH}`;
  // Kubernetes' programs, kubectl and Helm then spend less CPU time on garbage collection.
  process.env.GOGC = '400';
  const values = parse(EXAMPLE_VALUES);
  // There is only one node.
  const config = { ...values.config, ...TEST_CONFIG };
  fs.writeFileSync('values.yaml', stringify({ ...values, antiAffinity: 'preferred', config }));
  const tags = new Set([manifest.version, '0.12.1']);
  await startKubernetes(join(home, 'image'), ...[...tags].map((tag) => `${REPOSITORY}:${tag}`));
  const claim = { accessModes: ['ReadWriteMany'], resources: { requests: { storage: '1Gi' } } };
  const items = [
    definitionOf('ServiceMonitor', 'monitoring.coreos.com'),
    definitionOf('PrometheusRule', 'monitoring.coreos.com'),
    definitionOf('Certificate', 'cert-manager.io'),
    ...Array.from({ length: VOLUME_COUNT }, (_, slot) => createVolume(`v${slot}`, 'ReadWriteOnce')),
    createVolume('backups', 'ReadWriteMany'),
    { apiVersion: 'v1', kind: 'PersistentVolumeClaim', metadata: { name: 'backups' }, spec: claim },
  ];
  const list = JSON.stringify({ apiVersion: 'v1', kind: 'List', items });
  await run('kubectl create --validate=false -f -', list);
  await run('kubectl label namespace default pod-security.kubernetes.io/enforce=restricted');
  await run('kubectl wait crd --all --for=condition=Established --timeout=5m');
}

/** Returns a minimal definition of a custom resource, which accepts any fields. */
function definitionOf(kind: string, group: string): object {
  const plural = `${kind.toLowerCase()}s`;
  const openAPIV3Schema = { type: 'object', 'x-kubernetes-preserve-unknown-fields': true };
  const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }];
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: { group, scope: 'Namespaced', names: { kind, plural }, versions },
  };
}

function createVolume(name: string, accessMode: string): object {
  const path = `/run/volumes/${name}`;
  fs.mkdirSync(path, { recursive: true });
  const matchExpressions = [{ key: 'kubernetes.io/hostname', operator: 'In', values: [NODE_NAME] }];
  const spec = {
    accessModes: [accessMode],
    capacity: { storage: '8Gi' },
    local: { path },
    nodeAffinity: { required: { nodeSelectorTerms: [{ matchExpressions }] } },
  };
  return { apiVersion: 'v1', kind: 'PersistentVolume', metadata: { name }, spec };
}
