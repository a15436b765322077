/** The form that sets a quota or a rate limit. */

import { useSignal } from '@preact/signals';
import { useLayoutEffect, useRef } from 'preact/hooks';
import type { LimitsView } from '../../../include/dashboard.ts';
import { ActionForm } from '../action-controls.tsx';
import { getJson, sendPut, toBase64, UNTIL_DONE } from '../api-client.ts';
import { FIELD_LABELS } from '../field-labels.ts';
import { readKey } from '../key-text.ts';

/** What the form sets: a `quota`, or a limit for a `user` or `prefix`, and for which one. */
export type Draft = { readonly kind: string; readonly target?: string };

/** A limit's levels and mode, by the name of their parameter. */
type Levels = Readonly<Record<string, string | number | boolean>>;

const QUOTA_LEVELS = ['softKeys', 'hardKeys', 'softBytes', 'hardBytes'] as const;
const RATE_LEVELS = ['requestsPerSecond', 'bytesPerSecond', 'watchesMax'] as const;

type LimitFormProps = {
  readonly draft: Draft;
  readonly view: LimitsView;
  readonly onClose: () => void;
};

/** Returns the levels that are set for a target, as the form shows them, or none. */
function levelsOf({ quotas, rateLimits }: LimitsView, kind: string, typed: string): Levels {
  const target = toBase64(readKey(typed));
  const found: Levels | undefined =
    kind === 'quota'
      ? quotas.find(({ prefix }) => prefix === target)
      : rateLimits.find((limit) => limit.scope === kind && limit.target === target);
  const names = [...(kind === 'quota' ? QUOTA_LEVELS : RATE_LEVELS), 'isLogOnly'];
  return Object.fromEntries(names.flatMap((name) => (found?.[name] ? [[name, found[name]]] : [])));
}

/** Saving replaces all of a target's levels, so the form shows those that it has. */
export function LimitForm({ draft: { kind, target: given }, view, onClose }: LimitFormProps) {
  const target = useSignal(given ?? '');
  /** The target's levels when it was entered. A new form names no target yet. */
  const present = useSignal(given === undefined ? {} : levelsOf(view, kind, given));
  const typed = useSignal<Levels>({});
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => field.current?.focus(), []);
  const levels = { ...present.value, ...typed.value };
  const submit = async (values: Record<string, string>): Promise<void> => {
    const latest = levelsOf(await getJson<LimitsView>('limits', UNTIL_DONE), kind, target.value);
    if (JSON.stringify(latest) !== JSON.stringify(present.value)) {
      present.value = latest;
      throw new Error('Nothing was saved: other levels are set. Review them here and save again.');
    }
    const query = new URLSearchParams({ ...values, kind, target: toBase64(readKey(target.value)) });
    await sendPut(`limits?${query}`);
    onClose();
  };
  const type = (name: string, value: string | boolean): void => {
    typed.value = { ...typed.value, [name]: value };
  };
  return (
    <ActionForm class="card fields" onSubmit={submit}>
      <label class="long">
        {kind === 'user' ? 'User' : 'Prefix (empty for all keys)'}
        <input
          ref={field}
          required={kind === 'user'}
          value={target.value}
          onInput={({ currentTarget }) => {
            target.value = currentTarget.value;
            present.value = levelsOf(view, kind, target.value);
          }}
        />
      </label>
      {(kind === 'quota' ? QUOTA_LEVELS : RATE_LEVELS).map((name) => (
        <label key={name}>
          {FIELD_LABELS[name]}
          <input
            name={name}
            placeholder={/bytes/i.test(name) ? 'None, or 10MiB' : 'None, or 10k'}
            value={String(levels[name] ?? '')}
            onInput={({ currentTarget }) => type(name, currentTarget.value)}
          />
        </label>
      ))}
      <label class="switch">
        <input
          name="isLogOnly"
          type="checkbox"
          value="true"
          checked={levels.isLogOnly === true}
          onChange={({ currentTarget }) => type('isLogOnly', currentTarget.checked)}
        />
        Log only
      </label>
      <button type="submit" class="main">
        Save
      </button>
      <button type="button" onClick={onClose}>
        Cancel
      </button>
    </ActionForm>
  );
}
