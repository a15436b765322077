/** A timeline of the last ten minutes that shows the leaders. The user can rewind and replay. */

import type { Signal } from '@preact/signals';
import { termClass } from '../log-drawing.tsx';
import { HISTORY_MS, type RaftHistory } from './history.ts';

/** Milliseconds that an arrow key moves. */
const STEP_MS = 100;

/** The playback state. */
export type Playback = {
  /** The displayed time, on the node's clock. */
  readonly atMs: Signal<number>;
  /** Playback speed: 0 is paused, and undefined is live. */
  readonly speed: Signal<number | undefined>;
};

type ReplayBarProps = {
  readonly history: RaftHistory;
  readonly playing: Playback;
  readonly newestMs: number;
  /** False if the newest view may no longer hold. */
  readonly isCurrent: boolean;
};

export function ReplayBar({ history, playing, newestMs, isCurrent }: ReplayBarProps) {
  const { atMs, speed } = playing;
  const firstMs = Math.max(history.views[0]?.atMs ?? newestMs, newestMs - HISTORY_MS);
  const lengthMs = Math.max(1, newestMs - firstMs);
  const isNow = speed.value === undefined;
  const present = isCurrent ? 'Showing the live state.' : 'Showing the last known state.';
  const pull = (event: Event): void => {
    speed.value = 0;
    atMs.value = newestMs + Number((event.target as HTMLInputElement).value);
  };
  const setSpeed = (to: number | undefined) => () => {
    speed.value = to;
  };
  const button = (name: string, to: number | undefined) => (
    <button type="button" aria-pressed={speed.value === to} onClick={setSpeed(to)}>
      {name}
    </button>
  );
  return (
    <section class="strip" aria-label="The last ten minutes">
      <svg viewBox="0 0 1000 20" preserveAspectRatio="none" aria-hidden="true">
        {history.eras.map(({ fromMs, leader, term }, slot) => {
          const from = Math.max(fromMs, firstMs);
          const to = history.eras[slot + 1]?.fromMs ?? newestMs;
          return (
            <rect
              key={fromMs}
              class={leader === undefined ? 'nobody' : termClass(term)}
              x={((from - firstMs) / lengthMs) * 1000}
              width={Math.max(0, ((to - from) / lengthMs) * 1000)}
              height={20}
            />
          );
        })}
      </svg>
      <input
        type="range"
        aria-label="Playback position"
        aria-valuetext={isNow ? 'now' : showAgo(newestMs - atMs.value)}
        min={-Math.ceil(lengthMs / STEP_MS) * STEP_MS}
        max={0}
        step={STEP_MS}
        value={isNow ? 0 : atMs.value - newestMs}
        onInput={pull}
      />
      <div class="row">
        {button('Live', undefined)}
        {button('Pause', 0)}
        {button('Play', 1)}
        {button('Slow motion', 0.2)}
        <span class="quiet">{isNow ? present : `${showAgo(newestMs - atMs.value)} ago`}</span>
      </div>
    </section>
  );
}

function showAgo(ms: number): string {
  const seconds = Math.max(0, ms / 1_000);
  return seconds < 60
    ? `${seconds.toFixed(1)} s`
    : `${Math.floor(seconds / 60)} min ${Math.floor(seconds % 60)} s`;
}
