/** The deployed cluster in memory cgroups, and the observations of how it has taken a load. */

import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { request } from 'node:https';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, createSecureContext, type SecureContext, type TLSSocket } from 'node:tls';
import type { Test } from 'tap';
import type { Client } from '../../../include/client.ts';
import { GATEWAY_CONNECTIONS_MAX } from '../../../include/gateway.ts';
import { Role } from '../../../include/node.ts';
import { createSystemClock } from '../../../src/base/clock.ts';
import { createRandom } from '../../../src/base/random.ts';
import { createClient } from '../../../src/client/create-client.ts';
import { MemberClient } from '../../../src/internal-client/member-client.ts';
import { Child } from '../child.ts';
import { DEPLOYED_MEMORY_MIB, Deployment, PASSWORD, type User } from '../cluster/deployed.ts';
import { freePorts } from '../free-ports.ts';
import { createMemoryCgroup, removeCgroup } from '../kube-node/cgroups.ts';
import { COMMAND } from '../program.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { nextPoll, until } from '../wait.ts';
import type { Ask } from './loads.ts';

const HOST = '127.0.0.1';
const IDS = [0, 1, 2];

/** Milliseconds between two measurements. */
const SAMPLE_MS = 20;

/** Measurements in a row without a running thread, after which the members count as idle. */
const IDLE_SAMPLES = 3;

const TIMEOUT_MS = 60_000;

/** One port of one member. */
export type Target = { readonly role: 'leader' | 'follower'; readonly port: 'native' | 'client' };

/** Three members that end with their test. */
export class CappedCluster {
  /** The most anonymous memory of any member since it was last set to 0. */
  peakMib = 0;
  /** Each user's token for the JSON gateway. `aim` renews them. */
  readonly tokens: Record<User, string> = { root: '', app: '' };
  readonly #deployment: Deployment;
  readonly #commands: readonly (readonly string[])[];
  readonly #contexts: Readonly<Record<User, SecureContext>>;
  readonly #observer: Client;
  readonly #rootClient: MemberClient;
  #children: Child[] = [];
  #ids = { leader: 0, follower: 1 };

