/**
 * Reads member IDs in both forms: the node ID that kvorum prints, and the 64-bit ID that etcd's
 * API and metrics show. Both are hexadecimal. An ID that is small enough is a node ID.
 */

import type { Client } from '../../../include/client.ts';
import { NODE_ID_MAX, type NodeId } from '../../../include/node.ts';
import { ErrorCode, KvorumError } from '../../../include/rpc.ts';
import { memberIdOf } from '../../gateway/calls/member-id.ts';
import { rejectArguments } from './errors.ts';

/** Parses a member ID in either form. @throws CommandError */
export function parseMemberId(text: string): bigint {
  const fail = (reason: string): never =>
    rejectArguments(`strconv.ParseUint: parsing ${JSON.stringify(text)}: ${reason}`);
  if (!/^[0-9a-fA-F]+$/.test(text)) return fail('invalid syntax');
  const id = BigInt(`0x${text}`);
  return id < 2n ** 64n ? id : fail('value out of range');
}

/**
 * Like parseMemberId, but also parses a 64-bit ID in decimal, as etcd's JSON shows it. etcdctl's
 * own commands reject that form.
 *
 * @throws CommandError
 */
export function parseAnyMemberId(text: string): bigint {
  const isTooLongForHex = /^[1-9]\d{16,19}$/.test(text);
  return isTooLongForHex && BigInt(text) < 2n ** 64n ? BigInt(text) : parseMemberId(text);
}

/**
 * Returns the node ID for a member ID in either form.
 *
 * @throws KvorumError `unknown`, if no member has this 64-bit ID
 */
export async function findNodeId(
  client: Pick<Client, 'members'>,
  id: bigint,
  unknown: ErrorCode = ErrorCode.MemberNotFound,
): Promise<NodeId> {
  if (id <= NODE_ID_MAX) return Number(id);
  const { clusterId, members } = await client.members();
  const found = members.find((member) => memberIdOf(clusterId, member.id) === id);
  if (found === undefined) throw new KvorumError(unknown);
  return found.id;
}
