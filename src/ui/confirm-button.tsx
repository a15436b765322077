/** A button that asks for confirmation before an irreversible action. */

import { useSignal } from '@preact/signals';
import { ActionOutcome } from './action-controls.tsx';
import { isRepeated } from './double-click.ts';
import { useFocus } from './focus.ts';
import { useAction } from './use-action.ts';

type ConfirmButtonProps = {
  readonly label: string;
  /** Describes the action's effect. */
  readonly effect: string;
  /** True if the action deletes data or removes a safeguard. */
  readonly isDestructive?: boolean;
  /** Identifies the state that the user confirms. If it changes, the confirmation closes. */
  readonly subject?: string;
  /** Reports success, for an action whose effect is not in view. */
  readonly result?: string;
  /** Called when the user is asked to confirm. */
  readonly onAsk?: () => void;
  readonly onConfirm: () => Promise<unknown>;
};

export function ConfirmButton({
  label,
  effect,
  isDestructive,
  subject = '',
  result,
  onAsk,
  onConfirm,
}: ConfirmButtonProps) {
  const asked = useSignal<string | undefined>(undefined);
  const isConfirming = asked.value === subject;
  const action = useAction(result);
  const toggle = (event: MouseEvent): boolean => {
    if (isRepeated(event) || action.isRunning.value) return false;
    asked.value = isConfirming ? undefined : subject;
    return true;
  };
  const focused = useFocus(isConfirming);
  if (!isConfirming) {
    return (
      <>
        <button
          ref={focused}
          type="button"
          class={isDestructive ? 'danger' : ''}
          aria-disabled={action.isRunning.value}
          onClick={(event) => toggle(event) && onAsk?.()}
        >
          {label}
        </button>
        <ActionOutcome action={action} />
      </>
    );
  }
  return (
    <span ref={focused} class="considered" tabIndex={-1}>
      {effect}{' '}
      <button
        type="button"
        class={isDestructive ? 'main danger' : 'main'}
        onClick={(event) => toggle(event) && action.run(onConfirm)}
      >
        {label}
      </button>{' '}
      <button type="button" onClick={toggle}>
        Cancel
      </button>
    </span>
  );
}
