/** Collects the events of a watch, and waits for a given revision. */

import { until } from '../wait.ts';
import type { Answer } from './steps.ts';

/** An expected event counts as lost after this time. */
const LOST_MS = 60_000;

/** An event as plain data. */
export type Event = {
  readonly kind: 'put' | 'delete';
  readonly kv: { readonly modRevision: number };
};

/** Events of one watch, in the order they came. */
export class EventLog {
  readonly #events: Event[] = [];
  #end: Answer | undefined = undefined;
  /** A revision whose events were split across batches. */
  #tornRevision = 0;

  /** Adds one batch of events. */
  add(events: readonly Event[]): void {
    const last = this.#events.at(-1)?.kv.modRevision ?? 0;
    if (events[0]?.kv.modRevision === last) this.#tornRevision = last;
    this.#events.push(...events);
  }

  /** Records that the server ended the watch. */
  end(why: Answer): void {
    this.#end = why;
  }

  /** All events up to a revision, once one of that revision or a later one has come. */
  async until(revision: number): Promise<Answer> {
    const isLost = await until(() => this.#isThere(revision), { timeoutMs: LOST_MS }).then(
      () => false,
      () => true,
    );
    const events = this.#events.filter((event) => event.kv.modRevision <= revision);
    return {
      events,
      ...(this.#end === undefined ? {} : { end: this.#end }),
      ...(this.#tornRevision === 0 ? {} : { tornRevision: this.#tornRevision }),
      ...(isLost ? { lost: `nothing of revision ${revision} came` } : {}),
    };
  }

  #isThere(revision: number): boolean {
    const last = this.#events.at(-1)?.kv.modRevision ?? 0;
    return this.#end !== undefined || last >= revision;
  }
}
