/**
 * The steady-state load of a Kubernetes control plane, made of the calls in storage.ts. The load is
 * open-loop: its rate depends on the number of nodes, not on the responses.
 *
 * - A node renews its Lease object and periodically reports its status.
 * - A pod is created, bound to a node, read and run, terminated, and deleted.
 * - Three of the pod's stages write an event, whose key is attached to a shared lease.
 * - All pods are listed periodically, in pages at one revision.
 * - The history is compacted to the revision of one interval earlier, except by a tenant.
 *
 * Each object has at most one write in flight, conditional on the revision of the previous write.
 * If a write gets no response, the next one may find that it took effect.
 */

import { Ring } from '../../../src/base/ring.ts';
import type { GrpcConnection } from './grpc-connection.ts';
import { compact, get, grantLease, list, type Written, write } from './storage.ts';

/** The directories of the modelled resources, below the control plane's prefix. */
export const RESOURCES = ['leases', 'minions', 'pods', 'events'] as const;

/** The interval at which due work is started, as a share of that between two renewals. */
const TICK_SHARE = 0.2;

/** The shortest such interval. */
const TICK_MS_MIN = 5;

/** Object sizes. */
const LEASE_BYTES = 500;
const NODE_BYTES = 6_000;
const POD_BYTES = 4_000;
const EVENT_BYTES = 800;

/** Every object's value is a prefix of this buffer. */
const CONTENT = Buffer.alloc(NODE_BYTES, 'kvorum');

/** The number of events that share a lease, and its TTL. */
const EVENTS_PER_LEASE = 1_000;
const EVENT_SECONDS = 3_600;

/** Pods per page of a list. */
const PAGE_PODS = 500;

/** The number of concurrent creations during set-up. */
const CREATED_AT_ONCE = 500;

/** A prime step that visits all Lease objects in scattered order, as nodes renew at any phase. */
const LEASE_STRIDE = 611_953;

/** The rates of the load. Times are in milliseconds. */
export type Rates = {
  /** Intervals between a node's lease renewals, and between its status reports. */
  readonly renewMs: number;
  readonly reportMs: number;
  /** Interval between new pods on a node. */
  readonly podMs: number;
  /** How long a pod runs. Starting and terminating take a tenth of this. */
  readonly podLifeMs: number;
  readonly listMs: number;
  /** Absent for a control plane that may not compact. */
  readonly compactMs?: number;
};

/** Called with the latency of each call, and the reason for its failure, or '' on success. */
export type OnCalled = (micros: number, failure: string) => void;

/** A stored object. */
type Stored = { readonly key: Buffer; seen: number; isBusy: boolean };

/** A periodic schedule with a random phase, so that control planes do not act in step. */
class Every {
  readonly periodMs: number;
  #dueMs: number;

  constructor(periodMs: number, nowMs: number) {
    this.periodMs = periodMs;
    this.#dueMs = nowMs + periodMs * Math.random();
  }

