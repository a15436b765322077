/** The live Raft page: members, their messages and their logs, live or replayed. */

import { type Signal, useSignal } from '@preact/signals';
import { useEffect } from 'preact/hooks';
import type { RaftView } from '../../../include/raft-view.ts';
import { readStream } from '../api-client.ts';
import { Legend, Ring } from '../cluster-drawing.tsx';
import { ErrorAlert } from '../error-alert.tsx';
import { showNumber } from '../format.ts';
import { columnsOf, Logs } from '../log-drawing.tsx';
import { nodeName, readClusterView } from '../member-names.ts';
import { unreachableSinceMs } from '../node-state.ts';
import { usePolled } from '../polled.ts';
import { Faults } from './faults.tsx';
import { leaderOf, RaftHistory } from './history.ts';
import { type InjectFaults, injectFaults } from './inject-faults.ts';
import { type Playback, ReplayBar } from './replay-bar.tsx';
import { Tour } from './tour.tsx';
import { TOUR_MEMBERS_MIN } from './tour-steps.ts';
import './raft.css';

/** The animation lags by this much, so that the next view has already arrived. */
const BEHIND_MS = 250;

/** Delay before reconnecting to an unresponsive node. */
const RECONNECT_MS = 1_000;

/** The age at which a view is no longer current. Views normally arrive five times per second. */
const OVERDUE_MS = 5_000;

const WAITING = 'Waiting for the members to report their state.';

/** Poll interval for the members' names, which the Raft views do not carry. */
const NAMES_POLL_MS = 10_000;

/** Minimum interval between frames, normally and with reduced motion. */
const DRAW_MS = 40;
const DRAW_STILL_MS = 500;
const REDUCED_MOTION = matchMedia('(prefers-reduced-motion: reduce)');

/** Module-level, so that it survives navigation to other pages. */
const history = new RaftHistory();

export function LiveRaft() {
  /** Why no views arrive; empty while they do. */
  const trouble = useSignal(WAITING);
  const shown = useSignal<RaftView | undefined>(undefined);
  const newestMs = useSignal(history.views.at(-1)?.atMs ?? 0);
  const playing: Playback = { atMs: useSignal(0), speed: useSignal<number | undefined>(undefined) };
  usePolled(NAMES_POLL_MS, readClusterView);
  useEffect(() => listen(newestMs, trouble), []);
  useEffect(() => play(playing, shown), []);
  const chosen = useSignal<number | undefined>(undefined);
  const faultError = useSignal('');
  // Not an Action, which would drop a repair while the fault that it ends delays the page's polls.
  const onBreak: InjectFaults = (...faults) => {
    faultError.value = '';
    injectFaults(...faults).catch((cause: Error) => {
      faultError.value = cause.message;
    });
  };
  const view = shown.value;
  const isReachable = unreachableSinceMs.value === undefined;
  const alert = <ErrorAlert text={isReachable && trouble.value !== WAITING ? trouble.value : ''} />;
  if (view === undefined) {
    return <main>{trouble.value === WAITING ? <p class="quiet">{WAITING}</p> : alert}</main>;
  }
  const isNow = playing.speed.value === undefined;
  // The animation lags, so it still draws an old view when the first one after a gap arrives.
  const isRecent = trouble.value === '' && newestMs.value - view.atMs < OVERDUE_MS;
  // A gateway whose node is down may know no other member.
  const isCurrent =
    isReachable && isRecent && view.members.some(({ role }) => role !== 'unreachable');
  const canInjectFaults = isNow && view.faults !== undefined;
  return (
    <main>
      {isCurrent || !isNow ? (
        <h1 class={leaderOf(view) ? 'health well' : 'health bad'}>{headline(view)}</h1>
      ) : (
        <h1 class="health warning">The current leader is unknown.</h1>
      )}
      {alert}
      <div class={isCurrent || !isNow ? 'live' : 'live outdated'}>
        {canInjectFaults && view.members.length >= TOUR_MEMBERS_MIN && <Tour view={view} />}
        <div class="ringed">
          <MovingRing
            playing={playing}
            chosen={chosen}
            canInjectFaults={canInjectFaults}
            onBreak={onBreak}
          />
          <Legend />
          <LastSecond view={view} />
          <ErrorAlert text={faultError.value} />
        </div>
        <div class="wide">
          <Logs members={view.members} columns={columnsOf(innerWidth)} />
        </div>
        {canInjectFaults && <Faults view={view} chosen={chosen} onBreak={onBreak} />}
      </div>
      <ReplayBar
        history={history}
        playing={playing}
        newestMs={newestMs.value}
        isCurrent={isCurrent}
      />
    </main>
  );
}

