/**
 * The clients of a run: closed-loop workers, watches and leases, each with its own client instance.
 * None is root. Most use the client ports, where followers forward their writes. All operations are
 * recorded in one history.
 */

import type { Client, Watcher } from '../../../include/client.ts';
import { KvorumError } from '../../../include/rpc.ts';
import { createRandom, type Random } from '../../../src/base/random.ts';
import { createClient } from '../../../src/client/create-client.ts';
import type { GroundTruth } from '../../../src/sim/checks/ground-truth.ts';
import type { History } from '../../../src/sim/checks/history.ts';
import type { LeaseOwner, LeaseWorkload } from '../../../src/sim/workloads/lease-workload.ts';
import {
  pickRecentRevision,
  RequestGenerator,
} from '../../../src/sim/workloads/request-generator.ts';
import { executeAction } from '../../../src/sim/workloads/requests.ts';
import type { WatchWorkload } from '../../../src/sim/workloads/watch-workload.ts';
import type { Deployment } from '../cluster/deployed.ts';
import type { Recorder } from './recorder.ts';

const CLIENT_COUNT = 3;
const WORKERS_PER_CLIENT = 4;
const WATCHERS_PER_CLIENT = 2;
const LEASE_HOLDERS_PER_CLIENT = 1;
const KEY_COUNT = 24;
/** Padding of every second key, which makes it too long for a store page. */
const KEY_PADDING_BYTES = 3_000;

/** A worker's longest pause between a response and its next request. */
const PAUSE_MS = 20;

/** One in this many requests is followed by a leadership transfer or a compaction. */
const MEDDLING = 400;

/** The maximum number of old revisions that a compaction keeps. */
const REVISIONS_LEFT = 500;

/** A period of this length without any response is reported. */
const SILENCE_TOLD_MS = 2_000;

/** What the clients of a run share. */
export type LoadOptions = {
  readonly deployment: Deployment;
  /** Whether a client may use the native ports, and follow their redirects. */
  readonly usesNativePorts: boolean;
  readonly random: Random;
  readonly history: History;
  readonly truth: GroundTruth;
  readonly recorder: Recorder;
  readonly watches: WatchWorkload;
  readonly leases: LeaseWorkload;
  readonly onFailed: (cause: unknown) => void;
  /** Called on the first response after a long period without any. */
  readonly onSilence: (lastedMs: number) => void;
};

/** All clients. */
export class Load {
  readonly #options: LoadOptions;
  readonly #clients: Client[] = [];
  readonly #root: Client;
  readonly #working: Promise<void>[] = [];
  #isStopping = false;
  #valueCount = 0;
  #answeredMs = 0;
  /** The longest period in which no client got a response. */
  longestSilenceMs = 0;

  constructor(options: LoadOptions) {
    this.#options = options;
    const { deployment } = options;
    const endpoints = deployment.endpoints('client');
    this.#root = createClient({ endpoints, tls: deployment.tlsOf('root') });
  }

  /** Starts all workloads. */
  start(): void {
    const { deployment, usesNativePorts, random, watches, leases, onFailed } = this.#options;
    this.#answeredMs = performance.now();
    for (let number = 0; number < CLIENT_COUNT; number += 1) {
      const requestTimeoutMs = [1_000, 5_000, 10_000][random.below(3)]!;
      const endpoints = deployment.endpoints(usesNativePorts && number === 0 ? 'native' : 'client');
      const client = createClient({ endpoints, requestTimeoutMs, tls: deployment.tlsOf('app') });
      this.#clients.push(client);
      const owner = this.#ownerOf(`c${number}`, client);
      for (let count = 0; count < WORKERS_PER_CLIENT; count += 1) {
        this.#run(this.#work(owner.name, client, createRandom(random.below(2 ** 32))));
      }
      for (let count = 0; count < WATCHERS_PER_CLIENT; count += 1) {
        watches.follow(owner).catch(onFailed);
      }
      for (let count = 0; count < LEASE_HOLDERS_PER_CLIENT; count += 1) {
        this.#run(leases.hold(owner));
      }
    }
  }

  /** Stops sending requests, and resolves when all pending ones have completed or failed. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#working);
  }

  /** Closes all clients. */
  async close(): Promise<void> {
    this.#isStopping = true;
    for (const client of [this.#root, ...this.#clients]) await client.close();
  }

  /** Records the time since the last response. */
  noteSilence(): void {
    const nowMs = performance.now();
    const silenceMs = nowMs - this.#answeredMs;
    this.#answeredMs = nowMs;
    this.longestSilenceMs = Math.max(this.longestSilenceMs, silenceMs);
    if (silenceMs >= SILENCE_TOLD_MS) this.#options.onSilence(silenceMs);
  }

  #run(work: Promise<void>): void {
    this.#working.push(work.catch(this.#options.onFailed));
  }

  async #work(name: string, client: Client, random: Random): Promise<void> {
    const { history } = this.#options;
    const drawValue = (): string => {
      this.#valueCount += 1;
      return `${name}.${this.#valueCount}`;
    };
    const keys = { keyCount: KEY_COUNT, keyPaddingBytes: KEY_PADDING_BYTES };
    const worker = new RequestGenerator({ random, history, ...keys, generateValue: drawValue });
    while (!this.#isStopping) {
      await pause(random.below(PAUSE_MS) + 1);
      if (random.below(MEDDLING) === 0) await this.#meddle(random);
      const operation = history.begin(name, worker.next());
      try {
        history.end(operation, await executeAction(client, operation.action));
        const { action } = operation;
        if (action.kind !== 'read' || !action.isSerializable) this.noteSilence();
      } catch (error) {
        history.fail(operation, error);
      }
      worker.learn(operation);
    }
  }

  /** Transfers leadership, or compacts revisions that this process has already recorded. */
  async #meddle(random: Random): Promise<void> {
    const { history, truth, deployment } = this.#options;
    const client = this.#root;
    try {
      if (random.below(2) === 0) await client.moveLeader(random.below(deployment.places.length));
      else {
        const oldest = truth.last - random.below(REVISIONS_LEFT);
        const revision = Math.max(1, Math.min(oldest, pickRecentRevision(random, history)));
        history.compactedMax = Math.max(history.compactedMax, revision);
        await client.compact(revision);
      }
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
    }
  }

  #ownerOf(name: string, client: Client): LeaseOwner {
    const { recorder } = this.#options;
    return {
      name,
      client: { ...client, watch: (key, how) => patient(client.watch(key, how), recorder) },
      isDone: () => this.#isStopping,
      diedMs: () => Number.POSITIVE_INFINITY,
      pause,
    };
  }
}

/** Delays a watch's events until the ground truth covers them, so that they can be checked. */
function patient(watcher: Watcher, recorder: Recorder): Watcher {
  return {
    created: watcher.created,
    progress: watcher.progress,
    close: watcher.close,
    [Symbol.asyncDispose]: watcher.close,
    async *[Symbol.asyncIterator]() {
      for await (const batch of watcher) {
        await recorder.until(batch.revision);
        yield batch;
      }
    },
  };
}

function pause(delayMs: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, delayMs));
}
