/** The laboratory: runs the simulator in the browser, to observe a cluster and inject faults. */

import '../main.css';
import './lab.css';
import { effect } from '@preact/signals';
import { render } from 'preact';
import { useEffect } from 'preact/hooks';
import type { LabMessage, LabSnapshot } from '../../../include/laboratory.ts';
import { type Flight, Legend, Ring } from '../cluster-drawing.tsx';
import { ErrorAlert } from '../error-alert.tsx';
import { columnsOf, Logs } from '../log-drawing.tsx';
import { nodeName } from '../member-names.ts';
import { Controls, Progress } from './controls.tsx';
import { ExperimentForm } from './experiment-form.tsx';
import { FaultControls, Messages } from './fault-controls.tsx';
import { Caption, Lessons } from './lessons.tsx';
import { readLink, writeLink } from './link.ts';
import { Player } from './player.ts';

/** Matches if the user prefers reduced motion. */
const reducedMotion: MediaQueryList = matchMedia('(prefers-reduced-motion: reduce)');

function MovingRing({ player }: { player: Player }) {
  const moment = player.shown.value;
  if (moment === undefined) return null;
  const { members, messages, cut, frozen } = moment;
  const atMs = player.atMs.value;
  const { isScene } = player;
  const toggleLink = (one: number, other: number): void => {
    const isCut = cut.some(([low, high]) => low === one && high === other);
    void player.injectFault({ do: isCut ? 'mend' : 'cut', between: [one, other] });
  };
  const choose = (id: number): void => {
    player.chosen.value = id;
  };
  return (
    <Ring
      members={members}
      cut={cut}
      frozen={frozen}
      flights={messages.map((message) => flightOf(message, atMs))}
      chosen={isScene ? undefined : player.chosen.value}
      {...(isScene ? {} : { onMember: choose, onLink: toggleLink })}
    />
  );
}

/** Returns a message's position, which is fixed halfway with reduced motion. */
function flightOf(message: LabMessage, atMs: number): Flight {
  const { id, sentMs, arrivesMs } = message;
  const share = (atMs - sentMs) / Math.max(1, arrivesMs - sentMs);
  const progress = reducedMotion.matches ? 0.5 : Math.min(1, Math.max(0, share));
  return { ...message, key: String(id), progress };
}

/** Number of lines shown, and of moments searched for them. */
const LINES = 9;
const MOMENTS = 300;

function Notes({ player, moment }: { player: Player; moment: LabSnapshot }) {
  if (!player.isScene) return <pre class="notes">{notesUpTo(player, moment).join('\n')}</pre>;
  return (
    <details>
      <summary>The Raft core's trace of this step</summary>
      <pre class="notes">{moment.notes.join('\n')}</pre>
    </details>
  );
}

function Headline({ moment: { members, comment, end } }: { moment: LabSnapshot }) {
  if (end !== undefined) return <h1>{end}</h1>;
  const leaders = members.filter(({ role }) => role === 'leader');
  const newest = leaders.sort((one, other) => other.term - one.term)[0];
  const isWell = newest !== undefined;
  return (
    <>
      <h1 class={`health ${isWell ? 'well' : 'bad'}`}>
        {isWell ? `${nodeName(newest.id)} is the leader in term ${newest.term}.` : 'No leader.'}
      </h1>
      {comment !== undefined && <p>{comment}</p>}
    </>
  );
}

function notesUpTo({ recording }: Player, { atMs }: LabSnapshot): readonly string[] {
  const end = recording.slotAt(atMs) + 1;
  const moments = recording.moments.slice(Math.max(0, end - MOMENTS), end);
  return moments.flatMap(({ notes }) => notes).slice(-LINES);
}

/** Minimum interval between URL updates during playback. Browsers reject much higher rates. */
const URL_INTERVAL_MS = 400;

const player = new Player();

function Laboratory() {
  useEffect(follow, []);
  const moment = player.shown.value;
  return (
    <>
      <header>
        <strong>kvorum</strong>
        <span>Lab</span>
        {/* As a static site, the lab has no web UI to return to. */}
        {location.pathname.endsWith('/ui/lab/') && (
          <a class="back" href="../">
            Back to the cluster
          </a>
        )}
      </header>
      <main>
        <Lessons player={player} />
        {!player.isScene && <ExperimentForm player={player} />}
        <ErrorAlert text={player.errorMessage.value} />
        {moment === undefined ? (
          <p>
            <Progress player={player} />
          </p>
        ) : (
          <>
            <Headline moment={moment} />
            <div class="lab">
              <section>
                <MovingRing player={player} />
                <Legend />
              </section>
              <section>
                <div class="wide">
                  <Logs members={moment.members} columns={columnsOf(innerWidth)} />
                </div>
                <Messages player={player} moment={moment} />
                <Notes player={player} moment={moment} />
              </section>
            </div>
            <Controls player={player} moment={moment}>
              {player.isScene ? (
                <Caption player={player} moment={moment} />
              ) : (
                <FaultControls player={player} moment={moment} />
              )}
            </Controls>
          </>
        )}
      </main>
    </>
  );
}

/** Starts the animation loop and follows the URL. Plays automatically if the URL has no step. */
function follow(): () => void {
  let beforeMs = 0;
  let urlUpdatedMs = 0;
  let frame = requestAnimationFrame(draw);
  const go = (event?: HashChangeEvent): void => {
    // Playback may have rewritten the URL since the event was queued.
    const link = new URL(event?.newURL ?? location.href).hash.slice(1);
    void player.open(readLink(link), !/\bat=/.test(link) && !reducedMotion.matches);
  };
  addEventListener('hashchange', go);
  go();
  const stop = effect(() => {
    if (!player.isPlaying.value) updateUrl();
  });
  return () => {
    stop();
    removeEventListener('hashchange', go);
    cancelAnimationFrame(frame);
  };

  function draw(nowMs: number): void {
    frame = requestAnimationFrame(draw);
    player.play(nowMs - beforeMs);
    beforeMs = nowMs;
    if (!player.isPlaying.value || nowMs - urlUpdatedMs < URL_INTERVAL_MS) return;
    urlUpdatedMs = nowMs;
    updateUrl();
  }
}

/** Updates the URL to the displayed moment. */
function updateUrl(): void {
  const { position, shown, isBusy } = player;
  if (isBusy.value || position.value === undefined || !shown.value) return;
  const { step } = shown.value;
  const interventions = position.value.interventions.filter((one) => one.step <= step);
  history.replaceState(null, '', `#${writeLink({ ...position.value, interventions, step })}`);
}

render(<Laboratory />, document.body);
