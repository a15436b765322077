/**
 * Simulated time: a queue of events that run one at a time, each followed by all the promise jobs
 * that it triggers.
 *
 * Every event belongs to a process or to the simulator itself. Events of a dead process are
 * dropped, and those of a frozen process wait until it thaws, so a process only acts while it is
 * alive.
 *
 * Nothing here uses a real clock or real randomness. Events due at the same time run in the order
 * in which they were scheduled, so a run is exactly repeatable. The trace hash verifies this.
 */

import type { Timer } from '../../base/clock.ts';
import { Counters } from './counters.ts';
import { EventQueue } from './event-queue.ts';
import type { EventKind, Host, HostEvent, Process } from './host.ts';
import { Trace } from './trace.ts';
import { Violation } from './violation.ts';

/** Maximum events per run: more than ten times what a run needs. */
const EVENTS_MAX = 5_000_000;

/** Events per iteration of the real event loop. An iteration costs about as much as one event. */
const EVENTS_PER_ITERATION = 100;

/** The same for a run that can be paused, where a pause wastes the rest of the iteration. */
const EVENTS_PER_ITERATION_PAUSABLE = 8;

/** The simulated clock, hosts and event scheduler. */
export class World {
  readonly trace: Trace;
  readonly counters: Counters = new Counters();
  readonly hosts: Host[] = [];
  readonly #queue = new EventQueue();
  #nowMs = 0;
  #count = 0;
  #hasEnded = false;
  #isPaused: () => boolean = () => false;
  /** The process of the last event, until its `onSettled` has been called. */
  #unsettled: Process | undefined;
  #failure: { readonly cause: unknown } | undefined;

  /** @param linesMax trace lines per host to show on failure */
  constructor(linesMax: number) {
    this.trace = new Trace(() => this.#nowMs, linesMax);
  }

  /** Simulated milliseconds since the start of the run. */
  get nowMs(): number {
    return this.#nowMs;
  }

  /** The number of events executed so far. */
  get eventCount(): number {
    return this.#count;
  }

  /** True once the run has ended or failed. */
  get hasEnded(): boolean {
    return this.#isOver;
  }

  createHost(name: string): Host {
    const host = { name, number: this.hosts.length + 1, isOn: true };
    this.hosts.push(host);
    return host;
  }

  /**
   * Starts a process on a host.
   *
   * @param onSettled called after each of its events and the promise jobs that the event triggered
   */
  spawn(host: Host, onSettled: () => void = () => {}): Process {
    return { host, onSettled, isDead: false, isFrozen: false, parked: [] };
  }

  /** Kills a process. None of its pending events will run. */
  kill(process: Process): void {
    process.isDead = true;
    process.parked = [];
  }

  freeze(process: Process): void {
    process.isFrozen = true;
  }

  /** Unfreezes a process. Its deferred events run now, in their original order. */
  thaw(process: Process): void {
    process.isFrozen = false;
    const { parked } = process;
    process.parked = [];
    for (const event of parked) this.#queue.reschedule(event, this.#nowMs);
  }

  /**
   * Schedules an event.
   *
   * @param process the owner of the event; undefined for the simulator itself
   */
  after(process: Process | undefined, delayMs: number, kind: EventKind, run: () => void): Timer {
    const event = this.#queue.add(this.#nowMs + Math.max(0, delayMs), process, kind, run);
    return {
      cancel: () => {
        event.isCancelled = true;
      },
    };
  }

  /** The promise form of `after`. It never resolves if the process dies first. */
  pause(process: Process | undefined, delayMs: number, kind: EventKind): Promise<void> {
    return new Promise((resolve) => {
      this.after(process, delayMs, kind, resolve);
    });
  }

  /** Fails the run. Only the first cause is kept. */
  fail(cause: unknown): void {
    this.#failure ??= { cause };
  }

  /** Ends the run. */
  end(): void {
    this.#hasEnded = true;
  }

  /**
   * Runs events until `end` is called or the queue is empty.
   *
   * @param isPaused checked before each event; if true, this call returns and a later one resumes
   * @throws the cause of the run's failure
   */
  async run(isPaused?: () => boolean): Promise<void> {
    this.#isPaused = isPaused ?? (() => false);
    const eventsPerIteration =
      isPaused === undefined ? EVENTS_PER_ITERATION : EVENTS_PER_ITERATION_PAUSABLE;
    // Errors thrown in a detached promise or tick reach no catch block.
    const onUncaught = (cause: unknown): void => this.fail(cause);
    process.on('uncaughtException', onUncaught);
    process.on('unhandledRejection', onUncaught);
    try {
      while (!this.#isOver && !this.#isPaused()) await this.#runSome(eventsPerIteration);
      // Settle the last event's process before the caller can intervene.
      if (!this.#isOver) this.#runOne();
    } finally {
      process.off('uncaughtException', onUncaught);
      process.off('unhandledRejection', onUncaught);
    }
    if (this.#failure !== undefined) throw this.#failure.cause;
  }

  get #isOver(): boolean {
    return this.#hasEnded || this.#failure !== undefined;
  }

  /** Runs up to `eventCount` events in one iteration of the real event loop. */
  #runSome(eventCount: number): Promise<void> {
    return new Promise((resolve) => {
      // Between two immediates, Node runs all ticks and promise jobs that the first one triggered.
      for (let count = 0; count < eventCount; count += 1) setImmediate(this.#runOne);
      setImmediate(resolve);
    });
  }

  readonly #runOne = (): void => {
    try {
      this.#settle();
      if (this.#isOver || this.#isPaused()) return;
      const event = this.#takeDue();
      if (event === undefined) this.end();
      else this.#execute(event);
    } catch (cause) {
      this.fail(cause);
    }
  };

  /** Calls `onSettled` of the last event's process, now that the event's promise jobs have run. */
  #settle(): void {
    const process = this.#unsettled;
    this.#unsettled = undefined;
    if (process?.isDead === false) process.onSettled();
  }

  #takeDue(): HostEvent | undefined {
    for (;;) {
      const event = this.#queue.take();
      if (event === undefined) return undefined;
      const { process, isCancelled } = event;
      if (isCancelled || process?.isDead === true) continue;
      if (process?.isFrozen !== true) return event;
      process.parked.push(event);
    }
  }

  #execute({ process, kind, atMs, run }: HostEvent): void {
    this.#nowMs = atMs;
    this.#count += 1;
    if (this.#count > EVENTS_MAX) throw new Violation('a run ends', `${this.#count} events`);
    this.trace.mix(process?.host.number ?? 0, kind, atMs);
    this.#unsettled = process;
    run();
  }
}