function headline(view: RaftView): string {
  const leader = leaderOf(view);
  const isChanging = history.outgoingAt(view.atMs).length > 0;
  const change = isChanging ? ' Membership is changing (joint consensus).' : '';
  return leader === undefined
    ? 'No leader.'
    : `${nodeName(leader.id)} is the leader in term ${leader.term}.${change}`;
}

function LastSecond({ view }: { readonly view: RaftView }) {
  const { messageCount, readRounds } = history.lastSecond(view.atMs);
  return (
    <p class="quiet last-second">
      Last second: messages {showNumber(messageCount)}, read rounds {showNumber(readRounds)}
    </p>
  );
}

type MovingRingProps = {
  readonly playing: Playback;
  readonly chosen: Signal<number | undefined>;
  readonly canInjectFaults: boolean;
  readonly onBreak: InjectFaults;
};

/** Draws the animated ring, the only component that renders on every frame. */
function MovingRing({ playing, chosen, canInjectFaults, onBreak }: MovingRingProps) {
  const atMs = playing.atMs.value;
  const view = history.at(atMs);
  if (view === undefined) return null;
  const { cut = [], frozen = [] } = view.faults ?? {};
  const outgoing = history.outgoingAt(atMs);
  const members = view.members.map((member) => {
    const { electionLeftMs } = member;
    if (electionLeftMs === undefined) return { ...member, outgoing };
    return { ...member, outgoing, electionLeftMs: electionLeftMs - (atMs - view.atMs) };
  });
  const toggleLink = (a: number, b: number): void => {
    const isCut = cut.some(([low, high]) => low === a && high === b);
    onBreak({ kind: isCut ? 'mend' : 'cut', between: [a, b] });
  };
  const choose = (id: number): void => {
    chosen.value = id;
  };
  return (
    <Ring
      members={members}
      cut={cut}
      frozen={frozen}
      flights={history.flightsAt(atMs, REDUCED_MOTION.matches)}
      chosen={canInjectFaults ? chosen.value : undefined}
      {...(canInjectFaults ? { onMember: choose, onLink: toggleLink } : {})}
    />
  );
}

/** Streams views from the node while the page is visible. */
function listen(newestMs: Signal<number>, trouble: Signal<string>): () => void {
  let reading = new AbortController();
  let timer: ReturnType<typeof setTimeout>;
  let overdue: ReturnType<typeof setTimeout>;
  const wait = (): void => {
    trouble.value ||= WAITING;
  };
  const onView = (view: RaftView): void => {
    trouble.value = '';
    history.add(view);
    newestMs.value = view.atMs;
    clearTimeout(overdue);
    overdue = setTimeout(wait, OVERDUE_MS);
  };
  const read = async (): Promise<void> => {
    reading = new AbortController();
    const { signal } = reading;
    try {
      await readStream('live', [], onView, signal);
    } catch (cause) {
      if (!signal.aborted) trouble.value = (cause as Error).message;
    }
    if (!signal.aborted) timer = setTimeout(read, RECONNECT_MS);
  };
  const stop = (): void => {
    reading.abort();
    clearTimeout(timer);
    clearTimeout(overdue);
    wait();
  };
  const onVisibilityChange = (): void => {
    stop();
    if (!document.hidden) void read();
  };
  document.addEventListener('visibilitychange', onVisibilityChange);
  onVisibilityChange();
  return () => {
    document.removeEventListener('visibilitychange', onVisibilityChange);
    stop();
  };
}

/** Starts the animation loop that advances the displayed time. */
function play({ atMs, speed }: Playback, shown: Signal<RaftView | undefined>): () => void {
  let beforeMs = 0;
  let newest: RaftView | undefined;
  let newestMs = 0;
  const draw = (nowMs: number): void => {
    frame = requestAnimationFrame(draw);
    const elapsedMs = nowMs - beforeMs;
    const last = history.views.at(-1);
    if (elapsedMs < (REDUCED_MOTION.matches ? DRAW_STILL_MS : DRAW_MS) || last === undefined)
      return;
    beforeMs = nowMs;
    if (last !== newest) newestMs = nowMs;
    newest = last;
    const liveMs = last.atMs + Math.min(BEHIND_MS, nowMs - newestMs) - BEHIND_MS;
    const wantedMs = speed.value === undefined ? liveMs : atMs.value + elapsedMs * speed.value;
    if (wantedMs >= liveMs) speed.value = undefined;
    // Do not jump back slightly when a view arrives early.
    const isEarly = liveMs < atMs.value && liveMs > atMs.value - BEHIND_MS;
    if (speed.value !== undefined) atMs.value = wantedMs;
    else if (!isEarly) atMs.value = liveMs;
    shown.value = history.at(atMs.value);
  };
  let frame = requestAnimationFrame(draw);
  return () => cancelAnimationFrame(frame);
}
