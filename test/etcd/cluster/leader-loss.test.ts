/** etcd clients that use all endpoints survive leader loss. ROUNDS=n kills n leaders. */

import t from 'tap';
import type { Child } from '../../support/child.ts';
import { etcdctl, startEtcdctl } from '../../support/conformance/etcdctl.ts';
import { startGateways } from '../../support/conformance/servers.ts';
import { needs } from '../../support/requirements.ts';

/** The number of leaders to kill. */
const ROUNDS = Number(process.env.ROUNDS ?? 2);

/** The number of watches created before a leader dies, and during the failover. */
const WATCHERS = 6;
const LATE_WATCHERS = 3;

t.setTimeout(120_000 + ROUNDS * 30_000);

t.test('watches and puts survive kill -9 of the leader', needs('etcdctl'), async (t) => {
  const { cluster, clientEndpoints } = await startGateways(t, 3);
  for (let round = 0; round < ROUNDS; round += 1) {
    const { nodeId } = await cluster.leader();
    const clients = new Clients(clientEndpoints, `${round}/`);
    t.teardown(() => clients.end());
    for (let count = 0; count < WATCHERS; count += 1) clients.watch();
    await clients.tellAll('ready');
    const underWay = [clients.put('a'), clients.put('b')];
    await cluster.kill(nodeId);
    for (let count = 0; count < LATE_WATCHERS; count += 1) clients.watch();
    await Promise.all(underWay);
    await clients.tellAll('after');
    t.strictSame(await clients.end(), [], `no watch ended in round ${round}`);
    await cluster.start(nodeId);
  }
});

/** Clients of all endpoints, and the keys they use. */
class Clients {
  readonly #endpoints: readonly string[];
  readonly #prefix: string;
  readonly #watchers: Child[] = [];

  constructor(endpoints: readonly string[], prefix: string) {
    this.#endpoints = endpoints;
    this.#prefix = prefix;
  }

  /** Starts a watch; each begins at another endpoint. */
  watch(): void {
    const from = this.#watchers.length % this.#endpoints.length;
    const endpoints = [...this.#endpoints.slice(from), ...this.#endpoints.slice(0, from)];
    this.#watchers.push(startEtcdctl(endpoints.join(), ['watch', '--prefix', this.#prefix]));
  }

  async put(key: string): Promise<void> {
    await etcdctl(this.#endpoints.join(), ['put', `${this.#prefix}${key}`, 'value']);
  }

  /**
   * Puts a key repeatedly until every live watch prints it, which proves that it is established.
   */
  async tellAll(key: string): Promise<void> {
    const isTold = (output: string): boolean => output.includes(`${this.#prefix}${key}\n`);
    let areTold = false;
    const told = Promise.allSettled(
      this.#watchers.map((watcher) => watcher.until(() => isTold(watcher.output))),
    );
    void told.then(() => {
      areTold = true;
    });
    while (!areTold) await this.put(key);
  }

  /** Stops the watches, and returns the output of those that had already exited. */
  async end(): Promise<string[]> {
    const lost = this.#watchers.filter((watcher) => watcher.process.exitCode !== null);
    await Promise.all(this.#watchers.map((watcher) => watcher.stop('SIGKILL')));
    return lost.map(({ errorOutput }) => errorOutput);
  }
}
