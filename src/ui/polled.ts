/** A value that is polled while the page is visible, and that knows whether it is current. */

import { computed, type ReadonlySignal, signal } from '@preact/signals';
import { createContext } from 'preact';
import { useContext, useEffect, useMemo } from 'preact/hooks';
import { showMoment } from './format.ts';
import { unreachableSinceMs } from './node-state.ts';

/** The time after which a value is stale if its poll has not returned. The poll continues. */
const OVERDUE_MS = 5_000;

export type Polled<Value> = {
  /** The last value read; undefined before the first response. */
  readonly value: ReadonlySignal<Value | undefined>;
  /** True if there is a value, and it may no longer hold. */
  readonly isStale: ReadonlySignal<boolean>;
  /** Why polling fails, with the value's time. Empty if the page's banner gives the reason. */
  readonly errorMessage: ReadonlySignal<string>;
  /** Polls immediately. */
  readonly refresh: () => Promise<void>;
};

/** Provides the browser's wall-clock time, in Unix milliseconds. */
export const WallClock = createContext<() => number>(() => 0);

const shown = signal<readonly Polled<unknown>[]>([]);

/** True if any polled value on the page is stale. */
export const isAnyStale = computed(() => shown.value.some(({ isStale }) => isStale.value));

/** Polls every value on the page immediately. */
export async function refreshAll(): Promise<void> {
  await Promise.all(shown.value.map(({ refresh }) => refresh()));
}

/** Polls `read`, waiting `periodMs` after each poll, so that scheduled polls never overlap. */
export function usePolled<Value>(periodMs: number, read: () => Promise<Value>): Polled<Value> {
  const wallMs = useContext(WallClock);
  const polled = useMemo(() => createPolled(periodMs, read, wallMs), []);
  useEffect(() => {
    let timer: ReturnType<typeof setTimeout>;
    let isShown = true;
    const poll = async () => {
      if (!document.hidden) await polled.refresh();
      if (isShown) timer = setTimeout(poll, periodMs);
    };
    const catchUp = (): void => void (document.hidden || polled.refresh());
    void poll();
    document.addEventListener('visibilitychange', catchUp);
    shown.value = [...shown.value, polled];
    return () => {
      isShown = false;
      clearTimeout(timer);
      document.removeEventListener('visibilitychange', catchUp);
      shown.value = shown.value.filter((each) => each !== polled);
    };
  }, []);
  return polled;
}

function createPolled<Value>(
  periodMs: number,
  read: () => Promise<Value>,
  wallMs: () => number,
): Polled<Value> {
  const value = signal<Value | undefined>(undefined);
  const failure = signal('');
  let readMs = Number.POSITIVE_INFINITY;
  let startedCount = 0;
  let settledTurn = 0;
  const refresh = async (): Promise<void> => {
    const turn = ++startedCount;
    const reportOverdue = (): void => {
      if (turn > settledTurn) failure.value ||= 'Waiting for the node.';
    };
    // A hidden tab does not poll, so its value is old when it is shown again.
    if (wallMs() - readMs > periodMs + OVERDUE_MS) reportOverdue();
    const timer = setTimeout(reportOverdue, OVERDUE_MS);
    const [result] = await Promise.allSettled([read()]);
    clearTimeout(timer);
    // A slow response must not replace a later one.
    if (turn < settledTurn) return;
    settledTurn = turn;
    if (result.status === 'fulfilled') [value.value, readMs] = [result.value, wallMs()];
    failure.value = result.status === 'fulfilled' ? '' : (result.reason as Error).message;
  };
  const isUnreachable = (): boolean => unreachableSinceMs.value !== undefined;
  const isStale = computed(
    () => value.value !== undefined && (failure.value !== '' || isUnreachable()),
  );
  const errorMessage = computed(() => {
    if (failure.value === '' || isUnreachable()) return '';
    if (value.value === undefined) return failure.value;
    return `${failure.value} The data shown is from ${showMoment(readMs)}.`;
  });
  return { value, isStale, errorMessage, refresh };
}
