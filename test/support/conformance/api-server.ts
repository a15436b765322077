/** A real kube-apiserver (conda-forge: kubernetes-server) on loopback, and requests to it. */

import { generateKeyPairSync } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { Agent, request } from 'node:https';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { json } from 'node:stream/consumers';
import type { Test } from 'tap';
import { Child } from '../child.ts';
import { freePorts } from '../free-ports.ts';
import { responseTo } from '../http-client.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { nextPoll, until } from '../wait.ts';

const TOKEN = 'let-me-in';

/** A request to the API server. */
export type Ask = <T>(
  method: string,
  path: string,
  body?: object,
) => Promise<{ status: number; body: T }>;

/** A running API server. */
export type ApiServer = {
  readonly ask: Ask;
  /** Opens a watch, which ends with the test. */
  readonly watch: <Event>(path: string, onEvent: (event: Event) => void) => Promise<void>;
  /** The path of a kubeconfig file for an administrator. */
  readonly kubeconfig: string;
  readonly stop: () => Promise<unknown>;
};

const agent = new Agent({ keepAlive: true, rejectUnauthorized: false });

/** Starts a program that is killed when the test ends. */
export function startComponent(
  t: Test,
  name: string,
  flags: Readonly<Record<string, string | number>>,
): Child {
  const words = Object.entries(flags).map(([flag, value]) => `--${flag}=${value}`);
  return new Child([name, ...words]).endWith(t);
}

/** Starts an API server on a cluster's client ports. Resolves when it is ready. */
export async function startApiServer(
  t: Test,
  endpoints: readonly string[],
  moreFlags: Readonly<Record<string, string>> = {},
): Promise<ApiServer> {
  const directory = temporaryDirectory(t);
  const file = (name: string): string => join(directory, name);
  writeFileSync(file('tokens.csv'), `${TOKEN},admin,admin,"system:masters"\n`);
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
  const child = startComponent(t, 'kube-apiserver', { ...flags, ...moreFlags });
  writeFileSync(file('kubeconfig'), JSON.stringify(kubeconfigOf(port)), { mode: 0o600 });
  const ask: Ask = async (method, path, body) => {
    const response = await open(port, method, path, body);
    return { status: response.statusCode!, body: (await json(response)) as never };
  };
  // Until it is ready, the API server runs start-up hooks, and exits if one of them fails.
  for (const path of ['/api/v1/namespaces/default', '/readyz']) {
    const probe = () => open(port, 'GET', path).catch(() => undefined);
    const what = `${path} of the API server`;
    await until(async () => (await probe())?.resume().statusCode === 200, {
      what,
      pause: nextPoll,
    });
  }
  const watch: ApiServer['watch'] = async (path, onEvent) => {
    const stream = await open(port, 'GET', path);
    createInterface({ input: stream })
      .on('line', (line) => onEvent(JSON.parse(line)))
      .on('error', () => {});
    t.teardown(() => stream.destroy());
  };
  return { ask, watch, kubeconfig: file('kubeconfig'), stop: () => child.stop('SIGKILL') };
}

function kubeconfigOf(port: number): object {
  const cluster = { server: `https://127.0.0.1:${port}`, 'insecure-skip-tls-verify': true };
  return {
    apiVersion: 'v1',
    kind: 'Config',
    clusters: [{ name: 'test', cluster }],
    users: [{ name: 'test', user: { token: TOKEN } }],
    contexts: [{ name: 'test', context: { cluster: 'test', user: 'test' } }],
    'current-context': 'test',
  };
}

/** Sends a request. Resolves with the response before its body is read. */
function open(port: number, method: string, path: string, body?: object): Promise<IncomingMessage> {
  const text = body === undefined ? '' : JSON.stringify(body);
  const headers = {
    authorization: `Bearer ${TOKEN}`,
    'content-type': method === 'PATCH' ? 'application/merge-patch+json' : 'application/json',
    'content-length': Buffer.byteLength(text),
  };
  return responseTo(request({ host: '127.0.0.1', port, method, path, headers, agent }), text);
}
