/**
 * The key browser: a tree of keys, with the selected key or folder beside it. A narrow window shows
 * one folder at a time, with its actions, its contents and a link to its parent.
 */

import './keys.css';
import { signal, useSignal } from '@preact/signals';
import { useEffect, useRef } from 'preact/hooks';
import { toBase64 } from '../api-client.ts';
import { ErrorAlert } from '../error-alert.tsx';
import { readKey, showKey } from '../key-text.ts';
import { navigate, route } from '../navigation.ts';
import { hasLeader } from '../node-state.ts';
import { parentOf } from './folder.ts';
import { FolderView } from './folder-view.tsx';
import { KeyView, NewKey } from './key-view.tsx';
import { folderLink, keyLink, newKeyLink, type Open, readKeysRoute, v2Link } from './links.ts';
import { Tree } from './tree.tsx';
import { treeRoot, withTree } from './tree-root.ts';
import { V2File } from './v2-file.tsx';
import { V2Tree } from './v2-tree.tsx';

const NO_LEADER = 'The node has no leader, so the keys shown may be stale.';

const ALL: Uint8Array = new Uint8Array(0);

/** Matches a window too narrow for two columns. The style sheet uses the same breakpoint. */
const narrow = matchMedia('(width < 48rem)');
const isNarrow = signal(narrow.matches);
narrow.addEventListener('change', () => {
  isNarrow.value = narrow.matches;
});

export function Keys() {
  const prefix = treeRoot();
  const open = readKeysRoute(route.value.query);
  /** The key or folder from which the user navigated up. */
  const left = useSignal<Uint8Array | undefined>(undefined);
  const go = (link: string, from?: Uint8Array): void => {
    navigate(withTree(link));
    left.value = from;
  };
  const onOpen = (path: Uint8Array): void => go(keyLink(path));
  const onOpenFolder = (path: Uint8Array): void => go(folderLink(path));
  const onFind = (path: Uint8Array): void => navigate(withTree(folderLink(path), path));

  const { kind, path } = open;
  const bytes = path instanceof Uint8Array ? path : undefined;
  const isSingleColumn = isNarrow.value;
  const isFolder = kind === 'folder';
  const root = isSingleColumn && isFolder ? path : prefix;
  // A narrow window has space for either the folder's list or its table.
  const hasTable = !isSingleColumn || (isFolder && open.isTableRequested);
  const folder = isFolder ? path : parentOf(bytes, ALL);
  const detailPane = (
    <section key="detail" class="detail">
      <DetailPane {...{ open, hasTable, onOpen, onOpenFolder }} />
    </section>
  );
  const treePane = (
    <section key="tree" class="tree">
      {!isSingleColumn && prefix.length > 0 && <AllKeysLink />}
      {(!isSingleColumn || (isFolder && !hasTable)) && (
        <Tree
          key={toBase64(root)}
          prefix={root}
          current={isSingleColumn ? left.value : bytes}
          isFlat={isSingleColumn}
          {...{ onOpen, onOpenFolder, onFind }}
        />
      )}
      {(!isSingleColumn || (isFolder && path.length === 0)) && (
        <V2Tree path="/" onOpen={(path) => go(v2Link(path))} />
      )}
    </section>
  );
  return (
    <main class="keys">
      <div>
        <Find onFind={(text) => onFind(readKey(text))} onNew={() => go(newKeyLink(folder))} />
        <ErrorAlert text={hasLeader.value ? '' : NO_LEADER} />
        {isSingleColumn && (!isFolder || path.length > 0) && (
          <ParentLink
            key={bytes === undefined ? kind : toBase64(bytes)}
            to={parentOf(bytes, prefix)}
            onUp={(path) => go(folderLink(path), bytes)}
          />
        )}
      </div>
      {/* The panes are keyed, so that a change of layout keeps an unsaved edit. */}
      {isSingleColumn ? [detailPane, treePane] : [treePane, detailPane]}
    </main>
  );
}

/** Leads from a narrowed tree to the whole one. */
function AllKeysLink() {
  return (
    <a class="entry up" href={folderLink(ALL)}>
      All keys
    </a>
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
      <button type="submit">Go</button>
      <button type="button" onClick={onNew}>
        New key
      </button>
    </form>
  );
}

type DetailPaneProps = {
  readonly open: Open;
  readonly hasTable: boolean;
  readonly onOpen: (key: Uint8Array) => void;
  readonly onOpenFolder: (prefix: Uint8Array) => void;
};

function DetailPane({ open, hasTable, onOpen, onOpenFolder }: DetailPaneProps) {
  const { kind, path } = open;
  switch (kind) {
    case 'new':
      return <NewKey key={toBase64(open.prefix)} prefix={open.prefix} onDone={onOpen} />;
    case 'key':
      return <KeyView key={toBase64(path)} path={path} />;
    case 'v2':
      return <V2File key={path} path={path} />;
    case 'folder':
      return (
        <FolderView
          key={toBase64(path)}
          listing={open.listing}
          hasTable={hasTable}
          onOpen={onOpen}
          onOpenFolder={onOpenFolder}
        />
      );
  }
}

type ParentLinkProps = { readonly to: Uint8Array; readonly onUp: (to: Uint8Array) => void };

/** Renders the link and focuses it, because the button that was pressed has been removed. */
function ParentLink({ to, onUp }: ParentLinkProps) {
  const button = useRef<HTMLButtonElement>(null);
  useEffect(() => button.current?.focus(), []);
  return (
    <button ref={button} type="button" class="entry up" onClick={() => onUp(to)}>
      {to.length === 0 ? 'All keys' : showKey(to)}
    </button>
  );
}
