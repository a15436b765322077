/** The keys under a prefix as a tree. Folders are loaded when they are opened. */

import { useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { toBase64 } from '../api-client.ts';
import { ErrorAlert } from '../error-alert.tsx';
import { isDenied } from '../error-text.ts';
import { compare, startsWith } from '../key-text.ts';
import { usePolled } from '../polled.ts';
import { type Entry, KEYS_POLL_MS, readFolder, relativeName } from './folder.ts';
import { Permitted } from './permitted.tsx';

/** Entries of a folder that are shown at first, and added by each `More`. */
const ENTRIES = 200;

type TreeProps = {
  readonly prefix: Uint8Array;
  /** The open key or folder. In a flat tree, the one that the user navigated up from. */
  readonly current: Uint8Array | undefined;
  /** True if opening a folder replaces the tree instead of expanding in it. */
  readonly isFlat: boolean;
  readonly onOpen: (key: Uint8Array) => void;
  readonly onOpenFolder: (prefix: Uint8Array) => void;
  /** Shows only the keys with this prefix. */
  readonly onFind: (prefix: Uint8Array) => void;
};

export function Tree(props: TreeProps) {
  const { prefix } = props;
  const entriesMax = useSignal(ENTRIES);
  const { value, errorMessage } = usePolled(
    KEYS_POLL_MS,
    (signal) => readFolder(prefix, entriesMax.value, signal),
    { inputs: [entriesMax.value], isCostly: true },
  );
  // The view beside the tree shows the error.
  if (isDenied(errorMessage.value)) return <Permitted {...props} />;
  const alert = <ErrorAlert text={errorMessage.value} />;
  if (value.value === undefined) return prefix.length === 0 ? null : alert;
  const { entries, hasMore } = value.value;
  const showMore = (): void => {
    entriesMax.value = entries.length + ENTRIES;
  };
  return (
    <>
      {alert}
      {entries.length === 0 && <p class="quiet">No keys.</p>}
      <ul>
        {entries.map((entry) => (
          <Item key={`${entry.isFolder} ${toBase64(entry.path)}`} entry={entry} {...props} />
        ))}
        {hasMore && (
          <li>
            <button type="button" onClick={showMore}>
              More
            </button>
          </li>
        )}
      </ul>
    </>
  );
}

function Item({ entry: { path, isFolder }, ...props }: TreeProps & { readonly entry: Entry }) {
  const { prefix, current, isFlat, onOpen, onOpenFolder } = props;
  const isCurrent = current !== undefined && compare(current, path) === 0;
  const isOpen = useSignal(false);
  const hasCurrent = current !== undefined && !isFlat && startsWith(current, path);
  useEffect(() => {
    if (hasCurrent) isOpen.value = true;
  }, [hasCurrent, isCurrent]);
  const button = useRef<HTMLButtonElement>(null);
  useEffect(() => {
    if (isCurrent && isFlat) button.current?.focus();
  }, []);
  const name = relativeName(path, prefix);
  if (!isFolder) {
    return (
      <li class="leaf">
        <button
          ref={button}
          type="button"
          class="entry"
          aria-current={isCurrent}
          onClick={() => onOpen(path)}
        >
          {name}
        </button>
      </li>
    );
  }
  return (
    <li>
      <button
        ref={button}
        type="button"
        class="entry folder"
        aria-expanded={isFlat ? undefined : isOpen.value}
        aria-current={isCurrent}
        onClick={() => {
          if (isCurrent && !isFlat) isOpen.value = !isOpen.value;
          else onOpenFolder(path);
        }}
      >
        {name}
      </button>
      {isOpen.value && <Tree {...props} prefix={path} />}
    </li>
  );
}
