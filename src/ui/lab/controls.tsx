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

/** Says how far the simulator has come on its way to the moment that is being opened. */
export function Progress({ player: { replayedStep, position } }: { player: Player }) {
  const [done, all] = [replayedStep.value, position.value?.step ?? 0];
  const share = done > 0 && done < all ? ` ${Math.floor((100 * done) / all)} %` : '';
  return <span role="status">Simulating…{share}</span>;
}

function Moment({ player, moment }: Omit<ControlsProps, 'children'>) {
  return (
    <>
      {!player.isScene && `${(moment.atMs / 1_000).toFixed(3)} s, `}step {moment.step}, run{' '}
      <code>{moment.hash}</code>
    </>
  );
}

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
          {isBusy.value ? <Progress player={player} /> : <Moment player={player} moment={moment} />}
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
