/** A viewer for values, with an editor for those that are text. */

import { useSignal } from '@preact/signals';
import { useEffect, useMemo } from 'preact/hooks';
import { fromText } from '../api-client.ts';
import { showBytes } from '../format.ts';
import { formatsOf, type ValueFormat } from './value-formats.ts';

/** Characters shown initially. A browser takes seconds to render a million. */
const SHOWN_MAX = 65_536;

type ValueProps = {
  /** Must not change. A different value needs a new component instance. */
  readonly bytes: Uint8Array;
  readonly action: string;
  readonly onSave: (value: Uint8Array) => void;
  readonly onEdit?: () => void;
};

export function Value({ bytes, action, onSave, onEdit }: ValueProps) {
  const forms = useMemo(() => formatsOf(bytes), []);
  const chosen = useSignal(forms[0]!.name);
  const form = forms.find(({ name }) => name === chosen.value) ?? forms[0]!;
  const shown = useMemo(() => form.read(), [form]);
  const edited = useSignal<string | undefined>(undefined);
  const isText = form.name === 'Text';
  const isWhole = useSignal(false);
  const isCut = shown.length > SHOWN_MAX && !isWhole.value;
  return (
    <form
      onSubmit={(event) => {
        event.preventDefault();
        if (isText) onSave(fromText(edited.value ?? shown));
      }}
    >
      <Choice
        names={forms.map(({ name }) => name)}
        chosen={form.name}
        sizeBytes={bytes.length}
        onChoose={(name) => {
          chosen.value = name;
        }}
      />
      {form.name === 'Image' && <Picture bytes={bytes} type={shown} />}
      {isText && !isCut && (
        <textarea
          aria-label="Value"
          value={edited.value ?? shown}
          onInput={({ currentTarget }) => {
            edited.value = currentTarget.value;
            onEdit?.();
          }}
        />
      )}
      {(isCut || !isText) && form.name !== 'Image' && (
        <pre>{isCut ? shown.slice(0, SHOWN_MAX) : shown}</pre>
      )}
      {isCut && (
        <p class="row">
          Only the start of the value is shown.
          <button
            type="button"
            onClick={() => {
              isWhole.value = true;
            }}
          >
            {isText ? 'Edit full value' : 'Show full value'}
          </button>
        </p>
      )}
      {isText && !isCut && (
        <button type="submit" class="main">
          {action}
        </button>
      )}
    </form>
  );
}

type ChoiceProps = {
  readonly names: readonly ValueFormat['name'][];
  readonly chosen: ValueFormat['name'];
  readonly sizeBytes: number;
  readonly onChoose: (name: ValueFormat['name']) => void;
};

/** Renders the format selector and the value's size. */
function Choice({ names, chosen, sizeBytes, onChoose }: ChoiceProps) {
  return (
    <p class="row">
      {names.map((name) => (
        <button
          key={name}
          type="button"
          aria-pressed={chosen === name}
          onClick={() => onChoose(name)}
        >
          {name}
        </button>
      ))}
      <span class="quiet">{showBytes(sizeBytes)}</span>
    </p>
  );
}

function Picture({ bytes, type }: { bytes: Uint8Array; type: string }) {
  const address = useSignal('');
  useEffect(() => {
    const url = URL.createObjectURL(new Blob([bytes as BlobPart], { type }));
    address.value = url;
    return () => URL.revokeObjectURL(url);
  }, []);
  return address.value === '' ? null : <img src={address.value} alt="Preview of the value" />;
}
