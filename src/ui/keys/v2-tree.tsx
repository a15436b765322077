/** The files and directories of etcd's v2 API, shown if the node serves v2 and has any. */

import { useSignal } from '@preact/signals';
import { showName } from '../key-text.ts';
import { usePolled } from '../polled.ts';
import { readNode, type V2Node } from './v2-model.ts';

const POLL_MS = 10_000;

type V2TreeProps = { readonly path: string; readonly onOpen: (path: string) => void };

export function V2Tree({ path, onOpen }: V2TreeProps) {
  // The error is hidden, because the node may not serve v2.
  const { value } = usePolled(POLL_MS, (signal) => readNode(path, signal), { isCostly: true });
  const { nodes = [] } = value.value ?? {};
  if (nodes.length === 0) return null;
  return (
    <>
      {path === '/' && <h2>v2 keys</h2>}
      <ul>
        {nodes.map((node) => (
          <Item key={node.key} node={node} path={path} onOpen={onOpen} />
        ))}
      </ul>
    </>
  );
}

function Item({ node: { key = '', dir }, path, onOpen }: V2TreeProps & { node: V2Node }) {
  const isOpen = useSignal(false);
  const name = showName(key.slice(path === '/' ? 1 : path.length + 1));
  const toggle = (): void => {
    isOpen.value = !isOpen.value;
  };
  return (
    <li>
      {dir === true ? (
        <button type="button" class="entry folder" aria-expanded={isOpen.value} onClick={toggle}>
          {name}/
        </button>
      ) : (
        <button type="button" class="entry" onClick={() => onOpen(key)}>
          {name}
        </button>
      )}
      {isOpen.value && <V2Tree path={key} onOpen={onOpen} />}
    </li>
  );
}
