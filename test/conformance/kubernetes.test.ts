/**
 * Runs a real kube-apiserver (conda-forge: kubernetes-server) on three members. It is the strictest
 * client: conditional updates, pagination at one revision, and a watch that must not lose an event
 * when the leader dies.
 */

import { spawn } from 'node:child_process';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import t, { type Test } from 'tap';
import { freePorts } from '../free-ports.ts';
import { needs } from '../requirements.ts';
import { startGateways } from './servers.ts';

const TOKEN = 'let-me-in';

const MAPS = '/api/v1/namespaces/default/configmaps';

/** What an object says of itself. */
type Meta = { readonly name: string; readonly resourceVersion: string };
type ConfigMap = { readonly metadata: Meta; readonly data?: Readonly<Record<string, string>> };
type List = {
  readonly metadata: { readonly resourceVersion: string; readonly continue?: string };
  readonly items: readonly ConfigMap[];
};

/** A request to the API server. */
type Ask = <T>(method: string, path: string, body?: object) => Promise<{ status: number; body: T }>;

/** Starts one, which ends with the test; returns its port. */
async function startApiServer(t: Test, endpoints: readonly string[]): Promise<number> {
  const directory = t.testdir({ 'tokens.csv': `${TOKEN},admin,admin,"system:masters"\n` });
  const file = (name: string): string => join(directory, name);
  const { privateKey, publicKey } = generateKeyPairSync('rsa', {
    modulusLength: 2_048,
    privateKeyEncoding: { type: 'pkcs1', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  });
  writeFileSync(file('sa.key'), privateKey, { mode: 0o600 });
  writeFileSync(file('sa.pub'), publicKey);
  const [port = 0] = await freePorts(1);
  const flags = {
    'etcd-servers': endpoints.map((endpoint) => `http://${endpoint}`).join(),
    'secure-port': port,
    'bind-address': '127.0.0.1',
    'cert-dir': file('certs'),
    'service-account-key-file': file('sa.pub'),
    'service-account-signing-key-file': file('sa.key'),
    'service-account-issuer': 'https://kubernetes.default.svc',
    'service-cluster-ip-range': '10.96.0.0/16',
    'token-auth-file': file('tokens.csv'),
  };
  const words = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
  const child = spawn('kube-apiserver', words, { stdio: 'ignore' });
  const ended = once(child, 'close');
  t.teardown(async () => {
    child.kill('SIGKILL');
    await ended;
  });
  return port;
}

const agent = new Agent({ keepAlive: true, rejectUnauthorized: false });

/** Opens a request; resolves with its answer, of which nothing was read. */
async function open(port: number, method: string, path: string, body?: object) {
  const headers = { authorization: `Bearer ${TOKEN}`, 'content-type': 'application/json' };
  const asked = request({ host: '127.0.0.1', port, method, path, headers, agent });
  asked.end(body && JSON.stringify(body));
  const [answer] = await once(asked, 'response');
  return answer as NodeJS.ReadableStream & { statusCode: number; destroy: () => void };
}

function asker(port: number): Ask {
  return async (method, path, body) => {
    const answer = await open(port, method, path, body);
    const chunks: Buffer[] = [];
    for await (const chunk of answer) chunks.push(Buffer.from(chunk));
    return { status: answer.statusCode, body: JSON.parse(Buffer.concat(chunks).toString()) };
  };
}

/** Follows all config maps from a revision on. */
async function follow(t: Test, port: number, from: string) {
  const stream = await open(port, 'GET', `${MAPS}?watch=1&resourceVersion=${from}`);
  const seen: { readonly type: string; readonly object: ConfigMap }[] = [];
  let told = (): void => {};
  createInterface({ input: stream }).on('line', (line) => {
    seen.push(JSON.parse(line));
    told();
  });
  t.teardown(() => stream.destroy());
  const until = async (count: number): Promise<void> => {
    while (seen.length < count) {
      await new Promise<void>((resolve) => {
        told = resolve;
      });
    }
  };
  return { seen, until };
}

const mapOf = (name: string) => ({ metadata: { name }, data: { name } });

/** Creates one for certain: who is not answered asks again, and may hear that it is there. */
async function create(ask: Ask, name: string): Promise<void> {
  for (;;) {
    const { status } = await ask('POST', MAPS, mapOf(name));
    if (status === 201 || status === 409) return;
  }
}

t.setTimeout(240_000);

t.test(
  'Kubernetes stores its objects in kvorum and loses none when the leader dies',
  needs('kube-apiserver'),
  async (t) => {
    const { cluster, clientEndpoints } = await startGateways(t, 3);
    const port = await startApiServer(t, clientEndpoints);
    const ask = asker(port);
    const isReady = () =>
      ask('GET', `${MAPS}/kube-root-ca.crt`).then(
        () => true,
        () => false,
      );
    while (!(await isReady())) await new Promise((resolve) => setTimeout(resolve, 100));
    while ((await ask('GET', '/api/v1/namespaces/default')).status !== 200);

    const { body: before } = await ask<List>('GET', MAPS);
    const watch = await follow(t, port, before.metadata.resourceVersion);
    const names = Array.from({ length: 40 }, (_, slot) => `map-${String(slot).padStart(2, '0')}`);
    await Promise.all(names.slice(0, 20).map((name) => create(ask, name)));

    const { body: first } = await ask<ConfigMap>('GET', `${MAPS}/map-00`);
    const changed = { ...first, data: { name: 'changed' } };
    t.equal((await ask('PUT', `${MAPS}/map-00`, changed)).status, 200);
    t.equal((await ask('PUT', `${MAPS}/map-00`, changed)).status, 409, 'it was changed meanwhile');

    await cluster.kill((await cluster.leader()).nodeId);
    await Promise.all(names.slice(20).map((name) => create(ask, name)));

    const pages: List[] = [];
    for (let next: string | undefined = ''; next !== undefined; ) {
      const page: List = (await ask<List>('GET', `${MAPS}?limit=7&continue=${next}`)).body;
      pages.push(page);
      next = page.metadata.continue || undefined;
    }
    const listed = pages.flatMap(({ items }) => items.map(({ metadata }) => metadata.name));
    t.strictSame(
      listed.filter((name) => name.startsWith('map-')),
      names,
    );
    t.equal(new Set(pages.map(({ metadata }) => metadata.resourceVersion)).size, 1);

    await watch.until(names.length + 1);
    const added = watch.seen.filter(({ type }) => type === 'ADDED');
    t.strictSame(added.map(({ object }) => object.metadata.name).sort(), names);
    const versions = watch.seen.map(({ object }) => Number(object.metadata.resourceVersion));
    t.strictSame(
      versions,
      versions.toSorted((a, b) => a - b),
    );
  },
);
