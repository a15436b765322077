/** A button that asks for confirmation before an irreversible action. */

import { useSignal } from '@preact/signals';
import { useFocus } from './focus.ts';

type ConfirmButtonProps = {
  readonly label: string;
  /** Describes the action's effect. */
  readonly effect: string;
  readonly onConfirm: () => void;
};

export function ConfirmButton({ label, effect, onConfirm }: ConfirmButtonProps) {
  const isConfirming = useSignal(false);
  const toggle = () => {
    isConfirming.value = !isConfirming.value;
  };
  const focused = useFocus(isConfirming.value);
  if (!isConfirming.value) {
    return (
      <button ref={focused} type="button" onClick={toggle}>
        {label}
      </button>
    );
  }
  return (
    <span ref={focused} class="considered" tabIndex={-1}>
      {effect}{' '}
      <button
        type="button"
        class="main"
        onClick={() => {
          toggle();
          onConfirm();
        }}
      >
        {label}
      </button>{' '}
      <button type="button" onClick={toggle}>
        Cancel
      </button>
    </span>
  );
}