  private constructor(deployment: Deployment, commands: readonly (readonly string[])[]) {
    this.#deployment = deployment;
    this.#commands = commands;
    const contextOf = (user: User) => createSecureContext(deployment.pemsOf(user));
    this.#contexts = { root: contextOf('root'), app: contextOf('app') };
    const endpoints = deployment.endpoints('native');
    this.#observer = createClient({ endpoints, tls: deployment.tlsOf('root') });
    this.#rootClient = new MemberClient({
      endpoint: endpoints[0]!,
      openOwn: () => this.dial({ role: 'follower', port: 'client' }, 'root'),
      clock: createSystemClock(),
      random: createRandom(1),
    });
  }

  static async start(t: Test): Promise<CappedCluster> {
    const ports = await freePorts(2 * IDS.length);
    const directory = temporaryDirectory(t);
    const places = IDS.map((id) => ({ address: HOST, native: ports[id]!, client: ports[3 + id]! }));
    const deployment = await Deployment.create(directory, places);
    const cgroups = places.map(({ native }) =>
      createMemoryCgroup(`kvorum-memory-${native}`, DEPLOYED_MEMORY_MIB),
    );
    // All clients have one address, and the v2 API checks a password with every request.
    const flags = [`--client-port-connections-per-address-max=${GATEWAY_CONNECTIONS_MAX}`];
    flags.push('--bcrypt-cost=4');
    const commands = cgroups.map(({ enter }, id) => {
      const args = deployment.serveArgs(id, join(directory, `node-${id}`));
      return [...enter, ...COMMAND, ...args, ...flags];
    });
    const cluster = new CappedCluster(deployment, commands);
    t.teardown(async () => {
      cluster.#rootClient.close();
      await cluster.#observer.close();
      await cluster.#kill();
      for (const group of cgroups.flatMap(({ groups }) => groups)) await removeCgroup(group);
    });
    cluster.#children = commands.map((command) => new Child(command));
    await deployment.enableAuth();
    await cluster.aim();
    return cluster;
  }

  /** Sends a native request as root, and retries it while the cluster is busy. */
  readonly ask: Ask = (request) =>
    new Promise((resolve, reject) => {
      const { channel } = this.#rootClient;
      channel.start(request, undefined, TIMEOUT_MS, ({ body }) => resolve(body), reject);
    });

  /** The member that led at the last `aim`. */
  get leader(): number {
    return this.#ids.leader;
  }

  /** Starts a TLS connection with a user's certificate. */
  dial({ role, port }: Target, user: User): TLSSocket {
    const to = { host: HOST, port: this.#portOf(role, port), secureContext: this.#contexts[user] };
    return connect(to).setNoDelay().on('error', ignore);
  }

  /** Finds the leader, chooses a follower, and logs the users in there. */
  async aim(): Promise<void> {
    const endpoints = this.#deployment.endpoints('native');
    const findLeader = async () => {
      const asked = endpoints.map((endpoint) => this.#observer.status({ endpoint }).catch(ignore));
      return (await Promise.all(asked)).find((status) => status?.role === Role.Leader);
    };
    const { nodeId } = await until(findLeader, { pause: nextPoll });
    this.#ids = { leader: nodeId, follower: (nodeId + 1) % IDS.length };
    for (const name of ['root', 'app'] as const) {
      const body = JSON.stringify({ name, password: PASSWORD });
      const logIn = () => this.#fetch(this.#ids.follower, '/v3/auth/authenticate', body);
      this.tokens[name] = JSON.parse(await until(logIn, { pause: nextPoll })).token;
    }
  }

  /** Kills the members that run, and starts all on their data. */
  async restart(): Promise<void> {
    await this.#kill();
    this.#children = this.#commands.map((command) => new Child(command));
    for (const [id, child] of this.#children.entries()) {
      await child.until(() => this.#fetch(id, '/health'), { pause: nextPoll });
    }
    await this.aim();
  }

  /** Measures the members until they are idle or have ended, or for at most `durationMs`. */
  async settle(durationMs: number): Promise<void> {
    const endMs = performance.now() + durationMs;
    for (let idleCount = 0; idleCount < IDLE_SAMPLES && performance.now() < endMs;) {
      await sleep(SAMPLE_MS);
      const isWorking = this.#children.map((child) => this.#sample(child)).includes(true);
      idleCount = isWorking ? 0 : idleCount + 1;
    }
  }

  /** Returns what is wrong with a member, or undefined if all serve both ports. */
  async fault(): Promise<string | undefined> {
    const hasFailed = (child: Child): boolean =>
      !child.isRunning || child.allOutput.includes('gateway failed');
    for (const [id, child] of this.#children.entries()) {
      const isUp = async () => this.#children.some(hasFailed) || (await this.#fetch(id, '/health'));
      // A second check could wait behind writes that the gateway has only now passed on.
      const wasUp = await child.until(isUp, { pause: nextPoll }).catch(ignore);
      const failed = this.#children.find(hasFailed) ?? (wasUp ? undefined : child);
      if (failed !== undefined) return this.#describe(failed);
      const endpoint = this.#deployment.endpoints('native')[id]!;
      await this.#observer.status({ endpoint, timeoutMs: TIMEOUT_MS });
    }
    return undefined;
  }

  #describe(child: Child): string {
    const { exitCode, signalCode } = child.process;
    const name = `member ${this.#children.indexOf(child)} under leader ${this.leader}`;
    return `${name}: code ${exitCode}, signal ${signalCode}: ${child.allOutput.slice(-1_500)}`;
  }

  #portOf(role: Target['role'], port: Target['port']): number {
    return this.#deployment.places[this.#ids[role]]![port];
  }

  async #kill(): Promise<void> {
    await Promise.all(this.#children.map((child) => child.stop('SIGKILL')));
  }

  /** Returns the body of a successful response, or undefined. */
  async #fetch(id: number, path: string, body?: string): Promise<string | undefined> {
    const { client: port } = this.#deployment.places[id]!;
    const method = body === undefined ? 'GET' : 'POST';
    const secureContext = this.#contexts.app;
    const sent = request({ host: HOST, port, path, method, secureContext, agent: false });
    try {
      const [response] = await once(sent.on('error', ignore).end(body), 'response');
      const content = await text(response);
      return response.statusCode === 200 ? content : undefined;
    } catch {
      return undefined;
    }
  }

  /** Records a member's memory, and returns whether one of its threads is working. */
  #sample(child: Child): boolean {
    const base = `/proc/${child.pid}`;
    try {
      const kib = /RssAnon:\s*(\d+)/.exec(readFileSync(`${base}/status`, 'utf8'))?.[1] ?? 0;
      this.peakMib = Math.max(this.peakMib, Number(kib) >> 10);
      const isWorking = (task: string): boolean =>
        /\) [RD] /.test(readFileSync(`${base}/task/${task}/stat`, 'utf8'));
      return readdirSync(`${base}/task`).some(isWorking);
    } catch {
      return child.isRunning; // a thread or the process has ended
    }
  }
}

function ignore(): undefined {}
