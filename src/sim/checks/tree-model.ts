/**
 * A simple model of etcd's v2 tree, made of nested objects, that reports its results as text. The
 * store's v2 tree is compared with it.
 */

import {
  type V2Event,
  V2Method,
  type V2Node,
  type V2Time,
  type V2WriteRequest,
} from '../../../include/kvstore.ts';

type Node = {
  readonly path: string;
  /** Undefined for a file. */
  readonly children: Map<string, Node> | undefined;
  value: string;
  modified: number;
  readonly created: number;
  /** Undefined if the node never expires. */
  expires: number | undefined;
};

/** A rejected write. The message is the v2 error code and its cause. */
class RejectedWrite extends Error {}

/** The reference model of a v2 tree. */
export class TreeModel {
  index = 0;
  readonly root: Node = directory('/', 0);
  #gapMs = 0;

  /** Models V2Tree.write and returns the result as text. */
  write(request: V2WriteRequest): string {
    this.#gapMs = request.time.wallMs - request.time.clockMs;
    try {
      return this.#write(request);
    } catch (error) {
      if (!(error instanceof RejectedWrite)) throw error;
      return `${error.message} @${this.index}`;
    }
  }

  /** Models V2Tree.expire and returns the expiry events in order. */
  expire({ clockMs, wallMs }: V2Time): string[] {
    this.#gapMs = wallMs - clockMs;
    const formatted: string[] = [];
    for (;;) {
      const due = this.#all(this.root)
        .filter(({ expires }) => expires !== undefined && expires < clockMs)
        .sort(
          (a, b) => a.expires! - b.expires! || Buffer.from(a.path).compare(Buffer.from(b.path)),
        );
      const [next] = due;
      if (next === undefined) return formatted;
      formatted.push(this.#remove(next, 'expire'));
    }
  }

  /** Formats every node, including hidden ones. */
  show(): string[] {
    return this.#all(this.root).map((node) => this.#format(node));
  }

  #write(request: V2WriteRequest): string {
    const { method, path, prevExist, prevIndex, prevValue } = request;
    const isCompared = prevIndex > 0 || prevValue.length > 0;
    if (method === V2Method.Delete) {
      if (isCompared) return this.#remove(this.#compared(request), 'compareAndDelete');
      if (path === '/') throw new RejectedWrite('107 /');
      const node = this.#find(path);
      const size = node.children?.size ?? 0;
      const isRecursive = request.isRecursive;
      if (node.children !== undefined && !request.isDirectory && !isRecursive) {
        throw new RejectedWrite(`102 ${path}`);
      }
      if (size > 0 && !isRecursive) throw new RejectedWrite(`108 ${path}`);
      return this.#remove(node, 'delete');
    }
    if (method === V2Method.Post) {
      const name = `${this.index + 1}`.padStart(20, '0');
      return this.#create(request, `${path === '/' ? '' : path}/${name}`, 'create');
    }
    if (prevExist === false) return this.#create(request, path, 'create');
    if (isCompared && path === '/') throw new RejectedWrite('107 /');
    if (isCompared) return this.#rewrite(request, this.#compared(request), 'compareAndSwap');
    if (prevExist === undefined) return this.#create(request, path, 'set');
    if (path === '/') throw new RejectedWrite('107 /');
    const node = this.#find(path);
    if (node.children !== undefined && request.value.length > 0)
      throw new RejectedWrite(`102 ${path}`);
    return this.#rewrite(request, node, 'update');
  }

