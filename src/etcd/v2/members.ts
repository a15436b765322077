/**
 * Applies membership changes to etcd's v2 store. The members are not imported, but each change that
 * etcd accepted has advanced the store's index.
 */

import { posix } from 'node:path';
import { corruptFileError } from '../corruption.ts';
import type { ConfChange } from '../schema/storage.ts';
import { Change } from '../wal/members.ts';
import { type EtcdV2Tree, removeNode, setNode } from './tree.ts';

const MEMBERS = '/0/members';
const REMOVED = '/0/removed_members';

/** The limit of etcd 3.4 and 3.5, the releases that serve the v2 API. */
const LEARNERS_MAX = 1;

/** A member, as the store and the log's changes describe it. */
type Attributes = {
  readonly peerURLs: readonly string[];
  readonly isLearner: boolean;
  readonly isPromote: boolean;
};

/** Returns whether a path holds the name and client URLs of a member that does not exist. */
export function isOfUnknownMember({ nodes }: EtcdV2Tree, path: string): boolean {
  return path.startsWith(`${MEMBERS}/`) && !nodes.has(posix.dirname(path));
}

/** Applies a logged change, unless etcd rejected it. @throws KvorumError FrameMalformed */
export function applyConfChange(tree: EtcdV2Tree, { type, node_id, context }: ConfChange): void {
  const id = node_id.toString(16);
  if (tree.nodes.has(`${REMOVED}/${id}`)) return;
  const path = `${MEMBERS}/${id}`;
  const member = attributesAt(tree, path);
  if (type === Change.Remove) {
    if (member === undefined) return;
    removeNode(tree, path);
    return setNode(tree, `${REMOVED}/${id}`, Buffer.alloc(0));
  }
  const save = (attributes: Attributes): void =>
    setNode(tree, `${path}/raftAttributes`, Buffer.from(JSON.stringify(attributes)));
  const wanted = parseAttributes(context);
  if (wanted.isPromote) {
    if (member?.isLearner === true) save({ ...member, isLearner: false });
    return;
  }
  const others = [...(tree.nodes.get(MEMBERS)?.children ?? [])].flatMap((other) =>
    other === path ? [] : (attributesAt(tree, other) ?? []),
  );
  if (others.some(({ peerURLs }) => peerURLs.some((url) => wanted.peerURLs.includes(url)))) return;
  const hasRoom =
    !wanted.isLearner || others.filter((each) => each.isLearner).length < LEARNERS_MAX;
  if (type === Change.Update ? member !== undefined : member === undefined && hasRoom) save(wanted);
}

function attributesAt({ nodes }: EtcdV2Tree, memberPath: string): Attributes | undefined {
  const node = nodes.get(`${memberPath}/raftAttributes`);
  return node && parseAttributes(node.value);
}

function parseAttributes(json: Buffer): Attributes {
  try {
    const { peerURLs, isLearner, isPromote } = JSON.parse(json.toString());
    return { peerURLs: [...(peerURLs ?? [])], isLearner: !!isLearner, isPromote: !!isPromote };
  } catch {
    throw corruptFileError('the description of a member is malformed');
  }
}
