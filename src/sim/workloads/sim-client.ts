/**
 * A simulated client: the real client library in its own process. It continuously sends requests,
 * watches keys and holds leases, and it may itself be killed or frozen.
 */

import type { CallOptions, Client } from '../../../include/client.ts';
import { KvorumError } from '../../../include/rpc.ts';
import { createRandom, type Random } from '../../base/random.ts';
import { createClient } from '../../client/create-client.ts';
import { writeForward } from '../../rpc/codecs/connection.ts';
import type { OpenStream } from '../../rpc/connections/dial.ts';
import type { Action, History, Operation } from '../checks/history.ts';
import { formatAction } from '../checks/history.ts';
import { bytesOf } from '../faults/frames.ts';
import { EventKind, type Host, type Process } from '../world/host.ts';
import type { HostClock } from '../world/host-clock.ts';
import type { SimNetwork } from '../world/network.ts';
import type { World } from '../world/world.ts';
import { ROOT_CREDENTIALS } from './auth-workload.ts';
import { sendBursts } from './burst-workload.ts';
import type { LeaseOwner, LeaseWorkload } from './lease-workload.ts';
import { pickRecentRevision, RequestGenerator } from './request-generator.ts';
import { executeAction } from './requests.ts';
import type { WatchWorkload } from './watch-workload.ts';

/** Options of a simulated client. */
export type SimClientOptions = {
  readonly world: World;
  readonly network: SimNetwork;
  readonly history: History;
  readonly watches: WatchWorkload;
  readonly leases: LeaseWorkload;
  readonly host: Host;
  readonly time: HostClock;
  readonly endpoints: readonly string[];
  readonly random: Random;
  readonly load: Load;
  /** Its requests are forwarded, as a gateway's are, instead of redirected. */
  readonly isForwarded: boolean;
};

/** The workload of each client in a run. */
export type Load = {
  readonly keyCount: number;
  readonly workers: number;
  /** Longest pause of a worker between two requests, in milliseconds. */
  readonly pauseMs: number;
  readonly watchers: number;
  readonly leaseHolders: number;
  readonly requestTimeoutMs: number;
  /** One in this many requests is preceded by a compaction or a leader transfer. */
  readonly adminRequestOneIn: number;
  /** Values are padded to this many bytes. */
  readonly paddingBytes: number;
  /** The most writes in a burst (burst-workload.ts); no bursts if undefined. */
  readonly burstWritesMax?: number | undefined;
  /** Every other client has its requests forwarded. */
  readonly hasForwarding?: boolean | undefined;
};

/** A simulated client. */
export class SimClient {
  readonly options: SimClientOptions;
  readonly process: Process;
  readonly client: Client;
  /** Once true, no new work starts. */
  isStopping = false;
  #diedMs = Number.POSITIVE_INFINITY;
  #inFlightCount = 0;
  #valueCount = 0;

  constructor(options: SimClientOptions) {
    const { world, network, host, time, endpoints, random, load } = options;
    this.options = options;
    this.process = world.spawn(host);
    const dial = network.dialerFor(this.process);
    this.client = createClient(
      { endpoints, requestTimeoutMs: load.requestTimeoutMs, ...ROOT_CREDENTIALS },
      {
        clock: time.clockOf(this.process),
        random: createRandom(random.below(2 ** 32)),
        openStream: options.isForwarded ? withForwarding(dial) : dial,
      },
    );
  }

