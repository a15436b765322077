/** The form that adds or replaces a member. The new member's row then shows its start command. */

import { useSignal } from '@preact/signals';
import { change } from './ask.ts';
import type { Attempt } from './attempts.ts';
import { useFocus } from './focus.ts';

type NewMemberProps = {
  readonly label: string;
  /** Describes the action's effect. */
  readonly what: string;
  /** The etcd member ID of the member being replaced, if any. */
  readonly replaced?: string;
  readonly attempt: Attempt;
};

export function NewMember({ label, what, replaced, attempt }: NewMemberProps) {
  const isAsked = useSignal(false);
  const place = useSignal('');
  const toggle = (): void => {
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
    <form
      class="considered"
      onSubmit={(event) => {
        event.preventDefault();
        const query = new URLSearchParams({ at: place.value });
        if (replaced !== undefined) query.set('replace', replaced);
        void attempt(() => change(`member?${query}`)).then((isDone) => isDone && toggle());
      }}
    >
      {what}
      <span class="row">
        <input
          ref={focused}
          required
          pattern="\S+:\d+"
          aria-label="Where the new one will be"
          placeholder="HOST:PORT"
          value={place.value}
          onInput={({ currentTarget }) => {
            place.value = currentTarget.value;
          }}
        />
        <button type="submit" class="main">
          {label}
        </button>
        <button type="button" onClick={toggle}>
          Leave it
        </button>
      </span>
    </form>
  );
}
