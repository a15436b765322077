/** Shows and edits a file of etcd's v2 API. */

import { useSignal } from '@preact/signals';
import { useMemo } from 'preact/hooks';
import { fromText } from '../api-client.ts';
import { ConfirmButton } from '../confirm-button.tsx';
import { ErrorAlert } from '../error-alert.tsx';
import { escapeHidden, showName } from '../key-text.ts';
import { useAbortedEffect } from '../leaving.ts';
import { recoveryCount } from '../node-state.ts';
import { StaleWarning } from './stale-warning.tsx';
import { V2Model, type V2Node } from './v2-model.ts';
import { Value } from './value.tsx';
import { diffTexts } from './value-formats.ts';

export function V2File({ path }: { path: string }) {
  const model = useMemo(() => new V2Model(path), []);
  /** Why the file cannot be read; undefined before the first response. */
  const errorMessage = useSignal<string | undefined>(undefined);
  const load = async (signal: AbortSignal): Promise<void> => {
    const [result] = await Promise.allSettled([model.load(signal)]);
    if (signal.aborted) return;
    errorMessage.value = result.status === 'rejected' ? (result.reason as Error).message : '';
  };
  useAbortedEffect(load, [recoveryCount.value]);
  const [shown, newest] = [model.shown.value, model.newest.value];
  return (
    <article>
      <h1>{showName(path)}</h1>
      <ErrorAlert text={errorMessage.value ?? ''} />
      {shown === undefined && errorMessage.value === '' && <p class="quiet">Key not found.</p>}
      {shown !== undefined && <Content model={model} path={path} shown={shown} newest={newest} />}
    </article>
  );
}

type ContentProps = {
  readonly model: V2Model;
  readonly path: string;
  readonly shown: V2Node;
  readonly newest: V2Node | undefined;
};

function Content({ model, path, shown, newest }: ContentProps) {
  const { value = '', ttl, modifiedIndex, createdIndex } = shown;
  const stored = useMemo(() => fromText(value), [value]);
  return (
    <>
      <p class="quiet">
        index {modifiedIndex}, created at index {createdIndex}
        {ttl !== undefined && `, ${ttl} s left`}
      </p>
      {newest === undefined && <p role="status">This key has been deleted.</p>}
      {newest !== undefined && newest.modifiedIndex !== modifiedIndex && (
        <StaleWarning
          at={`index ${newest.modifiedIndex}`}
          lines={diffTexts(value, newest.value ?? '')}
          onShow={() => model.catchUp()}
          onOverwrite={() => model.overwrite()}
        />
      )}
      {value.includes('\ufffd') ? (
        <>
          <p>This value is read-only: the v2 API may have replaced bytes that are not UTF-8.</p>
          <pre>{escapeHidden(value)}</pre>
        </>
      ) : (
        <Value
          name={path}
          bytes={stored}
          replacedCount={model.replacedCount.value}
          action="Save"
          onSave={(bytes) => model.save(bytes)}
          onEdit={(draft) => model.edit(draft)}
        />
      )}
      <p class="row">
        <ConfirmButton
          isDestructive
          label="Delete"
          subject={String(modifiedIndex)}
          effect="v2 keys have no history, so this cannot be undone."
          onConfirm={() => model.remove()}
        />
      </p>
    </>
  );
}
