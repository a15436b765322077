/** The tour's panel. A click starts each step, which is ticked off once it is complete. */

import { signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { RaftView } from '../../../include/raft-view.ts';
import { Trouble } from '../trouble.tsx';
import { breakIt } from './break-it.ts';
import { TOUR } from './tour-steps.ts';

const END =
  'What a majority holds is never lost, whoever dies or is cut off. Of what it does not hold, ' +
  'nobody was told that it is there.';

/** The current step and the view when it started. Both survive navigation to other pages. */
const place = signal(0);
const before = signal<RaftView | undefined>(undefined);

export function Tour({ view }: { readonly view: RaftView }) {
  const trouble = useSignal('');
  useEffect(() => {
    const isDone = before.value && TOUR[place.value]?.hasHappened(view, before.value);
    if (isDone !== true) return;
    before.value = undefined;
    trouble.value = '';
    place.value += 1;
  }, [view]);
  const step = TOUR[place.value];
  // A request may succeed although its response is lost, so a completed step is still ticked off.
  const isPlaying = before.value !== undefined && trouble.value === '';
  const faults = step?.begin(view) ?? [];
  const startOver = (): void => {
    before.value = undefined;
    place.value = 0;
  };
  const play = (): void => {
    before.value = view;
    trouble.value = '';
    breakIt(...faults).catch((cause: Error) => {
      trouble.value = cause.message;
    });
  };
  return (
    <section class="tour" aria-label="Tour">
      <ol>
        {TOUR.map(({ title }, slot) => (
          <li
            key={title}
            title={title}
            class={slot < place.value ? 'done' : ''}
            aria-current={slot === place.value ? 'step' : undefined}
          >
            {slot + 1}
          </li>
        ))}
      </ol>
      <h2>{step?.title ?? 'That was Raft'}</h2>
      <p aria-live="polite">{step?.watch ?? END}</p>
      <div class="row">
        {step !== undefined && (
          <button
            type="button"
            class="main"
            disabled={isPlaying || faults.length === 0}
            onClick={play}
          >
            {isPlaying ? 'Watch …' : 'Play this step'}
          </button>
        )}
        {(place.value > 0 || isPlaying) && (
          <button type="button" onClick={startOver}>
            Start over
          </button>
        )}
      </div>
      <Trouble text={trouble.value} />
    </section>
  );
}
