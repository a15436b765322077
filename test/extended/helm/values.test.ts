/** Changes the chart's values on a real node, in both directions, by upgrade and by rollback. */

import { X509Certificate } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import { resolve } from 'node:path';
import { pipeline } from 'node:stream';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import type { Test } from 'tap';
import { createS3Server, KEYS } from '../../support/backup/s3-servers.ts';
import { expectMembers, install, readSecrets, THREE } from '../../support/helm/release.ts';
import { REPOSITORY, runSteps, TEST_CONFIG } from '../../support/helm/stage.ts';
import { ACCEPTED } from '../../support/helm/value-changes.ts';
import { importLayout } from '../../support/kube-node/images.ts';
import { NODE_ADDRESS } from '../../support/kube-node/isolate.ts';
import { run } from '../../support/kube-node/processes.ts';
import { skipFileWithout } from '../../support/requirements.ts';

const UPGRADE = 'helm upgrade kvorum packaging/helm/kvorum --values values.yaml --wait';
const ROLLBACK = 'helm rollback kvorum --wait';

/** Creates what the changed values refer to. */
async function createObjects(t: Test): Promise<void> {
  const s3 = await createS3Server('minio', process.cwd());
  await s3.start();
  t.teardown(s3.kill);
  // Pods cannot reach the server's loopback address.
  createServer((socket) => pipeline(socket, connect(s3.port, '127.0.0.1'), socket, () => {}))
    .listen(s3.port, NODE_ADDRESS)
    .unref();
  const keys = Object.entries(KEYS).map(([name, value]) => `${name.toLowerCase()} = ${value}\n`);
  writeFileSync('credentials', `[default]\n${keys.join('')}`);
  const identity = await generateX25519Identity();
  writeFileSync('identity', identity);
  process.env.S3 = `http://${NODE_ADDRESS}:${s3.port}`;
  process.env.RECIPIENT = await identityToRecipient(identity);
  process.env.DIGEST = JSON.parse(readFileSync('image/index.json', 'utf8')).manifests[0].digest;
  await importLayout(resolve('image'), `localhost/other@${process.env.DIGEST}`);
  await run(`kubectl label node node disk=ssd
    kubectl create priorityclass high --value=1
    kubectl create serviceaccount own
    kubectl create secret generic own-tls --from-file=tls.crt,tls.key,ca.crt
    kubectl create secret generic own-root --from-file=password
    kubectl create secret generic s3 --from-file=credentials
    kubectl create secret generic age --from-file=identity`);
}

async function changeBothWays(t: Test, values: string): Promise<void> {
  const readSpec = (): Promise<string> => run(`kubectl get sts kvorum -o jsonpath='{.spec}'`);
  const original = await readSpec();
  const commands = [`${UPGRADE} --set "${values}"`, UPGRADE, ROLLBACK, ROLLBACK];
  for (const [step, command] of commands.entries()) {
    await run(command);
    await expectMembers(t, THREE);
    if (step % 2 === 1) t.equal(await readSpec(), original, 'nothing of the change remains');
    const has = (name: string): boolean => step % 2 === 0 && values.includes(name);
    if (has('backup.'))
      await run('kubectl exec kvorum-0 -- kvorum backup wait --command-timeout=1m');
    const [tls] = await readSecrets('kvorum-tls kvorum-root');
    const certificate = new X509Certificate(atob(tls!['tls.crt']!));
    t.equal(certificate.checkHost('kv.example.org') !== undefined, has('tls.extraHosts'));
  }
}

skipFileWithout('minio');

await runSteps({
  'the chart installs with its defaults': async (t) => {
    writeFileSync(
      'values.yaml',
      JSON.stringify({ image: { repository: REPOSITORY }, config: TEST_CONFIG }),
    );
    await install(t);
    await createObjects(t.parent!.t as Test);
  },
  ...Object.fromEntries(
    Object.entries(ACCEPTED).map(([name, values]) => [
      `the values for ${name} can change`,
      (t: Test) => changeBothWays(t, values.join()),
    ]),
  ),
});
