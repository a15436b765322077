/** Two clients that write through the chart's Service: the library, and one without retries. */

import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { createClient } from '../../../src/client/create-client.ts';
import { eventually } from '../kube-node/processes.ts';

const SERVICE = 'kvorum.default.svc.cluster.local';
const WRITE_INTERVAL_MS = 400;
const DIAL_TIMEOUT_MS = 3_000;

/** Below the time for which DNS is cached, so a cluster that waits for DNS fails a write. */
const WRITE_TIMEOUT_MS = 20_000;

/** Repeats a failed connection attempt, as gRPC does. No request has been sent then. */
async function dial(signal: AbortSignal): Promise<TLSSocket> {
  const [ca, cert, key] = ['ca.crt', 'tls.crt', 'tls.key'].map((name) => readFileSync(name));
  for (;;) {
    const socket = connectTls({ host: SERVICE, port: 2379, ca, cert, key });
    try {
      await once(socket, 'secureConnect', { signal: AbortSignal.timeout(DIAL_TIMEOUT_MS) });
      return socket;
    } catch (cause) {
      socket.destroy();
      if (signal.aborted) throw cause;
      await sleep(WRITE_INTERVAL_MS);
    }
  }
}

/** Sends one call to the JSON gateway. Each has a new connection, so all pods get some. */
export async function post(path: string, body: object, token = ''): Promise<{ token?: string }> {
  const signal = AbortSignal.timeout(WRITE_TIMEOUT_MS);
  const socket = await dial(signal);
  const headers = token === '' ? {} : { authorization: token };
  const sent = request({ method: 'POST', path, headers, signal, createConnection: () => socket });
  const [response] = await once(sent.on('error', () => {}).end(JSON.stringify(body)), 'response');
  const reply = (await json(response)) as { token?: string; message?: string };
  if (response.statusCode !== 200) throw new Error(reply.message);
  return reply;
}

/** The clients that can write. */
export type ClientName = 'library' | 'http';

/** Writes new keys until it is stopped. It reads the Secrets' files from the working directory. */
export class Writer {
  /** The keys whose writes were acknowledged. */
  readonly acknowledged: string[] = [];
  readonly failures: string[] = [];
  readonly #clientCount: number;
  readonly #running: Promise<unknown>;
  #isStopping = false;

  constructor(names: readonly ClientName[] = ['library', 'http']) {
    const password = readFileSync('password', 'utf8');
    const client = createClient({
      endpoints: [`${SERVICE}:2379`],
      tls: { trustedCaFile: 'ca.crt', certFile: 'tls.crt', keyFile: 'tls.key' },
      user: 'root',
      password,
      requestTimeoutMs: WRITE_TIMEOUT_MS,
    });
    let token: string | undefined;
    const puts = {
      library: (key: string) => client.put(key, ''),
      http: async (key: string) => {
        token ??= (await post('/v3/auth/authenticate', { name: 'root', password })).token;
        await post('/v3/kv/put', { key: btoa(key) }, token);
      },
    };
    const runs = names.map((name) => this.#run(name, puts[name]));
    this.#clientCount = names.length;
    this.#running = Promise.all(runs).then(() => client.close());
  }

  /** Resolves when each client has made a further write. */
  async progress(): Promise<void> {
    const before = this.acknowledged.length;
    const clients = (): unknown[] =>
      this.acknowledged.slice(before).map((key) => key.split('/')[1]);
    await eventually(
      'a write',
      () => new Set(clients()).size === this.#clientCount || this.failures.length > 0,
    );
  }

  /** Resolves when the last write has ended. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
  }

  async #run(client: string, put: (key: string) => Promise<unknown>): Promise<void> {
    for (; !this.#isStopping; await sleep(WRITE_INTERVAL_MS)) {
      const key = `write/${client}/${new Date().toISOString()}`;
      await put(key).then(
        () => this.acknowledged.push(key),
        (cause) => this.failures.push(`${key}: ${cause}`),
      );
    }
  }
}
