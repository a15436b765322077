/**
 * Runs a control's action, one at a time, and then refreshes the page's polled data.
 *
 * Only the latest action's outcome is shown. It goes away with the next action, with its control
 * or, if an outage or a fence caused an error, with that cause.
 */

import { computed, effect, type ReadonlySignal, signal, useSignal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import { isTransient } from './api-client.ts';
import { useLeaving } from './leaving.ts';
import { route } from './navigation.ts';
import { isReadOnly, recoveryCount } from './node-state.ts';
import { refreshAll } from './polled.ts';

export type Action = {
  /** Runs `work` unless an earlier run is in flight. Resolves to true if it succeeded. */
  readonly run: (work: () => Promise<unknown>) => Promise<boolean>;
  readonly isRunning: ReadonlySignal<boolean>;
  /** Empty if there is no error. */
  readonly errorMessage: ReadonlySignal<string>;
  /** Empty unless this is the latest action, and it has succeeded. */
  readonly resultMessage: ReadonlySignal<string>;
};

/** The latest error. It has no control if the user left that control before the action failed. */
const failure = signal<{ readonly control?: object; readonly cause: Error } | undefined>(undefined);

/** The control of the latest action, if that has succeeded. */
const succeeded = signal<object | undefined>(undefined);

function isFromFence(cause: Error | undefined): boolean {
  return cause?.message.includes('fenced or a read-only copy') === true;
}

/** Removes the latest error if an outage caused it. */
export function dismissOutageError(): void {
  if (isTransient(failure.peek()?.cause)) failure.value = undefined;
}

effect(() => {
  void recoveryCount.value;
  dismissOutageError();
});
effect(() => {
  if (!isReadOnly.value && isFromFence(failure.peek()?.cause)) failure.value = undefined;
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

/** @param result the message after a success */
export function useAction(result = ''): Action {
  const isRunning = useSignal(false);
  const control = useLeaving();
  const errorMessage = useMemo(() => errorOf(control), []);
  const resultMessage = useMemo(
    () => computed(() => (succeeded.value === control ? result : '')),
    [result],
  );
  const run: Action['run'] = async (work) => {
    if (isRunning.value) return false;
    isRunning.value = true;
    failure.value = undefined;
    succeeded.value = undefined;
    try {
      await work();
      succeeded.value = control;
      return true;
    } catch (error) {
      const cause = error as Error;
      // The fence may be gone again before a ping has seen it.
      if (isFromFence(cause)) isReadOnly.value = true;
      // The user has left a page that was only reading.
      if (cause.name !== 'AbortError')
        failure.value = { cause, ...(!control.aborted && { control }) };
      return false;
    } finally {
      isRunning.value = false;
      refreshAll();
    }
  };
  return { run, isRunning, errorMessage, resultMessage };
}
