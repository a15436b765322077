/** A button and a form whose action runs once, and whose error appears beside them. */

import type { ComponentChildren } from 'preact';
import { useEffect, useRef } from 'preact/hooks';
import { escapeHidden } from './key-text.ts';
import { type Action, useAction } from './use-action.ts';

/** Returns true for the second click of a double click, which may hit another button by then. */
export function isRepeated({ detail }: MouseEvent): boolean {
  return detail > 1;
}

/** Renders an action's error, and scrolls it into view. */
export function ActionError({ action }: { action: Action }) {
  const text = action.errorMessage.value;
  const element = useRef<HTMLElement>(null);
  useEffect(() => void element.current?.scrollIntoView({ block: 'nearest' }), [text]);
  return text === '' ? null : (
    <span ref={element} role="alert" class="trouble outcome">
      {escapeHidden(text)}
    </span>
  );
}

type ActionButtonProps = {
  readonly class?: string;
  readonly title?: string;
  readonly onPress: () => Promise<unknown>;
  readonly children: ComponentChildren;
};

export function ActionButton({ onPress, ...attributes }: ActionButtonProps) {
  const action = useAction();
  return (
    <>
      {/* Unlike `disabled`, `aria-disabled` keeps the keyboard focus. */}
      <button
        type="button"
        aria-disabled={action.isRunning.value}
        onClick={(event) => isRepeated(event) || action.run(onPress)}
        {...attributes}
      />
      <ActionError action={action} />
    </>
  );
}

type ActionFormProps = {
  readonly class?: string;
  /** Receives the values of the named fields. */
  readonly onSubmit: (values: Record<string, string>, form: HTMLFormElement) => Promise<unknown>;
  readonly children: ComponentChildren;
};

export function ActionForm({ onSubmit, children, ...attributes }: ActionFormProps) {
  const action = useAction();
  return (
    <form
      {...attributes}
      aria-busy={action.isRunning.value}
      onClickCapture={(event) => {
        if (isRepeated(event) && event.target instanceof HTMLButtonElement) event.preventDefault();
      }}
      onSubmit={(event) => {
        event.preventDefault();
        const form = event.currentTarget;
        const values = Object.fromEntries(new FormData(form)) as Record<string, string>;
        void action.run(() => onSubmit(values, form));
      }}
    >
      {children}
      <ActionError action={action} />
    </form>
  );
}
