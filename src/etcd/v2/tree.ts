/**
 * etcd's v2 store, rebuilt in memory from its files. Users' keys are below `/1`, the members below
 * `/0`, and the v2 API's users and roles below `/2`.
 *
 * Every successful change in any of them advances one index. The WAL also holds requests that
 * failed, and later ones compare with that index, so the rules must be exactly etcd's. They differ
 * from those of kvorum's own tree, which counts milliseconds and limits paths and expiries.
 */

import { posix } from 'node:path';
import type { V2Request } from '../schema/storage.ts';

/** A file or directory. */
export type EtcdV2Node = {
  /** The paths of a directory's children; undefined for a file. */
  readonly children: Set<string> | undefined;
  readonly value: Buffer;
  readonly createdIndex: number;
  readonly modifiedIndex: number;
  /** Nanoseconds since the Unix epoch; 0 for never. */
  readonly expirationNs: bigint;
};

/** The store. Every ancestor of a node is a directory. */
export type EtcdV2Tree = {
  index: number;
  /** All nodes, by path. */
  readonly nodes: Map<string, EtcdV2Node>;
  /** The expiration times of the nodes that have one, by path. */
  readonly expiring: Map<string, bigint>;
};

/** The directory of users' keys. */
export const KEYS_ROOT = '/1';

/** Directories that always exist, and that no request can change. */
const FIXED_PATHS = ['/', '/0', KEYS_ROOT];

/** etcd creates a node without an expiration if that is before the year 2000. */
const EXPIRATION_NS_MIN = 946_684_800_000_000_000n;

/** Number of digits in the names that POST generates. */
const NAME_DIGITS = 20;

const NO_VALUE = Buffer.alloc(0);

/** Creates the store of a new member. */
export function createTree(): EtcdV2Tree {
  const tree = { index: 0, nodes: new Map(), expiring: new Map() };
  for (const path of FIXED_PATHS) putNode(tree, path, newNode(undefined, 0, 0n));
  return tree;
}

/** Stores a node, whose parent must exist. */
export function putNode({ nodes, expiring }: EtcdV2Tree, path: string, node: EtcdV2Node): void {
  nodes.set(path, node);
  if (path !== '/') nodes.get(posix.dirname(path))!.children!.add(path);
  if (node.expirationNs === 0n) expiring.delete(path);
  else expiring.set(path, node.expirationNs);
}

/**
 * Applies a logged request. One that etcd rejected changes nothing.
 * @param updatesDirectories etcd 3.5 rejects an update of a directory's TTL, which 3.4 applies
 */
export function applyRequest(
  tree: EtcdV2Tree,
  request: V2Request,
  updatesDirectories: boolean,
): void {
  const { dir, val, prev_exist: prevExist, expiration } = request;
  const method = request.method.toString();
  if (method === 'SYNC') return expire(tree, request.time);
  const path = posix.resolve('/', request.path.toString());
  const created = dir ? undefined : val;
  if (method === 'POST') {
    const name = String(tree.index + 1).padStart(NAME_DIGITS, '0');
    const child = posix.join(path, name);
    if (!tree.nodes.has(child)) setNode(tree, child, created, expiration);
    return;
  }
  if (FIXED_PATHS.includes(path)) return;
  const found = tree.nodes.get(path);
  const isConditional = request.prev_index > 0 || request.prev_value.length > 0;
  if (method === 'PUT' && prevExist === false) {
    if (found === undefined) setNode(tree, path, created, expiration);
  } else if (isConditional && !matches(found, request)) {
    return;
  } else if (method === 'DELETE') {
    const isAllowed = !found?.children || request.recursive || (dir && found.children.size === 0);
    if (isAllowed) removeNode(tree, path);
  } else if (method === 'PUT' && (isConditional || prevExist === true)) {
    if (found && (!found.children || updatesDirectories)) update(tree, path, found, request);
  } else if (method === 'PUT' && (found !== undefined || !request.refresh)) {
    setNode(tree, path, request.refresh && !dir ? found?.value : created, expiration);
  }
}

/**
 * Creates a node and its missing ancestors, or replaces a file.
 * @param value undefined for a directory
 */
export function setNode(
  tree: EtcdV2Tree,
  path: string,
  value: Buffer | undefined,
  expirationNs = 0n,
): void {
  const { nodes } = tree;
  const missing: string[] = [];
  let above = posix.dirname(path);
  for (; !nodes.has(above); above = posix.dirname(above)) missing.push(above);
  if (nodes.get(above)!.children === undefined || nodes.get(path)?.children !== undefined) return;
  tree.index += 1;
  for (const each of missing.reverse()) putNode(tree, each, newNode(undefined, tree.index, 0n));
  const expiration = expirationNs < EXPIRATION_NS_MIN ? 0n : expirationNs;
  putNode(tree, path, newNode(value, tree.index, expiration));
}

/** Removes a node and its descendants as one change, if it exists. */
export function removeNode(tree: EtcdV2Tree, path: string): void {
  const { nodes, expiring } = tree;
  if (!nodes.has(path)) return;
  tree.index += 1;
  nodes.get(posix.dirname(path))!.children!.delete(path);
  const paths = [path];
  for (const each of paths) {
    for (const child of nodes.get(each)!.children ?? []) paths.push(child);
    nodes.delete(each);
    expiring.delete(each);
  }
}

function newNode(value: Buffer | undefined, index: number, expirationNs: bigint): EtcdV2Node {
  const children = value === undefined ? new Set<string>() : undefined;
  const indexes = { createdIndex: index, modifiedIndex: index };
  return { children, value: value ?? NO_VALUE, ...indexes, expirationNs };
}

/** Returns whether a node is a file that meets a request's conditions. */
function matches(node: EtcdV2Node | undefined, request: V2Request): boolean {
  const { prev_index: index, prev_value: value } = request;
  if (node === undefined || node.children !== undefined) return false;
  return (
    (index === 0 || index === node.modifiedIndex) && (!value.length || value.equals(node.value))
  );
}

/** Changes a file's value and expiration, or a directory's expiration. */
function update(tree: EtcdV2Tree, path: string, node: EtcdV2Node, request: V2Request): void {
  const { val, refresh, expiration: expirationNs } = request;
  if (node.children !== undefined && val.length > 0) return;
  tree.index += 1;
  const written = { value: refresh ? node.value : val, modifiedIndex: tree.index };
  putNode(tree, path, { ...node, ...(node.children === undefined && written), expirationNs });
}

/** Removes the nodes that are due, earliest first. Each is one change. */
function expire(tree: EtcdV2Tree, nowNs: bigint): void {
  const due = [...tree.expiring].filter(([, expirationNs]) => expirationNs <= nowNs);
  for (const [path] of due.sort(([, a], [, b]) => Number(a - b))) removeNode(tree, path);
}
