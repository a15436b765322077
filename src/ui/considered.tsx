/** A button that asks for confirmation before an irreversible action. */

import { useSignal } from '@preact/signals';
import { useFocus } from './focus.ts';

type ConsideredProps = {
  readonly label: string;
  /** Describes the action's effect. */
  readonly what: string;
  readonly onDecided: () => void;
};

export function Considered({ label, what, onDecided }: ConsideredProps) {
  const isAsked = useSignal(false);
  const toggle = () => {
    isAsked.value = !isAsked.value;
  };
  const focused = useFocus(isAsked.value);
  if (!isAsked.value) {
    return (
      <button ref={focused} type="button" onClick={toggle}>
        {label}
      </button>
    );
  }
  return (
    <span ref={focused} class="considered" tabIndex={-1}>
      {what}{' '}
      <button
        type="button"
        class="main"
        onClick={() => {
          toggle();
          onDecided();
        }}
      >
        {label}
      </button>{' '}
      <button type="button" onClick={toggle}>
        Leave it
      </button>
    </span>
  );
}
