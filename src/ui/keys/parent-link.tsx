/** The link to the parent folder, for the layout that shows one key or folder at a time. */

import { useEffect, useRef } from 'preact/hooks';
import { showKey } from '../key-text.ts';

type ParentLinkProps = { readonly to: Uint8Array; readonly onUp: (to: Uint8Array) => void };

/** Renders the link and focuses it, because the button that was pressed has been removed. */
export function ParentLink({ to, onUp }: ParentLinkProps) {
  const button = useRef<HTMLButtonElement>(null);
  useEffect(() => button.current?.focus(), []);
  return (
    <button ref={button} type="button" class="entry up" onClick={() => onUp(to)}>
      {to.length === 0 ? 'All keys' : showKey(to)}
    </button>
  );
}
