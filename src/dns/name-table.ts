/**
 * The registered DNS entries, as a tree of labels from the root. The tree supports subtree lookups,
 * and makes a name that has only descendants exist (an empty non-terminal, RFC 8020).
 *
 * Limits: DNS_KEYS_MAX keys and DNS_TABLE_BYTES_MAX bytes. Keys that do not fit are dropped.
 */

import { DNS_KEYS_MAX, DNS_TABLE_BYTES_MAX, DNS_VISITS_MAX } from '../../include/dns.ts';
import type { Entry, NamedEntry } from './entries.ts';

/** Query labels that match any label, as in SkyDNS. */
const ANY_LABELS = ['*', 'any'];

/** Fraction of the limits at or below which the table has space to reload dropped keys. */
const RELOAD_FILL_MAX = 7 / 8;

/** A name in the tree. */
export type NameNode = {
  children: Map<string, NameNode> | undefined;
  /** The name's entries, by the store key that registered each. */
  entries: Map<string, Entry> | undefined;
};

type Source = { readonly namedEntries: readonly NamedEntry[]; readonly sizeBytes: number };

/** The table of DNS names. */
export class NameTable {
  readonly #root: NameNode = emptyNode();
  readonly #sources: Map<string, Source> = new Map();
  readonly #onChange: () => void;
  #sizeBytes = 0;

  /** @param onChange called after each change */
  constructor(onChange: () => void) {
    this.#onChange = onChange;
  }

  /** Number of keys in the table. */
  get count(): number {
    return this.#sources.size;
  }

  /** Whether the table has enough free space to reload dropped keys. */
  get hasSpace(): boolean {
    const isFew = this.#sources.size <= DNS_KEYS_MAX * RELOAD_FILL_MAX;
    return isFew && this.#sizeBytes <= DNS_TABLE_BYTES_MAX * RELOAD_FILL_MAX;
  }

  /**
   * Replaces the entries that a key registers. An empty `namedEntries` removes the key.
   *
   * @returns false if the key is dropped because the table is full
   */
  set(key: string, namedEntries: readonly NamedEntry[], sizeBytes: number): boolean {
    const before = this.#sources.get(key);
    if (before === undefined && namedEntries.length === 0) return true;
    if (before !== undefined) this.#remove(key, before);
    const isFull =
      this.#sources.size >= DNS_KEYS_MAX || this.#sizeBytes + sizeBytes > DNS_TABLE_BYTES_MAX;
    const isDropped = isFull && namedEntries.length > 0;
    if (!isDropped && namedEntries.length > 0) this.#put(key, { namedEntries, sizeBytes });
    this.#onChange();
    return !isDropped;
  }

  /** Removes the keys under `prefix` that are not in `present`. */
  keepOnly(prefix: string, present: ReadonlySet<string>): void {
    for (const key of this.#sources.keys()) {
      if (key.startsWith(prefix) && !present.has(key)) this.set(key, [], 0);
    }
  }

  /**
   * Returns the tree node for a name, or undefined if there is none. A `*` wildcard matches a
   * missing sibling and everything below it (RFC 4592).
   *
   * @param labels in order from the root
   */
  find(labels: readonly string[]): NameNode | undefined {
    let node = this.#root;
    for (const label of labels) {
      const next = node.children?.get(label);
      if (next === undefined) return node === this.#root ? undefined : node.children?.get('*');
      node = next;
    }
    return node;
  }

  /** Returns the tree nodes that match a name, where `*` and `any` match any label. */
  match(labels: readonly string[]): NameNode[] {
    if (!labels.some(isAnyLabel)) {
      const node = this.find(labels);
      return node === undefined ? [] : [node];
    }
    let nodes = [this.#root];
    for (const label of labels) {
      const next: NameNode[] = [];
      for (const { children } of nodes) {
        const named = children?.get(label);
        if (isAnyLabel(label)) pushSome(next, children, DNS_VISITS_MAX);
        else if (named !== undefined) next.push(named);
      }
      nodes = next;
    }
    return nodes;
  }

  #put(key: string, source: Source): void {
    this.#sources.set(key, source);
    this.#sizeBytes += source.sizeBytes;
    for (const { name, entry } of source.namedEntries) {
      let node = this.#root;
      for (const label of labelsOf(name)) {
        node.children ??= new Map();
        node = node.children.getOrInsertComputed(label, emptyNode);
      }
      node.entries ??= new Map();
      node.entries.set(key, entry);
    }
  }

  /** Removes a key and prunes the names that become empty. */
  #remove(key: string, source: Source): void {
    this.#sources.delete(key);
    this.#sizeBytes -= source.sizeBytes;
    for (const { name } of source.namedEntries) {
      const path = [this.#root];
      const labels = labelsOf(name);
      for (const label of labels) {
        const next = path.at(-1)?.children?.get(label);
        if (next === undefined) break;
        path.push(next);
      }
      if (path.length <= labels.length) continue; // the key listed this name twice
      path.at(-1)?.entries?.delete(key);
      for (let depth = labels.length; depth > 0 && isEmpty(path[depth]!); depth -= 1) {
        path[depth - 1]!.children?.delete(labels[depth - 1]!);
      }
    }
  }
}

/** Collects up to `countMax` entries of `nodes` and, if `isDeep`, below them, breadth first. */
export function entriesOf(nodes: readonly NameNode[], isDeep: boolean, countMax: number): Entry[] {
  const found = new Set<Entry>();
  const waiting = [...nodes];
  for (let next = 0; next < waiting.length && found.size < countMax; next += 1) {
    const { entries, children } = waiting[next]!;
    for (const entry of entries?.values() ?? []) {
      if (found.size < countMax) found.add(entry);
    }
    if (isDeep) pushSome(waiting, children, DNS_VISITS_MAX);
  }
  return [...found];
}

/** Returns a name's labels in order from the root. */
export function labelsOf(name: string): string[] {
  return name.split('.').reverse();
}

/** Appends child nodes to `nodes` until it has `countMax` elements. */
function pushSome(
  nodes: NameNode[],
  children: ReadonlyMap<string, NameNode> | undefined,
  countMax: number,
): void {
  for (const node of children?.values() ?? []) {
    if (nodes.length >= countMax) return;
    nodes.push(node);
  }
}

function isAnyLabel(label: string): boolean {
  return ANY_LABELS.includes(label);
}

function emptyNode(): NameNode {
  return { children: undefined, entries: undefined };
}

function isEmpty({ children, entries }: NameNode): boolean {
  return (children?.size ?? 0) === 0 && (entries?.size ?? 0) === 0;
}
