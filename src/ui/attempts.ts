/** Runs a user action, records any error, and refreshes the page's data. */

import { type ReadonlySignal, useSignal } from '@preact/signals';

/** Runs an action and resolves to true if it succeeded. */
export type Attempt = (run: () => Promise<unknown>) => Promise<boolean>;

/** Returns an action runner and its last error. @param look refreshes the page after each action */
export function useAttempts(look: () => Promise<void>): {
  readonly attempt: Attempt;
  /** The last action's error; empty if it succeeded. */
  readonly trouble: ReadonlySignal<string>;
} {
  const trouble = useSignal('');
  const attempt: Attempt = async (run) => {
    trouble.value = '';
    const say = (cause: Error): void => {
      trouble.value ||= cause.message;
    };
    await run().catch(say);
    await look().catch(say);
    return trouble.value === '';
  };
  return { attempt, trouble };
}
