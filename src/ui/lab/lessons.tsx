/** The ordered list of lessons, the summary of the open one, and the caption of its step. */

import type { LabSnapshot } from '../../../include/laboratory.ts';
import type { Player } from './player.ts';

const linkOf = (name: string): string => `#scene=${name}&at=1`;

/** Returns the open scene's name, and its lesson and the next one if it is a lesson. */
function openLesson({ position, scenes }: Player) {
  const experiment = position.value?.experiment;
  const scene = experiment?.kind === 'scene' ? experiment.name : '';
  const slot = scenes.value.findIndex(({ name }) => name === scene);
  const [lesson, next] = slot < 0 ? [] : scenes.value.slice(slot);
  return { scene, lesson, next };
}

/** Explains the displayed step of a scene, and says so if it is the last. */
export function Caption({ player, moment }: { player: Player; moment: LabSnapshot }) {
  const { scene, next } = openLesson(player);
  return (
    <p class="caption" role="status">
      {moment.caption}{' '}
      {player.isAtEnd && (
        <>
          <strong>This lesson has ended.</strong> <a href={linkOf(scene)}>Start again</a>
          {next !== undefined && (
            <>
              , or continue with <a href={linkOf(next.name)}>{next.title}</a>
            </>
          )}
          .
        </>
      )}
    </p>
  );
}

export function Lessons({ player }: { player: Player }) {
  const { scene, lesson, next } = openLesson(player);
  return (
    <nav class="lessons" aria-label="Lessons">
      <ol>
        {player.scenes.value.map(({ name, title }, at) => (
          <li key={name}>
            <a href={linkOf(name)} aria-current={name === scene ? 'step' : undefined}>
              {at + 1}. {title}
            </a>
          </li>
        ))}
        <li>
          <a href="#members=3&seed=1" aria-current={player.isScene ? undefined : 'step'}>
            Your own cluster
          </a>
        </li>
      </ol>
      {lesson !== undefined && (
        <p>
          {lesson.summary} Press Step or Play.{' '}
          {next !== undefined && <a href={linkOf(next.name)}>Next lesson</a>}
        </p>
      )}
    </nav>
  );
}
