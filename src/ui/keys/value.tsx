/** A viewer for values, with an editor for those that are text. */

import { useSignal } from '@preact/signals';
import { useEffect, useLayoutEffect, useMemo } from 'preact/hooks';
import { ActionButton } from '../action-controls.tsx';
import { showBytes } from '../format.ts';
import { decodeText, escapeHidden } from '../key-text.ts';
import { hasUnsavedEdits } from '../navigation.ts';
import { DiffView } from './diff-view.tsx';
import { Draft } from './draft.ts';
import { describeLineEndings } from './line-endings.ts';
import { detectSyntax, SYNTAXES, type Syntax } from './syntax.ts';
import { TextInput } from './text-input.tsx';
import { formatsOf, type ValueFormat } from './value-formats.ts';

/** Characters shown initially. A browser takes seconds to render a million. */
const SHOWN_MAX = 65_536;

type ValueProps = {
  /** The key's name, whose extension suggests a syntax. */
  readonly name: string;
  /** The stored value. If it changes, the editor keeps its text. */
  readonly bytes: Uint8Array;
  /** If this changes, the stored value replaces the editor's text. The editor keeps its focus. */
  readonly replacedCount?: number;
  /** Unsaved text that the editor starts with. */
  readonly typed?: string | undefined;
  readonly action: string;
  readonly onSave: (value: Uint8Array, draft: Draft) => Promise<void>;
  /** Called when the text starts or ceases to differ from the stored value. */
  readonly onEdit?: (draft: Draft | undefined) => void;
};

export function Value({ name, bytes, replacedCount, typed, action, onSave, onEdit }: ValueProps) {
  const forms = useMemo(() => formatsOf(bytes), [bytes]);
  const chosen = useSignal(forms[0]!.name);
  const form = forms.find(({ name }) => name === chosen.value) ?? forms[0]!;
  const shown = useMemo(() => form.read(), [form]);
  const draft = useMemo(() => new Draft(name, decodeText(bytes) ?? '', typed), [replacedCount]);
  useLayoutEffect(() => {
    draft.stored.value = decodeText(bytes) ?? '';
  }, [bytes]);
  // A new key is named while its editor is open.
  useLayoutEffect(() => {
    draft.syntax.value = detectSyntax(name, draft.text.value);
  }, [detectSyntax(name, '')]);
  const isChanged = draft.isChanged.value;
  // `useEffect` runs a frame later, so a watch event could discard the edit first.
  useLayoutEffect(() => {
    if (!isChanged) return;
    hasUnsavedEdits.value = true;
    onEdit?.(draft);
    return () => {
      hasUnsavedEdits.value = false;
      onEdit?.(undefined);
    };
  }, [isChanged, draft]);
  // A saved control character makes the value binary, but an edit that went on must stay in view.
  const isText = form.name === 'Text' || (isChanged && !forms.some(({ name }) => name === 'Text'));
  const isWhole = useSignal(false);
  const isCut = shown.length > SHOWN_MAX && !isWhole.value && !(isText && isChanged);
  return (
    <div class="value">
      <Choice
        names={forms.map(({ name }) => name)}
        chosen={form.name}
        sizeBytes={bytes.length}
        onChoose={(name) => {
          chosen.value = name;
        }}
      />
      {!isText && isChanged && (
        <p class="quiet">This is the stored value. Your unsaved changes are under Text.</p>
      )}
      {form.name === 'Image' && <Picture bytes={bytes} type={shown} />}
      {isText && !isCut && <Edit draft={draft} action={action} onSave={onSave} />}
      {(isCut || !isText) && form.name !== 'Image' && (
        <pre>{escapeHidden(isCut ? shown.slice(0, SHOWN_MAX) : shown)}</pre>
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
    </div>
  );
}

type EditProps = Pick<ValueProps, 'action' | 'onSave'> & { readonly draft: Draft };

/** Renders the editor, the result of the syntax check, and the diff that saving would apply. */
function Edit({ draft, action, onSave }: EditProps) {
  const { text, syntax } = draft;
  const problem = draft.problem.value;
  const stored = draft.stored.value;
  const hasHidden = useMemo(() => escapeHidden(text.value) !== text.value, [draft]);
  const endings = useMemo(() => describeLineEndings(stored), [stored]);
  return (
    <>
      <TextInput
        text={text.value}
        hasHidden={hasHidden}
        syntax={syntax.value}
        problem={problem}
        onChange={(next) => {
          text.value = next;
        }}
      />
      <p class="row">
        <select
          aria-label="Syntax"
          value={syntax.value}
          onChange={({ currentTarget }) => {
            syntax.value = currentTarget.value as Syntax;
          }}
        >
          {SYNTAXES.map((each) => (
            <option key={each}>{each}</option>
          ))}
        </select>
        {endings !== '' && <span class="quiet">{endings} line endings</span>}
        <span role="status" class={problem === undefined ? 'added' : 'trouble'}>
          {problem !== undefined && `Invalid ${syntax.value}: ${escapeHidden(problem.message)}`}
          {problem === undefined && syntax.value !== 'Plain text' && `Valid ${syntax.value}`}
        </span>
      </p>
      {draft.isChanged.value && (
        <section class="unsaved">
          <h2>Unsaved changes</h2>
          <DiffView lines={draft.diff.value} />
        </section>
      )}
      <ActionButton
        class={problem === undefined ? 'main' : 'danger'}
        onPress={() => onSave(draft.bytes(), draft)}
      >
        {problem === undefined ? action : `${action} anyway`}
      </ActionButton>
    </>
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
  }, [bytes]);
  return address.value === '' ? null : <img src={address.value} alt="Preview of the value" />;
}
