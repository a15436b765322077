/** One cell of the event table: a subject with its own client and namespace. */

import { getEventListeners } from 'node:events';
import { type HeldLease, KvorumError } from '../../../../src/client/library.ts';
import { runtimeOf } from '../../../../src/client/operations/runtime.ts';
import type { Actor, Stage } from './stage.ts';
import { type Cell, type Subject, TTL_SECONDS } from './subjects.ts';

/** A run of one subject. */
export class Trial {
  readonly actor: Actor;
  readonly subject: Subject;
  readonly stopping = new AbortController();
  readonly received: unknown[] = [];
  /** `running`, `ok`, `early` (returned before it was unblocked), `aborted` or an error. */
  outcome = 'running';
  isAcquired = false;
  readonly #stage: Stage;
  readonly #path: string;
  readonly #finish: Promise<void>;
  #resolveFinish = (): void => {};
  #isUnblocked = false;
  #lease: HeldLease | undefined;

  constructor(stage: Stage, actor: Actor, subject: Subject) {
    this.#stage = stage;
    this.actor = actor;
    this.subject = subject;
    this.#path = `/cell${stage.actors.indexOf(actor)}`;
    this.#finish = new Promise((resolve) => {
      this.#resolveFinish = resolve;
    });
  }

  get cell(): Cell {
    return {
      client: this.actor.client.namespace(`${this.#path}/`),
      admin: this.#stage.admin.namespace(`${this.#path}/`),
      path: this.#path,
      hold: this.#lease ? { lease: this.#lease } : { ttlSeconds: TTL_SECONDS },
      signal: this.stopping.signal,
      finish: this.#finish,
      received: this.received,
      onAcquired: () => {
        this.isAcquired = true;
      },
    };
  }

  async prepare(): Promise<void> {
    const { subject, actor } = this;
    await actor.client.put('session', '');
    if (subject.sharesLease) this.#lease = await actor.client.holdLease(TTL_SECONDS);
    await subject.prepare?.(this.cell);
  }

  start(): void {
    this.subject.run(this.cell).then(
      () => {
        this.outcome = this.#isUnblocked ? 'ok' : 'early';
      },
      (error: unknown) => {
        this.outcome = error === this.stopping.signal.reason ? 'aborted' : causeOf(error);
      },
    );
  }

  async unblock(): Promise<void> {
    this.#isUnblocked = true;
    await this.subject.unblock?.(this.cell);
    this.#resolveFinish();
  }

  /** Closes the client, and returns what the subject has left behind. */
  async end(): Promise<string[]> {
    const { client, timers, sockets } = this.actor;
    const { kvs } = await this.cell.admin.range('', { prefix: true });
    const { closed, cleanUps } = runtimeOf(client);
    const signals = [this.stopping.signal, closed, this.#lease?.lost ?? closed];
    const left = {
      keys: kvs.filter(({ lease }) => lease !== 0n).length,
      listeners: signals.flatMap((signal) => getEventListeners(signal, 'abort')).length,
      cleanUps: cleanUps.size,
      timers: 0,
      sockets: 0,
    };
    if (this.#lease?.lost.aborted === false) await this.#lease.release();
    // An idle client stops its timers, unless it still has a watch or a request.
    await this.#stage.sleep(1_500);
    left.timers = timers.size;
    await client.close();
    await this.#stage.sleep(1_500);
    left.timers += timers.size;
    left.sockets = sockets.filter(({ destroyed }) => !destroyed).length;
    return Object.entries(left).flatMap(([name, count]) => (count > 0 ? `${count} ${name}` : []));
  }
}

/** Returns the code of the innermost KvorumError. */
function causeOf(error: unknown): string {
  if (!(error instanceof KvorumError)) return String(error);
  return error.cause instanceof KvorumError ? causeOf(error.cause) : String(error.codeName);
}
