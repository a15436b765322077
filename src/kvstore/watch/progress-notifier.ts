/**
 * Progress notifications. Each round sends the current revision to the synced watches that
 * requested notifications and got no events since the last round. A large round runs in steps.
 */

import { type Cohort, canDeliver, STEP_WATCHES_MAX, type Watch } from './watch-state.ts';

/** The watches that requested progress notifications. */
export class ProgressNotifier {
  readonly #watches = new Set<Watch>();
  /** The round in progress. */
  #round: Iterator<Watch, undefined> | undefined;

  /** Whether a round is in progress. */
  get isInProgress(): boolean {
    return this.#round !== undefined;
  }

  add(watch: Watch): void {
    this.#watches.add(watch);
  }

  delete(watch: Watch): void {
    this.#watches.delete(watch);
  }

  /** Starts a round, unless one is in progress. */
  begin(): void {
    this.#round ??= this.#watches.values();
  }

  /** Notifies the round's next watches. @param live the cohort of synced watches */
  step(live: Cohort): void {
    for (let count = 0; count < STEP_WATCHES_MAX && this.#round !== undefined; count += 1) {
      const watch = this.#round.next().value;
      if (watch === undefined) this.#round = undefined;
      else notifyProgress(watch, live);
    }
  }
}

function notifyProgress(watch: Watch, live: Cohort): void {
  const { stream, group, hasRecentEvents, nextMain } = watch;
  watch.hasRecentEvents = false;
  const isInSync = group?.cohort === live && nextMain <= live.main;
  if (!isInSync || hasRecentEvents || stream.isClosed || !canDeliver(stream)) return;
  stream.sink.progress(watch.id, live.main - 1);
}
