/** Runs a user action, records any error, and refreshes the page's data. */

import { type ReadonlySignal, useSignal } from '@preact/signals';

/** Runs an action and resolves to true if it succeeded. */
export type Attempt = (run: () => Promise<unknown>) => Promise<boolean>;

/**
 * Returns an action runner and its last error. @param refresh refreshes the page after each action
 */
export function useAction(refresh: () => Promise<void>): {
  readonly attempt: Attempt;
  /** The last action's error; empty if it succeeded. */
  readonly errorMessage: ReadonlySignal<string>;
} {
  const errorMessage = useSignal('');
  const attempt: Attempt = async (run) => {
    errorMessage.value = '';
    const reportError = (cause: Error): void => {
      errorMessage.value ||= cause.message;
    };
    await run().catch(reportError);
    await refresh().catch(reportError);
    return errorMessage.value === '';
  };
  return { attempt, errorMessage };
}
