/**
 * Runs a control's action, one at a time, and then refreshes the page's polled data.
 *
 * Only the latest action's error is shown. It goes away with the next action, with its control or,
 * if an outage caused it, with that outage.
 */

import { computed, effect, type ReadonlySignal, signal, useSignal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { isTransient } from './api-client.ts';
import { route } from './navigation.ts';
import { recoveryCount } from './node-state.ts';
import { refreshAll } from './polled.ts';

export type Action = {
  /** Runs `work` unless an earlier run is in flight. Resolves to true if it succeeded. */
  readonly run: (work: () => Promise<unknown>) => Promise<boolean>;
  readonly isRunning: ReadonlySignal<boolean>;
  /** Empty if there is no error. */
  readonly errorMessage: ReadonlySignal<string>;
};

/** The latest error. It has no control if the user left that control before the action failed. */
const failure = signal<{ readonly control?: object; readonly cause: Error } | undefined>(undefined);

effect(() => {
  void recoveryCount.value;
  if (isTransient(failure.peek()?.cause)) failure.value = undefined;
});
effect(() => {
  void route.value;
  if (failure.peek()?.control === undefined) failure.value = undefined;
});

function errorOf(control: object | undefined): ReadonlySignal<string> {
  return computed(() => (failure.value?.control === control && failure.value?.cause.message) || '');
}

/** The error of an action whose control is no longer on the page; empty if there is none. */
export const strayErrorMessage = errorOf(undefined);

export function useAction(): Action {
  const isRunning = useSignal(false);
  const control = useMemo(() => ({ isShown: true }), []);
  const errorMessage = useMemo(() => errorOf(control), []);
  useEffect(
    () => () => {
      control.isShown = false;
    },
    [],
  );
  const run: Action['run'] = async (work) => {
    if (isRunning.value) return false;
    isRunning.value = true;
    failure.value = undefined;
    try {
      await work();
      return true;
    } catch (cause) {
      failure.value = { cause: cause as Error, ...(control.isShown && { control }) };
      return false;
    } finally {
      isRunning.value = false;
      void refreshAll();
    }
  };
  return { run, isRunning, errorMessage };
}
