/** The form that blocks a user or an address. It outlasts the client's row in the load tables. */

import { useLayoutEffect, useRef } from 'preact/hooks';
import { BLOCK_SECONDS_MAX } from '../../../include/clients.ts';
import { parseDuration } from '../../base/quantities.ts';
import { ActionForm } from '../action-controls.tsx';
import { readKey, showName } from '../key-text.ts';
import { control, type Target } from './control.ts';

/** @param picked the client whose row was pressed last; it fills in the form */
export function BlockForm({ picked }: { picked: Target | undefined }) {
  const kind = useRef<HTMLSelectElement>(null);
  const name = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => {
    if (picked === undefined) return;
    kind.current!.value = picked.by;
    name.current!.value = showName(picked.name);
    name.current!.focus();
  }, [picked]);
  return (
    <ActionForm class="filter" onSubmit={block}>
      <label>
        Block by
        <select ref={kind} name="by">
          <option value="user">user</option>
          <option value="address">address</option>
        </select>
      </label>
      <label>
        User or address <input ref={name} name="name" required autocomplete="off" />
      </label>
      <label>
        Duration <input name="duration" class="short" defaultValue="10m" required />
      </label>
      <button type="submit" class="main danger">
        Block
      </button>
    </ActionForm>
  );
}

async function block({ by, name = '', duration = '' }: Record<string, string>): Promise<void> {
  const target = { by: by as Target['by'], name: new TextDecoder().decode(readKey(name.trim())) };
  await control('block', target, readSeconds(duration.trim()));
}

function readSeconds(text: string): number {
  const ms = parseDuration(text, BLOCK_SECONDS_MAX * 1_000);
  if (ms) return Math.ceil(ms / 1_000);
  const expected = `a duration such as 30s or 10m, up to ${BLOCK_SECONDS_MAX / 3_600}h`;
  throw new Error(`Cannot block for ${JSON.stringify(text)}: expected ${expected}.`);
}