  /** Returns the number of periods that became due since the last call. */
  count(nowMs: number): number {
    const count = Math.max(0, Math.ceil((nowMs - this.#dueMs) / this.periodMs));
    this.#dueMs += count * this.periodMs;
    return count;
  }
}

/** The stages of a pod after its creation. */
const STAGES = ['bound', 'running', 'leaving', 'deleted'] as const;

/** Generates the load for a given number of nodes. */
export class ControlPlane {
  writeCount = 0;
  /** Writes that found their object changed. */
  conflictCount = 0;
  /** The number of failed calls, and the reason for the last failure. */
  failedCount = 0;
  lastFailure = 'none';
  /** Descriptions of incorrect responses. */
  readonly faults: string[] = [];
  listCount = 0;
  compactCount = 0;
  /** The highest revision in any response. */
  revision = 0;

  readonly #connections: readonly GrpcConnection[];
  readonly #rates: Rates;
  readonly #onCalled: OnCalled;
  readonly #prefix: string;
  readonly #leases: Stored[] = [];
  readonly #nodes: Stored[] = [];
  /** The pods waiting for each of STAGES, ordered by due time. */
  readonly #pods: readonly Ring<{ readonly pod: Stored; readonly dueMs: number }>[];
  #connectionTurn = 0;
  #leaseTurn = 0;
  #podNumber = 0;
  #eventNumber = 0;
  #eventLease = 0n;
  #eventsLeft = 0;
  #underWayCount = 0;
  #onIdle: () => void = () => undefined;
  #timer: NodeJS.Timeout | undefined;

  /**
   * @param connections used round-robin, as by a client with several endpoints
   * @param prefix the API server's `--etcd-prefix`
   */
  constructor(
    connections: readonly GrpcConnection[],
    rates: Rates,
    onCalled: OnCalled,
    prefix = '/registry',
  ) {
    this.#connections = connections;
    this.#rates = rates;
    this.#onCalled = onCalled;
    this.#prefix = prefix;
    this.#pods = STAGES.map(() => new Ring());
  }

  /** Adds nodes until there are `nodeCount`. */
  async grow(nodeCount: number): Promise<void> {
    await this.growLeases(nodeCount);
    await this.#create(this.#nodes, nodeCount, 'minions/', NODE_BYTES);
    if (this.#eventLease === 0n) await new Promise<void>((resolve) => this.#grantLease(resolve));
  }

  /** Adds only the nodes' Lease objects, up to this number. */
  growLeases(count: number): Promise<void> {
    return this.#create(this.#leases, count, 'leases/kube-node-lease/', LEASE_BYTES);
  }

  /** Starts a load of nothing but renewals, spread over all Lease objects, and compactions. */
  startRenewals(perSecond: number): void {
    const renewals = new Every(1_000 / perSecond, performance.now());
    this.#startTicking(renewals, (nowMs) => {
      for (let left = renewals.count(nowMs); left > 0; left -= 1) {
        this.#leaseTurn = (this.#leaseTurn + LEASE_STRIDE) % this.#leases.length;
        this.#write(this.#leases[this.#leaseTurn]!, LEASE_BYTES);
      }
    });
  }

  /** Starts the load of the first `nodeCount` nodes. Pods of an earlier load are left unchanged. */
  start(nodeCount: number): void {
    const { renewMs, reportMs, podMs, listMs } = this.#rates;
    const nowMs = performance.now();
    const renewals = new Every(renewMs / nodeCount, nowMs);
    const reports = new Every(reportMs / nodeCount, nowMs);
    const pods = new Every(podMs / nodeCount, nowMs);
    const lists = new Every(listMs, nowMs);
    let renewed = 0;
    let reported = 0;
    for (const waiting of this.#pods) waiting.clear();
    this.#startTicking(renewals, (now) => {
      for (let left = renewals.count(now); left > 0; left -= 1) {
        this.#write(this.#leases[renewed % nodeCount]!, LEASE_BYTES);
        renewed += 1;
      }
      for (let left = reports.count(now); left > 0; left -= 1) {
        this.#write(this.#nodes[reported % nodeCount]!, NODE_BYTES);
        reported += 1;
      }
      for (let left = pods.count(now); left > 0; left -= 1) this.#createPod();
      for (const stage of STAGES.keys()) this.#goOnWithPods(stage, now);
      if (lists.count(now) > 0) this.#list();
    });
  }

  /** Stops the load, and resolves when no call is in flight. */
  async stop(): Promise<void> {
    clearInterval(this.#timer);
    while (this.#underWayCount > 0) {
      await new Promise<void>((resolve) => {
        this.#onIdle = resolve;
      });
    }
  }

  /** Calls `onTick` until the load stops, and compacts at the configured interval. */
  #startTicking(renewals: Every, onTick: (nowMs: number) => void): void {
    const { compactMs } = this.#rates;
    const compactions =
      compactMs === undefined ? undefined : new Every(compactMs, performance.now());
    // Timers of the same length that start together would stay in step.
    const tickMs = Math.max(TICK_MS_MIN, renewals.periodMs * TICK_SHARE * (0.5 + Math.random()));
    let compacted = { version: 0, revision: 0 };
    this.#timer = setInterval(() => {
      const nowMs = performance.now();
      onTick(nowMs);
      if (compactions === undefined || compactions.count(nowMs) === 0) return;
      this.#call((connection, told) =>
        compact(connection, compacted.version, compacted.revision, (result, failure) => {
          if (result !== undefined) compacted = result;
          if (result !== undefined) this.compactCount += 1;
          told(failure);
        }),
      );
    }, tickMs);
  }

  /** Creates one object per node in a directory, until the list has `count`. */
  async #create(objects: Stored[], count: number, directory: string, bytes: number): Promise<void> {
    const createNext = async (): Promise<void> => {
      while (objects.length < count) {
        const object = stored(`${this.#prefix}/${directory}node-${objects.length}`);
        objects.push(object);
        await new Promise<void>((resolve) => this.#write(object, bytes, resolve));
      }
    };
    await Promise.all(Array.from({ length: CREATED_AT_ONCE }, createNext));
  }

  #createPod(): void {
    const pod = stored(`${this.#prefix}/pods/default/pod-${this.#podNumber}`);
    this.#podNumber += 1;
    this.#write(pod, POD_BYTES, () => this.#wait(pod, 0));
  }

  /** Schedules a pod's next stage. */
  #wait(pod: Stored, stage: number): void {
    if (stage === STAGES.length) return;
    const { podLifeMs } = this.#rates;
    const delayMs = STAGES[stage] === 'leaving' ? podLifeMs : podLifeMs / 10;
    this.#pods[stage]!.push({ pod, dueMs: performance.now() + delayMs });
  }

  #goOnWithPods(stage: number, nowMs: number): void {
    const waiting = this.#pods[stage]!;
    for (let next = waiting.peek(); next !== undefined; next = waiting.peek()) {
      if (next.dueMs > nowMs) return;
      waiting.shift();
      const { pod } = next;
      const name = STAGES[stage]!;
      const goOn = (): void => this.#wait(pod, stage + 1);
      if (name === 'deleted') {
        this.#write(pod, undefined, goOn);
        continue;
      }
      this.#writeEvent();
      if (name !== 'running') this.#write(pod, POD_BYTES, goOn);
      else this.#read(pod, () => this.#write(pod, POD_BYTES, goOn));
    }
  }

  /** Writes an event that is attached to the shared lease. */
  #writeEvent(): void {
    if (this.#eventsLeft === 0) this.#grantLease();
    this.#eventsLeft -= 1;
    const event = stored(`${this.#prefix}/events/default/event-${this.#eventNumber}`);
    this.#eventNumber += 1;
    this.#write(event, EVENT_BYTES, undefined, this.#eventLease);
  }

  #grantLease(done: () => void = () => undefined): void {
    this.#eventsLeft = EVENTS_PER_LEASE;
    this.#call((connection, told) =>
      grantLease(connection, EVENT_SECONDS, (lease, failure) => {
        this.#eventLease = lease ?? this.#eventLease;
        told(failure);
        done();
      }),
    );
  }

  /** Writes an object's next state, unless a write to it is in flight. */
  #write(
    object: Stored,
    sizeBytes: number | undefined,
    done: () => void = () => undefined,
    lease = 0n,
  ): void {
    if (object.isBusy) return;
    object.isBusy = true;
    const value = sizeBytes === undefined ? undefined : CONTENT.subarray(0, sizeBytes);
    const onWritten = (written: Written | undefined, failure: string): string => {
      object.isBusy = false;
      if (written === undefined) return failure;
      object.seen = written.isDone ? written.revision : (written.found?.mod_revision ?? 0);
      this.revision = Math.max(this.revision, written.revision);
      if (written.isDone) this.writeCount += 1;
      else this.conflictCount += 1;
      done();
      return '';
    };
    this.#call((connection, told) => {
      const answered = (written: Written | undefined, failure: string): void =>
        told(onWritten(written, failure));
      write(connection, object.key, object.seen, value, answered, lease);
    });
  }

  /** Reads an object and checks it against its last write. */
  #read(object: Stored, done: () => void): void {
    this.#call((connection, told) =>
      get(connection, object.key, (found, failure) => {
        const revision = typeof found === 'object' ? found.mod_revision : 0;
        if (found !== undefined && revision !== object.seen) {
          this.faults.push(`${object.key} is of ${revision}, not ${object.seen}`);
        }
        told(failure);
        done();
      }),
    );
  }

  /** Reads all pods, page by page. */
  #list(from?: Buffer, revision = 0, expected = 0): void {
    const pods = Buffer.from(`${this.#prefix}/pods/`);
    this.#call((connection, told) =>
      list(connection, pods, from ?? pods, revision, PAGE_PODS, (page, failure) => {
        if (page === undefined) return told(failure);
        if (revision !== 0 && page.count !== expected) {
          this.faults.push(`${page.count} pods from ${from} on, not ${expected}`);
        }
        told('');
        if (page.next === undefined) this.listCount += 1;
        else this.#list(page.next, page.revision, page.count - page.kvs.length);
      }),
    );
  }

  /** Calls the next member. @param run reports the reason for a failure, or '' on success */
  #call(run: (connection: GrpcConnection, told: (failure: string) => void) => void): void {
    this.#connectionTurn = (this.#connectionTurn + 1) % this.#connections.length;
    this.#underWayCount += 1;
    const startedMs = performance.now();
    run(this.#connections[this.#connectionTurn]!, (failure) => {
      this.#underWayCount -= 1;
      this.#onCalled((performance.now() - startedMs) * 1_000, failure);
      if (failure !== '') {
        this.failedCount += 1;
        this.lastFailure = failure;
      }
      if (this.#underWayCount === 0) this.#onIdle();
    });
  }
}

function stored(key: string): Stored {
  return { key: Buffer.from(key), seen: 0, isBusy: false };
}