  /** Starts the request, watch and lease workloads. */
  start(): void {
    const { world, random, load, watches, leases } = this.options;
    const { burstWritesMax } = load;
    if (burstWritesMax) this.#run(() => sendBursts(this, world, random, burstWritesMax));
    for (let count = 0; count < load.workers; count += 1) this.#run(() => this.#work());
    for (let count = 0; count < load.watchers; count += 1) {
      watches.follow(this.#asOwner()).catch((cause: unknown) => this.#fail(cause));
    }
    for (let count = 0; count < load.leaseHolders; count += 1) {
      this.#run(() => leases.hold(this.#asOwner()));
    }
  }

  /** Kills the process. Its in-flight requests may or may not take effect. */
  kill(): void {
    const { world, network, host } = this.options;
    world.trace.note(host.name, 'is killed');
    this.#diedMs = world.nowMs;
    world.kill(this.process);
    network.onProcessDeath(this.process, true);
    // Release the real timers that the library holds.
    void this.client.close();
  }

  /** True if its request and lease workloads have finished, or it is dead. */
  get isIdle(): boolean {
    return this.#inFlightCount === 0 || this.process.isDead;
  }

  /** Sends a request and records its outcome in the history. */
  async request(action: Action, call: CallOptions = {}): Promise<Operation> {
    const { world, history, host } = this.options;
    const operation = history.begin(host.name, action);
    world.trace.note(host.name, `? ${formatAction(action)}`);
    try {
      const response = await executeAction(this.client, action, call);
      if (this.process.isDead) return operation;
      world.trace.note(host.name, `= ${formatAction(action)} @${response.revision}`);
      history.end(operation, response);
    } catch (error) {
      if (this.process.isDead) return operation;
      world.trace.note(host.name, `! ${formatAction(action)}: ${String(error)}`);
      history.fail(operation, error);
      if (action.kind === 'put') world.counters.count(`put: ${(error as KvorumError).codeName}`);
    }
    return operation;
  }

  /** Sleeps in simulated time. */
  pause(delayMs: number): Promise<void> {
    return this.options.world.pause(this.process, delayMs, EventKind.Work);
  }

  #run(work: () => Promise<void>): void {
    this.#inFlightCount += 1;
    work().then(
      () => {
        this.#inFlightCount -= 1;
      },
      (cause: unknown) => this.#fail(cause),
    );
  }

  #fail(cause: unknown): void {
    if (!this.process.isDead) this.options.world.fail(cause);
  }

  #asOwner(): LeaseOwner {
    return {
      name: this.options.host.name,
      client: this.client,
      isDone: () => this.isStopping,
      diedMs: () => this.#diedMs,
      pause: (delayMs) => this.pause(delayMs),
    };
  }

  async #work(): Promise<void> {
    const { random, load, history } = this.options;
    const worker = new RequestGenerator({
      random,
      history,
      keyCount: load.keyCount,
      // With long values, also make some keys too long for a page of the store.
      keyPaddingBytes: load.paddingBytes >= 3_000 ? load.paddingBytes : 0,
      generateValue: () => this.generateValue(),
    });
    while (!this.isStopping) {
      await this.pause(random.below(load.pauseMs) + 1);
      if (random.below(load.adminRequestOneIn) === 0) await this.#sendAdminRequest();
      worker.learn(await this.request(worker.next()));
    }
  }

  /** Returns a value that no other write has. */
  generateValue(): string {
    this.#valueCount += 1;
    const { host, load } = this.options;
    return `${host.name}.${this.#valueCount}`.padEnd(load.paddingBytes, '.');
  }

  /** Requests a leader transfer or a compaction, and ignores a rejection. */
  async #sendAdminRequest(): Promise<void> {
    const { world, random, endpoints, history } = this.options;
    try {
      if (random.below(2) === 0) {
        await this.client.moveLeader(random.below(endpoints.length));
        world.counters.count('leader transfer');
      } else {
        const revision = pickRecentRevision(random, history);
        history.compactedMax = Math.max(history.compactedMax, revision);
        await this.client.compact(revision, { physical: random.below(2) === 0 });
        world.counters.count('compaction');
      }
    } catch (error) {
      if (!(error instanceof KvorumError)) throw error;
    }
  }
}

/** Sends FORWARD on each connection as soon as the node has answered its HELLO. */
function withForwarding(dial: OpenStream): OpenStream {
  return (...place) => {
    const socket = dial(...place);
    socket.once('data', () => socket.write(bytesOf((writer) => writeForward(writer, true))));
    return socket;
  };
}
