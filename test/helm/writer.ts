/** A client of the chart's Service: it writes through the JSON gateway of any ready pod. */

import { once } from 'node:events';
import { Agent, request } from 'node:https';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Kubelet } from './kubelet.ts';

const WRITE_INTERVAL_MS = 100;
const REQUEST_TIMEOUT_MS = 10_000;

/** Sends a call to a pod's client port. Resolves with undefined if no response arrives. */
export async function post(agent: Agent, host: string, path: string, body: object, token = '') {
  const headers = token === '' ? {} : { authorization: token };
  const signal = AbortSignal.timeout(REQUEST_TIMEOUT_MS);
  const sent = request({ host, port: 2379, method: 'POST', path, headers, agent, signal });
  try {
    const [response] = await once(sent.on('error', () => {}).end(JSON.stringify(body)), 'response');
    const reply = (await json(response)) as { token?: string; message?: string };
    return { isOk: response.statusCode === 200, ...reply };
  } catch {
    return undefined;
  }
}

/** Writes new keys until it is stopped. */
export class Writer {
  /** The keys whose writes were acknowledged. */
  readonly acknowledged: string[] = [];
  readonly #agent: Agent;
  readonly #running: Promise<void>;
  #isStopping = false;

  /** It verifies the pods' certificates for the Service's name. */
  constructor(kubelet: Kubelet, ca: string, password: string) {
    this.#agent = new Agent({ keepAlive: true, ca, servername: 'kvorum.default.svc' });
    this.#running = this.#run(kubelet, password);
  }

  /** Resolves when the last write has ended. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
    this.#agent.destroy();
  }

  async #run(kubelet: Kubelet, password: string): Promise<void> {
    let token: string | undefined;
    for (let count = 0; !this.#isStopping; count += 1) {
      await sleep(WRITE_INTERVAL_MS);
      const ready = [...kubelet.pods].filter(({ isReady }) => isReady);
      const host = ready[count % ready.length]?.address;
      if (host === undefined) continue;
      const login = { name: 'root', password };
      token ??= (await post(this.#agent, host, '/v3/auth/authenticate', login))?.token;
      const key = `write/${count}`;
      const reply = await post(this.#agent, host, '/v3/kv/put', { key: btoa(key) }, token);
      if (reply?.isOk) this.acknowledged.push(key);
    }
  }
}
