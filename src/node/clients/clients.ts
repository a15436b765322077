/** What a member knows of the clients that are connected to it, and how it restricts them. */

import type { Limits } from '../../../include/limits.ts';
import type { MemoryBudget } from '../../../include/memory.ts';
import type { Clock } from '../../base/clock.ts';
import { ResponseTurns } from '../../rpc/connections/response-turns.ts';
import { UnreadReplies } from '../../rpc/connections/unread-replies.ts';
import { Blocks } from './blocks.ts';
import type { TrackedConnection } from './caller.ts';
import { DelayedRequests } from './delayed-requests.ts';
import { Intake } from './intake.ts';
import { LoadMeter } from './load-meter.ts';
import { RateLimits, type RateLimitsOptions } from './rate-limits.ts';
import type { TrackedWatches } from './tracked-watches.ts';

/** Watches, samples or connections that are visited per event-loop iteration. */
const STEP_ITEMS_MAX = 1_000;

/** Watches that are recounted per iteration. Each is looked up among the limits. */
const STEP_RECOUNTS_MAX = 100;

/** The description of a new connection. */
export type NewConnection = Pick<TrackedConnection, 'address' | 'port' | 'protocol' | 'disconnect'>;

/** One member's clients. */
export class Clients {
  readonly connections: Set<TrackedConnection> = new Set();
  readonly watches: Set<TrackedWatches> = new Set();
  readonly blocks: Blocks = new Blocks();
  readonly load: LoadMeter;
  readonly limits: RateLimits;
  readonly delayed: DelayedRequests;
  readonly intake: Intake;
  readonly turns: ResponseTurns;
  readonly unread: UnreadReplies;
  /** Requests rejected because their client was blocked. */
  blockedCount = 0;
  readonly #clock: Clock;
  #serial = 0;

  constructor(options: RateLimitsOptions & { readonly limits: Limits }, memory: MemoryBudget) {
    this.unread = new UnreadReplies(memory);
    this.intake = new Intake(options.clock, memory.requestsBytesMax);
    this.turns = new ResponseTurns(options.clock, { ...options.limits, ...memory });
    this.#clock = options.clock;
    this.load = new LoadMeter(options.clock.nowMs());
    // Limited clients must leave room for the requests of others.
    this.delayed = new DelayedRequests(options.clock, memory.requestsBytesMax / 2);
    this.limits = new RateLimits(options, () =>
      this.runInSteps(this.#recountWatches(), () => {}, STEP_RECOUNTS_MAX),
    );
  }

  /** Lists a connection until it is deleted from `connections`. */
  open({ address, port, protocol, disconnect }: NewConnection): TrackedConnection {
    this.#serial += 1;
    const connection = {
      serial: this.#serial,
      address,
      port,
      protocol,
      disconnect,
      openedMs: this.#clock.nowMs(),
      user: '',
      caller: undefined,
      requestCount: 0,
      watchCount: 0,
    };
    this.connections.add(connection);
    return connection;
  }

  /** Call it several times per second. */
  tick(nowMs: number): void {
    this.load.tick(nowMs);
    this.blocks.expire(nowMs);
    this.unread.tick();
    this.intake.tick(nowMs);
  }

  /** Runs work that yields after each item, without delaying requests. It starts at once. */
  runInSteps<Result>(
    work: Generator<void, Result>,
    then: (result: Result) => void,
    itemsMax: number = STEP_ITEMS_MAX,
  ): void {
    for (let count = 0; count < itemsMax; count += 1) {
      const step = work.next();
      if (step.done === true) return then(step.value);
    }
    this.#clock.soon(() => this.runInSteps(work, then, itemsMax));
  }

  *#recountWatches(): Generator<void, void> {
    for (const watches of this.watches) {
      for (const [watchId, caller] of watches.callers) yield watches.recount(watchId, caller);
    }
  }
}
