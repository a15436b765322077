/** Views for reading and editing one key, and for creating a key. */

import { useSignal } from '@preact/signals';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import type { Pair } from '../api-client.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { ErrorAlert } from '../error-alert.tsx';
import { readKey, showKey } from '../key-text.ts';
import { History } from './history-view.tsx';
import { create, KeyModel, valueBytes } from './key-model.ts';
import { leaseOf } from './recipes.ts';
import { Value } from './value.tsx';

type KeyViewProps = {
  readonly path: Uint8Array;
  /** Called after this view writes or deletes the key. */
  readonly onChanged: () => void;
};

export function KeyView({ path, onChanged }: KeyViewProps) {
  const model = useMemo(() => new KeyModel(path), []);
  const heading = useRef<HTMLHeadingElement>(null);
  useEffect(() => {
    const leaving = new AbortController();
    void model.open(leaving.signal);
    heading.current?.focus();
    return () => leaving.abort();
  }, []);
  const shown = model.shown.value;
  const bytes = useMemo(() => shown && valueBytes(shown), [shown]);
  const newest = model.newest.value;
  const history = model.history.value;
  const notifyIfDone = async (step: Promise<boolean>): Promise<void> => {
    if (await step) onChanged();
  };
  return (
    <article>
      <h1 ref={heading} tabIndex={-1}>
        {showKey(path)}
      </h1>
      {shown !== undefined && <Metadata pair={shown} />}
      <ErrorAlert text={model.errorMessage.value} />
      {newest === undefined && (shown ?? history) !== undefined && (
        <p class="row" role="status">
          This key has been deleted.
        </p>
      )}
      {newest !== undefined && newest !== shown && (
        <StaleWarning revision={newest.mod_revision} onShow={() => model.catchUp()} />
      )}
      {shown !== undefined && bytes !== undefined && (
        <Value
          key={shown.mod_revision}
          bytes={bytes}
          action={newest === undefined ? 'Recreate' : 'Save'}
          onSave={(value) => void notifyIfDone(model.save(value))}
          onEdit={() => model.edit()}
        />
      )}
      <p class="row">
        {history === undefined && (
          <button type="button" onClick={() => void model.loadHistory()}>
            History
          </button>
        )}
        {newest !== undefined && (
          <ConfirmButton
            label="Delete"
            effect="You can restore the key from its history until that history is compacted."
            onConfirm={() => void notifyIfDone(model.remove())}
          />
        )}
      </p>
      {history !== undefined && (
        <History
          changes={history}
          newest={newest}
          onRestore={(pair) => void notifyIfDone(model.restore(pair))}
        />
      )}
    </article>
  );
}

/** Warns that the displayed value is out of date. */
function StaleWarning({ revision, onShow }: { revision: string; onShow: () => void }) {
  return (
    <p class="row" role="status">
      Another client changed this key at revision {revision}.
      <button type="button" onClick={onShow}>
        Show latest
      </button>
    </p>
  );
}

function Metadata({ pair }: { pair: Pair }) {
  const { mod_revision, version, create_revision } = pair;
  const lease = leaseOf(pair);
  return (
    <p class="quiet">
      revision {mod_revision}, version {version}, created at revision {create_revision}
      {lease !== '' && `, attached to lease ${lease}`}
    </p>
  );
}

/** Renders the form that creates a key. */
export function NewKey({ onDone }: { onDone: (key: Uint8Array) => void }) {
  const name = useSignal('');
  const error = useSignal('');
  return (
    <article>
      <h1>New key</h1>
      <label>
        Key
        <input
          required
          value={name.value}
          onInput={({ currentTarget }) => {
            name.value = currentTarget.value;
          }}
        />
      </label>
      <Value
        bytes={NOTHING}
        action="Create"
        onSave={async (value) => {
          const path = readKey(name.value);
          try {
            await create(path, value);
            onDone(path);
          } catch (cause) {
            error.value = (cause as Error).message;
          }
        }}
      />
      <ErrorAlert text={error.value} />
    </article>
  );
}

const NOTHING = new Uint8Array(0);
