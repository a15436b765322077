/**
 * Progress notifications. Each round sends the current revision to the synced watches that
 * requested notifications and got no events since the last round. A large round runs in steps.
 *
 * A stream that is full gets its notifications when it drains. Large reads can keep a gateway's
 * stream full most of the time, and its watches would otherwise miss most rounds.
 */

import {
  type Cohort,
  canDeliver,
  STEP_WATCHES_MAX,
  type StreamState,
  type Watch,
} from './watch-state.ts';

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
    watch.stream.unnotified.delete(watch);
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

  /** Sends one step of the notifications that a full stream missed. The next round has the rest. */
  resume(stream: StreamState, live: Cohort): void {
    if (stream.unnotified.size === 0) return;
    const missed = [...stream.unnotified].slice(0, STEP_WATCHES_MAX);
    stream.unnotified.clear();
    for (const watch of missed) notifyProgress(watch, live);
  }
}

function notifyProgress(watch: Watch, live: Cohort): void {
  const { stream, group, hasRecentEvents, nextMain } = watch;
  watch.hasRecentEvents = false;
  const isInSync = group?.cohort === live && nextMain <= live.main;
  if (!isInSync || hasRecentEvents || stream.isClosed) return;
  if (canDeliver(stream)) stream.sink.progress(watch.id, live.main - 1);
  else stream.unnotified.add(watch);
}
