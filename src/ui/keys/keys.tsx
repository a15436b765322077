/**
 * The key browser: a tree of keys, with the selected key or folder beside it. A narrow window shows
 * one folder at a time, with its actions, its contents and a link to its parent.
 */

import { signal, useSignal } from '@preact/signals';
import { toBase64 } from '../api-client.ts';
import { readKey } from '../key-text.ts';
import { parentOf } from './folder.ts';
import { FolderView } from './folder-view.tsx';
import { KeyView, NewKey } from './key-view.tsx';
import { ParentLink } from './parent-link.tsx';
import { Tree } from './tree.tsx';
import { V2File, V2Tree } from './v2-tree.tsx';
import './keys.css';

const ALL: Uint8Array = new Uint8Array(0);

/** Matches a window too narrow for two columns. The style sheet uses the same breakpoint. */
const narrow = matchMedia('(width < 48rem)');
const isNarrow = signal(narrow.matches);
narrow.addEventListener('change', () => {
  isNarrow.value = narrow.matches;
});

/** The item that is open beside the tree. */
type Open =
  | { readonly kind: 'key' | 'folder'; readonly path: Uint8Array }
  | { readonly kind: 'v2'; readonly path: string }
  | { readonly kind: 'new'; readonly path?: undefined };

export function Keys() {
  const prefix = useSignal(ALL);
  const open = useSignal<Open>({ kind: 'folder', path: ALL });
  /** The key or folder from which the user navigated up. */
  const left = useSignal<Uint8Array | undefined>(undefined);
  /** Incremented when this page adds or deletes keys, which reloads the tree. */
  const edition = useSignal(0);
  const go = (to: Open, from?: Uint8Array): void => {
    open.value = to;
    left.value = from;
  };
  const onChanged = (): void => {
    edition.value += 1;
  };
  const onOpen = (path: Uint8Array): void => go({ kind: 'key', path });
  const onOpenFolder = (path: Uint8Array): void => go({ kind: 'folder', path });
  const onFind = (path: Uint8Array): void => {
    prefix.value = path;
    onOpenFolder(path);
  };

  const { kind, path } = open.value;
  const bytes = path instanceof Uint8Array ? path : undefined;
  const isSingleColumn = isNarrow.value;
  const isFolder = kind === 'folder';
  const root = isSingleColumn && isFolder ? path : prefix.value;
  const detailPane = (
    <DetailPane
      open={open.value}
      onOpen={onOpen}
      onOpenFolder={onOpenFolder}
      onChanged={onChanged}
    />
  );
  return (
    <main class="keys">
      <section>
        <Find onFind={(text) => onFind(readKey(text))} onNew={() => go({ kind: 'new' })} />
        {isSingleColumn && (!isFolder || path.length > 0) && (
          <ParentLink
            key={bytes === undefined ? kind : toBase64(bytes)}
            to={parentOf(bytes, prefix.value)}
            onUp={(path) => go({ kind: 'folder', path }, bytes)}
          />
        )}
        {isSingleColumn && detailPane}
        {(!isSingleColumn || isFolder) && (
          <Tree
            key={toBase64(root)}
            prefix={root}
            edition={edition.value}
            current={isSingleColumn ? left.value : bytes}
            isFlat={isSingleColumn}
            onOpen={onOpen}
            onOpenFolder={onOpenFolder}
            onFind={onFind}
          />
        )}
        {(!isSingleColumn || (isFolder && path.length === 0)) && (
          <V2Tree path="/" onOpen={(path) => go({ kind: 'v2', path })} />
        )}
      </section>
      {!isSingleColumn && <section>{detailPane}</section>}
    </main>
  );
}

type FindProps = { readonly onFind: (text: string) => void; readonly onNew: () => void };

function Find({ onFind, onNew }: FindProps) {
  return (
    <form
      class="row"
      onSubmit={(event) => {
        event.preventDefault();
        onFind(String(new FormData(event.currentTarget).get('prefix')));
      }}
    >
      <input name="prefix" type="search" aria-label="Key prefix" placeholder="Key prefix…" />
      <button type="submit">Find</button>
      <button type="button" onClick={onNew}>
        New key
      </button>
    </form>
  );
}

type DetailPaneProps = {
  readonly open: Open;
  readonly onOpen: (key: Uint8Array) => void;
  readonly onOpenFolder: (prefix: Uint8Array) => void;
  readonly onChanged: () => void;
};

function DetailPane({ open: { kind, path }, onOpen, onOpenFolder, onChanged }: DetailPaneProps) {
  switch (kind) {
    case 'new':
      return (
        <NewKey
          onDone={(key) => {
            onOpen(key);
            onChanged();
          }}
        />
      );
    case 'key':
      return <KeyView key={toBase64(path)} path={path} onChanged={onChanged} />;
    case 'v2':
      return <V2File key={path} path={path} />;
    case 'folder':
      return (
        <FolderView
          key={toBase64(path)}
          prefix={path}
          onOpen={onOpen}
          onOpenFolder={onOpenFolder}
          onChanged={onChanged}
        />
      );
  }
}