  #create(request: V2WriteRequest, path: string, action: 'create' | 'set'): string {
    const kept = action === 'set' && request.isRefresh ? this.#find(path).value : undefined;
    if (path === '/') throw new RejectedWrite('107 /');
    const names = path.split('/').slice(1);
    let parent = this.root;
    // Check that no ancestor is a file before creating any directory.
    for (const name of names.slice(0, -1)) {
      const next = parent.children?.get(name);
      if (next === undefined) break;
      if (next.children === undefined) throw new RejectedWrite(`104 ${next.path}`);
      parent = next;
    }
    const index = this.index + 1;
    parent = this.root;
    for (const [slot, name] of names.slice(0, -1).entries()) {
      const next =
        parent.children?.get(name) ?? directory(`/${names.slice(0, slot + 1).join('/')}`, index);
      parent.children?.set(name, next);
      parent = next;
    }
    const before = parent.children?.get(names.at(-1)!);
    if (before !== undefined && action === 'create') throw new RejectedWrite(`105 ${path}`);
    if (before?.children !== undefined) throw new RejectedWrite(`102 ${path}`);
    const created: Node = {
      ...directory(path, index),
      children: request.isDirectory ? new Map() : undefined,
      value: request.isDirectory ? '' : (kept ?? request.value.toString()),
      expires: expiryOf(request),
    };
    const formatted = before && this.#format(before);
    parent.children?.set(names.at(-1)!, created);
    this.index = index;
    return `${action} ${this.#format(created)} <- ${formatted}`;
  }

  #rewrite(request: V2WriteRequest, node: Node, action: string): string {
    const before = this.#format(node);
    this.index += 1;
    node.expires = expiryOf(request);
    const { modified } = node;
    node.modified = this.index;
    if (node.children === undefined && !request.isRefresh) node.value = request.value.toString();
    const formatted = `${action} ${this.#format(node)} <- ${before}`;
    if (node.children !== undefined) node.modified = modified;
    return formatted;
  }

  #remove(node: Node, action: string): string {
    const names = node.path.split('/').slice(1);
    let parent = this.root;
    for (const name of names.slice(0, -1)) parent = parent.children?.get(name) ?? parent;
    parent.children?.delete(names.at(-1)!);
    this.index += 1;
    const kind = node.children === undefined ? 'file' : 'dir';
    return `${action} ${kind} ${node.path} ${this.index}/${node.created} <- ${this.#format(node)}`;
  }

  #compared(request: V2WriteRequest): Node {
    const { path, prevIndex, prevValue } = request;
    const node = this.#find(path);
    if (node.children !== undefined) throw new RejectedWrite(`102 ${path === '/' ? '' : path}`);
    const causes: string[] = [];
    if (prevValue.length > 0 && prevValue.toString() !== node.value) {
      causes.push(`[${prevValue} != ${node.value}]`);
    }
    if (prevIndex > 0 && prevIndex !== node.modified) {
      causes.push(`[${prevIndex} != ${node.modified}]`);
    }
    if (causes.length > 0) throw new RejectedWrite(`101 ${causes.join(' ')}`);
    return node;
  }

  #find(path: string): Node {
    let node = this.root;
    for (const name of path === '/' ? [] : path.split('/').slice(1)) {
      if (node.children === undefined) throw new RejectedWrite(`104 ${node.path}`);
      const next = node.children.get(name);
      if (next === undefined)
        throw new RejectedWrite(`100 ${node.path === '/' ? '' : node.path}/${name}`);
      node = next;
    }
    return node;
  }

  #all(node: Node): Node[] {
    return [...(node.children?.values() ?? [])].flatMap((child) => [child, ...this.#all(child)]);
  }

  #format({ path, children, value, modified, created, expires }: Node): string {
    const kind = children === undefined ? `file ${path} "${value}"` : `dir ${path}`;
    const until = expires === undefined ? '' : ` until ${expires + this.#gapMs}`;
    return `${kind} ${modified}/${created}${until}`;
  }
}

/** Formats an event of the real store in the model's format. */
export function eventText({ action, node, prevNode }: V2Event): string {
  return `${action} ${nodeText(node)} <- ${prevNode && nodeText(prevNode)}`;
}

/** Formats a node of the real store in the model's format. */
export function nodeText(node: V2Node): string {
  const { key, isDirectory, value, modifiedIndex, createdIndex, expirationMs } = node;
  const kind = isDirectory
    ? `dir ${key}`
    : `file ${key}${value === undefined ? '' : ` "${value}"`}`;
  const until = expirationMs === undefined ? '' : ` until ${expirationMs}`;
  return `${kind} ${modifiedIndex}/${createdIndex}${until}`;
}

function directory(path: string, index: number): Node {
  return {
    path,
    children: new Map<string, Node>(),
    value: '',
    modified: index,
    created: index,
    expires: undefined,
  };
}

function expiryOf({ ttlSeconds, time }: V2WriteRequest): number | undefined {
  return ttlSeconds === undefined ? undefined : time.clockMs + ttlSeconds * 1_000;
}
