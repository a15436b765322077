/** The form that sets a quota or a rate limit. */

import { useEffect, useRef } from 'preact/hooks';
import { sendPut, toBase64 } from '../api-client.ts';
import { readKey } from '../key-text.ts';
import type { Attempt } from '../use-action.ts';

/** The form's initial values, by the name of their parameter. */
export type Draft = Readonly<Record<string, string | number | boolean>>;

const QUOTA_LEVELS = {
  softKeys: 'Soft keys',
  hardKeys: 'Hard keys',
  softBytes: 'Soft bytes',
  hardBytes: 'Hard bytes',
};
const RATE_LEVELS = {
  requestsPerSecond: 'Requests per second',
  bytesPerSecond: 'Bytes per second',
  watchesMax: 'Open watches',
};

type LimitFormProps = {
  readonly draft: Draft;
  readonly attempt: Attempt;
  readonly onClose: () => void;
};

export function LimitForm({ draft, attempt, onClose }: LimitFormProps) {
  const isQuota = draft.kind === 'quota';
  const target = useRef<HTMLInputElement>(null);
  useEffect(() => target.current?.focus(), []);
  const submit = async (event: SubmitEvent): Promise<void> => {
    event.preventDefault();
    const query = new URLSearchParams([
      ...new FormData(event.target as HTMLFormElement),
    ] as string[][]);
    query.set('kind', String(draft.kind));
    query.set('target', toBase64(readKey(target.current!.value)));
    if (await attempt(() => sendPut(`limits?${query}`))) onClose();
  };
  return (
    <form class="card fields" onSubmit={submit}>
      <label class="long">
        {draft.kind === 'user' ? 'User' : 'Prefix (empty for all keys)'}
        <input
          ref={target}
          required={draft.kind === 'user'}
          defaultValue={String(draft.target ?? '')}
        />
      </label>
      {Object.entries(isQuota ? QUOTA_LEVELS : RATE_LEVELS).map(([name, label]) => (
        <label key={name}>
          {label}
          <input
            name={name}
            placeholder={/bytes/i.test(name) ? 'None, or 10MiB' : 'None, or 10k'}
            defaultValue={String(draft[name] || '')}
          />
        </label>
      ))}
      <label class="switch">
        <input
          name="isLogOnly"
          type="checkbox"
          value="true"
          defaultChecked={draft.isLogOnly === true}
        />
        Log only
      </label>
      <button type="submit" class="main">
        Save
      </button>
      <button type="button" onClick={onClose}>
        Cancel
      </button>
    </form>
  );
}
