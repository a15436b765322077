/** Playback controls: play, step, speed and rewind. */

import type { ComponentChildren } from 'preact';
import type { LabSnapshot } from '../../../include/laboratory.ts';
import type { Player } from './player.ts';

/** Simulated seconds per real second. */
const SPEEDS = [0.02, 0.1, 0.25, 1, 5];

type ControlsProps = {
  readonly player: Player;
  readonly moment: LabSnapshot;
  /** Shown above the buttons, so that it stays in view with them. */
  readonly children: ComponentChildren;
};

export function Controls({ player, moment, children }: ControlsProps) {
  const { recording, isPlaying, isBusy, isAtEnd, speed } = player;
  const lastMs = recording.last?.atMs ?? 0;
  const firstMs = recording.moments[0]?.atMs ?? 0;
  const toggle = (): void => {
    isPlaying.value = !isPlaying.value;
  };
  return (
    <section class="controls" aria-label="Playback controls">
      {children}
      <div class="row">
        <button type="button" class="main" onClick={toggle} disabled={isBusy.value || isAtEnd}>
          {isPlaying.value ? 'Pause' : 'Play'}
        </button>
        <button type="button" onClick={() => void player.step(-1)}>
          Back
        </button>
        <button type="button" onClick={() => void player.step(1)} disabled={isAtEnd}>
          Step
        </button>
        <label>
          Speed{' '}
          <select
            value={speed.value}
            onChange={({ currentTarget }) => {
              speed.value = Number(currentTarget.value);
            }}
          >
            {SPEEDS.map((one) => (
              <option key={one} value={one}>
                {one}
              </option>
            ))}
          </select>
        </label>
        <span class="moment">
          {!player.isScene && `${(moment.atMs / 1_000).toFixed(3)} s, `}step {moment.step}, run{' '}
          <code>{moment.hash}</code>
        </span>
      </div>
      <input
        type="range"
        aria-label="Playback position"
        min={firstMs}
        max={lastMs}
        step="any"
        value={player.atMs.value}
        onInput={({ currentTarget }) => player.slideTo(Number(currentTarget.value))}
      />
    </section>
  );
}
