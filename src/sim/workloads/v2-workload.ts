/**
 * The v2 workload, which runs in some of the seeds. It writes, reads and watches the v2 tree, and
 * lets files and directories expire.
 */

import type { Client, V2PutOptions } from '../../../include/client.ts';
import type { V2Event } from '../../../include/kvstore.ts';
import { ErrorCode, KvorumError, type V2Reply } from '../../../include/rpc.ts';
import { createRandom, type Random } from '../../base/random.ts';
import { createClient } from '../../client/create-client.ts';
import type { V2GroundTruth } from '../checks/v2-ground-truth.ts';
import { LIMITS } from '../cluster/store-limits.ts';
import { EventKind, type Host, type Process } from '../world/host.ts';
import type { HostClock } from '../world/host-clock.ts';
import type { SimNetwork } from '../world/network.ts';
import { must } from '../world/violation.ts';
import type { World } from '../world/world.ts';
import { ROOT_CREDENTIALS } from './auth-workload.ts';

/** Options of the v2 workload. */
export type V2WorkloadOptions = {
  readonly world: World;
  readonly network: SimNetwork;
  readonly endpoints: readonly string[];
  readonly host: Host;
  readonly time: HostClock;
  readonly random: Random;
  readonly truth: V2GroundTruth;
};

/** A file or directory that must not expire before its TTL has passed. */
type TtlGuarantee = {
  readonly key: string;
  readonly modifiedIndex: number;
  readonly ttlMs: number;
  /** The fastest-clock time at which the write was requested. */
  readonly requestedMs: number;
};

const WRITERS = 3;
const PAUSE_MS = 300;

const DIRECTORIES = ['/', '/d', '/e/f'];
const FILES = ['/a', '/d/a', '/d/b', '/e/f/a', '/d'];

/** Milliseconds between two samples of the member clocks. */
const CLOCK_SAMPLE_MS = 50;

/** The v2 workload and its checks. */
export class V2Workload {
  /** Once true, no new work starts. */
  isStopping = false;
  readonly #options: V2WorkloadOptions;
  readonly #process: Process;
  readonly #client: Client;
  readonly #guarantees: TtlGuarantee[] = [];
  /** The index up to which each watch has received its events, by path. */
  readonly #watched: Map<string, number> = new Map();
  #inFlightCount = 0;
  #valueCount = 0;
  /** The highest v2 index in any response so far. */
  #seenIndexMax = 0;

