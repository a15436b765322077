/** TLS with node processes: enabling it, rotating certificates, rejecting untrusted clients. */

import { copyFileSync, mkdirSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import t from 'tap';
import type { Client, TlsClientSettings } from '../../../include/client.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { createClient } from '../../../src/client/create-client.ts';
import {
  createCluster,
  type ProcessCluster,
  startCluster,
} from '../../support/cluster/processes.ts';
import { answerTo } from '../../support/http-client.ts';
import { createAuthority } from '../../support/tls/authority.ts';
import { until } from '../../support/wait.ts';

t.setTimeout(240_000);

const home = t.testdir({ ca: {}, live: {} });
const authority = createAuthority(join(home, 'ca'));
const server = authority.issue('server');
const alice = authority.issue('alice', { names: '' });
const trust: TlsClientSettings = { trustedCaFile: authority.caFile };
const serverFlags = ({ certFile, keyFile }: typeof server): string[] => [
  ...['--cert-file', certFile, '--key-file', keyFile, '--trusted-ca-file', authority.caFile],
];

/** A client that writes continuously. */
class Writer {
  readonly failures: string[] = [];
  count = 0;
  #isStopping = false;
  readonly #done: Promise<void>;

  constructor(client: Client) {
    this.#done = this.#run(client);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#done;
  }

  /** Waits for some more writes. */
  async progress(): Promise<void> {
    const goal = this.count + 20;
    await until(() => this.count >= goal || this.failures.length !== 0);
  }

  async #run(client: Client): Promise<void> {
    while (!this.#isStopping) {
      const written = client.put(`key-${this.count % 100}`, String(this.count));
      await written.catch((cause: Error) => this.failures.push(cause.message));
      this.count += 1;
    }
    await client.close();
  }
}

/** Does a rolling restart with new flags, waiting for all members after each node. */
async function restartAll(
  cluster: ProcessCluster,
  flags: readonly string[],
  writer: Writer,
): Promise<void> {
  for (const id of cluster.endpoints.keys()) {
    await cluster.node(id).stop('SIGTERM');
    const node = await cluster.start(id, flags);
    const peers = cluster.endpoints.length - 1;
    const isOnline = ({ event }: { event: string }): boolean => event === 'peer online';
    await until(() => node.lines.filter(isOnline).length >= peers);
    await writer.progress();
  }
}

t.test('a rolling restart from plaintext to TLS fails no write', async (t) => {
  const cluster = await startCluster(t);
  const { endpoints } = cluster;
  const plain = new Writer(createClient({ endpoints, requestTimeoutMs: 20_000 }));
  await restartAll(cluster, [...serverFlags(server), '--tls-allow-plain'], plain);
  await plain.stop();
  t.strictSame(plain.failures, []);

  const secure = new Writer(createClient({ endpoints, tls: trust, requestTimeoutMs: 20_000 }));
  await restartAll(cluster, serverFlags(server), secure);
  await secure.stop();
  t.strictSame(secure.failures, []);

  const late = createClient({ endpoints, requestTimeoutMs: 1_000 });
  await t.rejects(late.get('a'), /this port requires TLS: connect with https/);
  await late.close();
});

t.test('certificates rotate under load, and untrusted clients are rejected', async (t) => {
  const live = { certFile: join(home, 'live/cert.pem'), keyFile: join(home, 'live/key.pem') };
  const install = ({ certFile, keyFile }: typeof server): void => {
    copyFileSync(certFile, live.certFile);
    copyFileSync(keyFile, live.keyFile);
  };
  mkdirSync(join(home, 'live'), { recursive: true });
  install(server);
  const cluster = await createCluster(t, {
    flags: [...serverFlags(live), '--client-cert-auth'],
    attributes: { 0: 'client=unix://gateway.sock' },
  });
  await Promise.all(cluster.endpoints.map((_, id) => cluster.start(id)));
  const { endpoints } = cluster;
  const client = createClient({ endpoints, tls: { ...trust, ...alice }, requestTimeoutMs: 20_000 });
  const writer = new Writer(client);
  await writer.progress();
  install(authority.issue('renewed'));
  const nodes = endpoints.map((_, id) => cluster.node(id));
  await Promise.all(nodes.map((node) => node.logged('credentials read again')));
  await writer.progress();
  const other = createClient({ endpoints, tls: { ...trust, ...alice } });
  await other.put('after', 'it');
  await other.close();

  const rejections = [
    [undefined, /this port requires TLS/],
    [trust, /this port requires a client certificate/],
    [{}, /not signed by a trusted CA/],
  ] as const;
  for (const [tls, message] of rejections) {
    const untrusted = createClient({ endpoints, tls, requestTimeoutMs: 1_000 });
    await t.rejects(untrusted.get('after'), { code: ErrorCode.Unreachable, message });
    await untrusted.close();
  }
  const socketPath = join(cluster.directory, 'gateway.sock');
  const { status } = await answerTo(request({ socketPath, path: '/health' }));
  t.equal(status, 400);
  await writer.stop();
  t.strictSame(writer.failures, []);
});
