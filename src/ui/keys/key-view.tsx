/** Views for reading and editing one key, and for creating a key. */

import { useSignal } from '@preact/signals';
import { useEffect, useMemo, useRef } from 'preact/hooks';
import { ActionButton } from '../action-controls.tsx';
import { isTransient, type Pair } from '../api-client.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { ErrorAlert } from '../error-alert.tsx';
import { readKey, showKey } from '../key-text.ts';
import { useAbortedEffect, useLeaving } from '../leaving.ts';
import { hasUnsavedEdits, mayDiscardEdits } from '../navigation.ts';
import { recoveryCount } from '../node-state.ts';
import { usePolled } from '../polled.ts';
import type { Draft } from './draft.ts';
import { KEYS_POLL_MS } from './folder.ts';
import type { KeyHistory } from './history.ts';
import { History } from './history-view.tsx';
import { create, hasValue, KeyModel, valueBytes } from './key-model.ts';
import { leaseOf } from './recipes.ts';
import { StaleWarning } from './stale-warning.tsx';
import { Value } from './value.tsx';
import { diffValues } from './value-formats.ts';

/** Text that was typed while its key was being created. That key's view takes it over. */
let typedAhead: { readonly name: string; readonly text: string } | undefined;

export function KeyView({ path }: { path: Uint8Array }) {
  const leaving = useLeaving();
  const model = useMemo(() => new KeyModel(path, leaving), []);
  const heading = useRef<HTMLHeadingElement>(null);
  useAbortedEffect((signal) => model.open(signal), [recoveryCount.value]);
  useEffect(() => heading.current?.focus(), []);
  const shown = model.shown.value;
  const newest = model.newest.value;
  const history = model.history.value;
  // During a save, the newest pair may be that very write.
  const isStale = newest !== shown && model.savingCount.value === 0;
  const lines = useMemo(
    () => isStale && shown && newest && diffValues(valueBytes(shown), valueBytes(newest)),
    [isStale, shown, newest],
  );
  return (
    <article>
      <h1 ref={heading} tabIndex={-1}>
        {showKey(path)}
      </h1>
      {shown !== undefined && <Metadata pair={shown} />}
      <ErrorAlert text={model.errorMessage.value} />
      {newest === undefined && (shown ?? history) !== undefined && (
        <p role="status">{describeAbsence(shown, history)}</p>
      )}
      {newest !== undefined && lines && (
        <StaleWarning
          at={`revision ${newest.mod_revision}`}
          lines={lines}
          onShow={() => model.catchUp()}
          onOverwrite={() => model.overwrite()}
        />
      )}
      <ShownValue model={model} name={showKey(path)} />
      <p class="row">
        {history === undefined && (
          <ActionButton onPress={() => model.loadHistory()}>History</ActionButton>
        )}
        {newest !== undefined && (
          <ConfirmButton
            isDestructive
            label="Delete"
            effect="You can restore the key from its history until that history is compacted."
            subject={newest.mod_revision}
            onConfirm={() => model.remove()}
          />
        )}
      </p>
      {history !== undefined && (
        <History
          history={history}
          onOlder={() => model.loadHistory(history.pageCount + 1)}
          newest={newest}
          onRestore={async (pair) => {
            if (!mayDiscardEdits()) throw new Error('Nothing was restored.');
            await model.restore(pair);
          }}
        />
      )}
    </article>
  );
}

/** Says that a key is missing, and warns if it would come back without its lease. */
function describeAbsence(shown: Pair | undefined, history: KeyHistory | undefined): string {
  if (shown === undefined && history?.changes.length === 0) return 'This key does not exist.';
  const last = shown ?? history?.changes.find(({ pair }) => pair !== undefined)?.pair;
  if (last === undefined || leaseOf(last) === '') return 'This key has been deleted.';
  const warning = 'If you recreate or restore it, it has no lease and never expires.';
  return `This key has been deleted. ${warning}`;
}

/** Renders the displayed pair's value. */
function ShownValue({ model, name }: { model: KeyModel; name: string }) {
  const typed = useRef(typedAhead?.name === name ? typedAhead.text : undefined).current;
  useEffect(() => {
    typedAhead = undefined;
  }, []);
  const shown = model.shown.value;
  const bytes = useMemo(() => shown && valueBytes(shown), [shown]);
  const replacedCount = model.replacedCount.value;
  if (bytes === undefined) return null;
  return (
    <Value
      replacedCount={replacedCount}
      name={name}
      bytes={bytes}
      typed={replacedCount === 0 ? typed : undefined}
      action={model.newest.value === undefined ? 'Recreate' : 'Save'}
      onSave={(value) => model.save(value)}
      onEdit={(draft) => model.edit(draft)}
    />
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

type NewKeyProps = { readonly prefix: Uint8Array; readonly onDone: (key: Uint8Array) => void };

/** A request to create a key, with the editor's draft and the text that it had. */
type Creation = {
  readonly path: Uint8Array;
  readonly value: Uint8Array;
  readonly draft: Draft;
  readonly text: string;
};

/** Renders the form that creates a key. */
export function NewKey({ prefix, onDone }: NewKeyProps) {
  const name = useSignal(showKey(prefix));
  const leaving = useLeaving();
  /** The requests that have failed and may still take effect. */
  const unconfirmed = useRef<readonly Creation[]>([]);
  /** Opens the created key, unless the user has gone on to another one. */
  const finish = ({ path, draft, text }: Creation): void => {
    unconfirmed.current = [];
    if (leaving.aborted || showKey(readKey(name.value)) !== showKey(path)) return;
    if (draft.text.value !== text) typedAhead = { name: showKey(path), text: draft.text.value };
    hasUnsavedEdits.value = false;
    onDone(path);
  };
  usePolled(KEYS_POLL_MS, async (signal) => {
    for (const sent of unconfirmed.current) {
      if (await hasValue(sent.path, sent.value, signal)) return finish(sent);
    }
  });
  const save = async (value: Uint8Array, draft: Draft): Promise<void> => {
    const sent = { path: readKey(name.value), value, draft, text: draft.text.value };
    await create(sent.path, value).catch((cause: Error) => {
      if (isTransient(cause)) unconfirmed.current = [...unconfirmed.current, sent];
      throw cause;
    });
    finish(sent);
  };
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
      <Value name={name.value} bytes={NOTHING} action="Create" onSave={save} />
    </article>
  );
}

const NOTHING = new Uint8Array(0);
