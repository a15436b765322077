/** The form that adds or replaces a member. The new member's row then shows its start command. */

import { useSignal } from '@preact/signals';
import { ActionForm } from '../action-controls.tsx';
import { sendPut } from '../api-client.ts';
import { useFocus } from '../focus.ts';

type NewMemberProps = {
  readonly label: string;
  /** Describes the action's effect. */
  readonly effect: string;
  /** The etcd member ID of the member being replaced, if any. */
  readonly replaced?: string;
};

export function NewMember({ label, effect, replaced }: NewMemberProps) {
  const isConfirming = useSignal(false);
  const address = useSignal('');
  const toggle = (): void => {
    isConfirming.value = !isConfirming.value;
  };
  const danger = replaced === undefined ? '' : 'danger';
  const focused = useFocus(isConfirming.value);
  if (!isConfirming.value) {
    return (
      <button ref={focused} type="button" class={danger} onClick={toggle}>
        {label}
      </button>
    );
  }
  return (
    <ActionForm
      class="considered"
      onSubmit={async () => {
        const query = new URLSearchParams({ at: address.value });
        if (replaced !== undefined) query.set('replace', replaced);
        await sendPut(`member?${query}`);
        isConfirming.value = false;
      }}
    >
      {effect}
      <span class="row">
        <input
          ref={focused}
          required
          pattern="\S+:\d+"
          aria-label="Address of the new member"
          placeholder="HOST:PORT"
          value={address.value}
          onInput={({ currentTarget }) => {
            address.value = currentTarget.value;
          }}
        />
        <button type="submit" class={`main ${danger}`}>
          {label}
        </button>
        <button type="button" onClick={toggle}>
          Cancel
        </button>
      </span>
    </ActionForm>
  );
}
