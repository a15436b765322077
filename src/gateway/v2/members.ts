/** `/v2/members` and `/v2/machines`: lists and changes the cluster's membership. */

import type { NodeId } from '../../../include/node.ts';
import { ErrorCode, FrameType, type MembersReport } from '../../../include/rpc.ts';
import { messageOf } from '../../base/errors.ts';
import type { Json } from '../../base/go-json.ts';
import { isObject } from '../../base/objects.ts';
import type { Member } from '../../etcd/schema/cluster.ts';
import { memberIdOf } from '../calls/member-id.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { type Caller, GATEWAY_CALLER } from '../calls/principal.ts';
import { checkRoot } from '../v3/check-root.ts';
import {
  changeAsEtcd,
  changeMembers,
  KNOWN_MEMBERS,
  membersOf,
  peerAddressOf,
  rosterOf,
} from '../v3/cluster.ts';
import { MessageError, translate } from './messages.ts';

const rethrowUrlExists = translate(ErrorCode.PeerUrlExists, 409, 'membership: peerURL exists');

function showMember({ ID: id, name, peerURLs, clientURLs }: Member): Json {
  return { id: id.toString(16), name, peerURLs, clientURLs };
}

/** Returns all members. */
export async function listMembers(node: NodeClient, caller: Caller): Promise<Json> {
  return { members: membersOf(node, await report(node, caller)).map(showMember) };
}

/** Returns the client URLs of all members, sorted and comma-separated. */
export async function listMachines(node: NodeClient, caller: Caller): Promise<string> {
  const members = membersOf(node, await report(node, caller));
  const urls = members.flatMap(({ clientURLs }) => clientURLs);
  return urls.sort().join(', ');
}

/** Returns the leader. */
export async function getLeader(node: NodeClient, caller: Caller): Promise<Json> {
  const { leader } = await node.requestLocal({ type: FrameType.Status });
  const id = memberIdOf(node.clusterId, leader);
  const members = id === 0n ? [] : membersOf(node, await report(node, caller));
  const found = members.find((each) => each.ID === id);
  if (found === undefined) throw new MessageError(503, 'During election');
  return showMember(found);
}

/** Adds a member and returns it. */
export async function addMember(node: NodeClient, caller: Caller, body: string): Promise<Json> {
  const add = peerAddressIn(body);
  const reply = await changeAsEtcd(node, caller, { add }).catch(rethrowUrlExists);
  const id = memberIdOf(node.clusterId, reply.added[0] ?? -1);
  const member = membersOf(node, reply).find((each) => each.ID === id);
  if (member === undefined) throw new MessageError(500, 'Internal Server Error');
  return showMember(member);
}

/** Updates a member's peer URL. */
export async function updateMember(
  node: NodeClient,
  caller: Caller,
  name: string,
  body: string,
): Promise<void> {
  const place = peerAddressIn(body);
  await checkRoot(node, caller);
  const update = await find(node, name);
  await changeMembers(node, caller, { update, ...place }).catch(rethrowUrlExists);
}

/** Removes a member permanently. */
export async function removeMember(node: NodeClient, caller: Caller, name: string): Promise<void> {
  await checkRoot(node, caller);
  await changeAsEtcd(node, caller, { remove: await find(node, name) });
}

function report(node: NodeClient, caller: Caller = GATEWAY_CALLER): Promise<MembersReport> {
  return node.requestLocal(KNOWN_MEMBERS, node.timeoutMs, caller);
}

/** Returns the node ID for a hexadecimal member ID. */
async function find(node: NodeClient, name: string): Promise<NodeId> {
  const unknown = new MessageError(404, `No such member: ${name}`);
  if (!/^[0-9a-f]{1,16}$/i.test(name)) throw unknown;
  const memberId = BigInt(`0x${name}`);
  const { nextId, members } = rosterOf(await report(node));
  const isMatch = (id: NodeId): boolean => memberIdOf(node.clusterId, id) === memberId;
  const found = members.find(({ id }) => isMatch(id));
  if (found !== undefined) return found.id;
  // IDs are never reused, so an assigned ID that is not in the roster has been removed.
  for (let id = 0; id < nextId; id += 1) {
    if (isMatch(id)) throw new MessageError(410, `Member permanently removed: ${name}`);
  }
  throw unknown;
}

/** Returns the peer address from the `peerURLs` of a request body. */
function peerAddressIn(body: string): ReturnType<typeof peerAddressOf> {
  const urls = urlsIn(body);
  const [first] = urls;
  if (first === undefined) throw new MessageError(400, 'no valid URLs given');
  const badScheme = urls.find((url) => !/^https?:\/\//.test(url));
  if (badScheme !== undefined) {
    throw new MessageError(400, `URL scheme must be http, https, unix, or unixs: ${badScheme}`);
  }
  const withPath = urls.find((url) => /^https?:\/\/[^/]*\/./.test(url));
  if (withPath !== undefined)
    throw new MessageError(400, `URL must not contain a path: ${withPath}`);
  try {
    return peerAddressOf(urls);
  } catch {
    throw new MessageError(400, `URL address does not have the form "host:port": ${first}`);
  }
}

function urlsIn(body: string): string[] {
  let parsed: unknown;
  try {
    parsed = JSON.parse(Buffer.from(body, 'latin1').toString());
  } catch (error) {
    throw new MessageError(400, messageOf(error));
  }
  const peerURLs = isObject(parsed) && parsed.peerURLs;
  return Array.isArray(peerURLs) ? peerURLs.filter((url) => typeof url === 'string') : [];
}