  constructor(options: V2WorkloadOptions) {
    const { time, random, network, endpoints, world, host } = options;
    this.#options = options;
    this.#process = world.spawn(host);
    this.#client = createClient(
      { endpoints, requestTimeoutMs: 3_000, ...ROOT_CREDENTIALS },
      {
        clock: time.clockOf(this.#process),
        random: createRandom(random.below(2 ** 32)),
        openStream: network.dialerFor(this.#process),
      },
    );
  }

  start(): void {
    const fail = (cause: unknown): void => this.#options.world.fail(cause);
    for (let count = 0; count < WRITERS; count += 1) this.#work().catch(fail);
    for (const path of ['/', '/d']) this.#watch(path).catch(fail);
    this.#sampleClocks();
  }

  /** Releases the real resources that the client library holds. */
  close(): void {
    void this.#client.close();
  }

  /** Returns why the workload has not converged after the faults ended, or undefined if it has. */
  findUnconverged(): string | undefined {
    const { truth } = this.#options;
    if (this.#inFlightCount > 0) return 'v2 requests are still in flight';
    const timed = truth.findNodeWithTtl();
    if (timed !== undefined) return `${timed} has not expired`;
    for (const [path, next] of this.#watched) {
      const missed = this.#nextFor(path, next);
      if (missed !== undefined) return `the watch of ${path} has not received ${missed}`;
    }
    return undefined;
  }

  /** Checks that nothing expired before its TTL had passed. */
  check(): void {
    const { truth, world } = this.#options;
    const ended = new Map<string, number>();
    for (let index = 1; index <= truth.index; index += 1) {
      const { event, fastestMs } = truth.changeAt(index)!;
      if (event.action !== 'expire') continue;
      world.counters.count('v2 expiry');
      ended.set(`${event.node.key} ${event.prevNode?.modifiedIndex}`, fastestMs);
    }
    for (const { key, modifiedIndex, ttlMs, requestedMs } of this.#guarantees) {
      const livedMs =
        (ended.get(`${key} ${modifiedIndex}`) ?? Number.POSITIVE_INFINITY) - requestedMs;
      must(livedMs >= ttlMs, 'no v2 key expires early', () => {
        return `${key} of ${modifiedIndex}, for ${ttlMs} ms, ended after ${livedMs} ms`;
      });
    }
  }

  async #work(): Promise<void> {
    const { random, world, host } = this.#options;
    this.#inFlightCount += 1;
    while (!this.isStopping) {
      await world.pause(this.#process, 1 + random.below(PAUSE_MS), EventKind.Work);
      try {
        if (random.below(4) === 0) await this.#read();
        else await this.#write();
      } catch (error) {
        if (!(error instanceof KvorumError)) throw error;
        world.trace.note(host.name, `! v2: ${error}`);
      }
    }
    this.#inFlightCount -= 1;
  }

  async #read(): Promise<void> {
    const { random, truth } = this.#options;
    const serializable = random.below(3) === 0;
    const seenIndexMax = this.#seenIndexMax;
    const reply = await this.#client.v2.get('/', { recursive: true, serializable });
    truth.checkRead(reply);
    this.#checkNotStale(reply, serializable ? 0 : seenIndexMax);
  }

  async #write(): Promise<void> {
    const { random, truth, world, host } = this.#options;
    const seenIndexMax = this.#seenIndexMax;
    const requestedMs = truth.fastestMs();
    const putOptions = this.#generate();
    const { reply, path } = await this.#sendWrite(putOptions);
    world.trace.note(host.name, `= v2 ${path} ${reply.index} @${reply.logIndex}`);
    truth.checkWrite(reply);
    this.#checkNotStale(reply, seenIndexMax);
    const node = reply.events[0]?.node;
    if (putOptions.ttlSeconds === undefined || node?.expirationMs === undefined) return;
    const { key, modifiedIndex } = node;
    this.#guarantees.push({
      key,
      modifiedIndex,
      ttlMs: putOptions.ttlSeconds * 1_000,
      requestedMs,
    });
    // Only refresh files: a refreshed directory keeps its modified index, which the check keys on.
    if (node.isDirectory || random.below(3) > 0) return;
    // Refresh the TTL before it expires, unless a fault delays the request.
    await world.pause(this.#process, random.below(1_000), EventKind.Work);
    const renewedMs = truth.fastestMs();
    const renewal = { refresh: true, prevIndex: modifiedIndex, ttlSeconds: 2 };
    const { events } = await this.#client.v2.put(key, '', renewal);
    const renewed = events[0]?.node;
    if (renewed === undefined) return;
    const guarantee = { key, modifiedIndex: renewed.modifiedIndex, requestedMs: renewedMs };
    this.#guarantees.push({ ...guarantee, ttlMs: renewal.ttlSeconds * 1_000 });
  }

  async #sendWrite(
    putOptions: V2PutOptions,
  ): Promise<{ readonly reply: V2Reply; readonly path: string }> {
    const { random } = this.#options;
    const { v2 } = this.#client;
    const pick = (paths: readonly string[]): string => paths[random.below(paths.length)]!;
    this.#valueCount += 1;
    const value = `v${this.#valueCount}`;
    const choice = random.below(10);
    if (choice === 0) {
      const path = pick(DIRECTORIES);
      return { path, reply: await v2.delete(path, { recursive: true }) };
    }
    const path = choice < 3 ? pick(DIRECTORIES) : pick(FILES);
    const isDirectory = choice === 1;
    if (isDirectory) {
      const reply = await v2.put(path, '', { ...putOptions, directory: true, prevExist: false });
      return { path, reply };
    }
    return { path, reply: await (choice === 2 ? v2.post : v2.put)(path, value, putOptions) };
  }

  #generate(): V2PutOptions {
    const { random } = this.#options;
    const isSometimes = (): boolean => random.below(4) === 0;
    return {
      ...(isSometimes() ? { prevExist: isSometimes() } : {}),
      ...(isSometimes() ? { prevIndex: Math.max(0, this.#seenIndexMax - random.below(4)) } : {}),
      ...(isSometimes() ? { ttlSeconds: 1 + random.below(3) } : {}),
    };
  }

  #checkNotStale({ index }: V2Reply, least: number): void {
    must(index >= least, 'no response is stale', () => `v2 of ${index}, not ${least} or later`);
    this.#seenIndexMax = Math.max(this.#seenIndexMax, index);
  }

  /** Watches a path forever, and skips ahead when its next events have left the history. */
  async #watch(path: string): Promise<void> {
    const { world } = this.#options;
    for (;;) {
      try {
        const next = (this.#watched.get(path) ?? 0) + 1;
        for await (const event of this.#client.v2.watch(path, { recursive: true, fromIndex: next }))
          this.#checkEvent(path, event);
      } catch (error) {
        if (!(error instanceof KvorumError) || error.code !== ErrorCode.Compacted) throw error;
        const { index } = this.#options.truth;
        const next = (this.#watched.get(path) ?? 0) + 1;
        const isGone = next + LIMITS.v2HistoryEventsMax <= index + 1;
        must(isGone, 'only old v2 events are cleared', () => `${next} of ${index}`);
        world.counters.count('events of v2 are gone');
        this.#watched.set(path, index);
      }
    }
  }

  #checkEvent(path: string, event: V2Event): void {
    const { world } = this.#options;
    const { modifiedIndex } = event.node;
    const expected = this.#nextFor(path, this.#watched.get(path) ?? 0);
    must(expected === modifiedIndex, 'a watch gets each event once, in order', () => {
      return `the watch of ${path} in v2: ${modifiedIndex}, not ${expected}`;
    });
    world.counters.count('v2 event delivered');
    this.#watched.set(path, modifiedIndex);
  }

  /** Returns the index of the next change that a recursive watch of `path` must receive. */
  #nextFor(path: string, afterIndex: number): number | undefined {
    const { truth } = this.#options;
    for (let index = afterIndex + 1; index <= truth.index; index += 1) {
      const { event } = truth.changeAt(index)!;
      const { key } = event.node;
      const isBelow = path === '/' || key === path || key.startsWith(`${path}/`);
      if (isBelow && !event.isRefresh) return index;
    }
    return undefined;
  }

  #sampleClocks(): void {
    const { world, truth } = this.#options;
    truth.fastestMs();
    world.after(undefined, CLOCK_SAMPLE_MS, EventKind.Fault, () => this.#sampleClocks());
  }
}
