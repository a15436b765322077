/** Reads the membership of an etcd cluster from a member's WAL. */

import { corruptFileError, decodeRecord } from '../corruption.ts';
import { ConfChange, WalMetadata } from '../schema/storage.ts';
import type { EtcdLog } from './read-log.ts';

/** The entry type of membership changes. */
export const CONF_CHANGE = 1;

/** The types of membership changes. */
export const Change = { Add: 0, Remove: 1, Update: 2, AddLearner: 3 } as const;

/** A member of an etcd cluster. */
export type EtcdMember = { readonly name: string; readonly peerUrls: readonly string[] };

/** A restored etcd cluster, as one member's WAL describes it. */
export type RestoredCluster = {
  readonly clusterId: bigint;
  readonly members: readonly EtcdMember[];
  /** The member that owns the WAL. */
  readonly self: EtcdMember;
};

/**
 * Counts the members, including those whose addition is not known to be committed.
 *
 * @param stored the member ids in the database, which may lag behind the log. They are ignored if
 *   the log is complete, because the restore of etcd 3.4 leaves the old cluster's members there.
 * @throws KvorumError FrameMalformed
 */
export function countMembers(
  log: EtcdLog,
  stored: readonly bigint[],
  appliedIndex: number,
): number {
  const isComplete = log.entries.has(1);
  const ids = new Set(isComplete ? [] : stored);
  for (let index = isComplete ? 1 : appliedIndex + 1; index <= log.lastIndex; index += 1) {
    const entry = log.entries.get(index);
    if (entry?.type !== CONF_CHANGE) continue;
    const { type, node_id: id } = decodeRecord(ConfChange, entry.data);
    // etcd logs a change before it checks it. Term 1 has only the initial members.
    const isRejected = entry.term > 1 && index <= appliedIndex && !stored.includes(id);
    if ((type === Change.Add || type === Change.AddLearner) && !isRejected) ids.add(id);
    if (type === Change.Remove && index <= Math.max(log.commit, appliedIndex)) ids.delete(id);
  }
  return ids.size;
}

/**
 * Recognizes the WAL that etcd's `snapshot restore` writes: one entry per member of the new
 * cluster, and nothing else. Returns undefined if the member has received an entry since.
 *
 * @param appliedIndex the consistent index of the member's database
 * @throws KvorumError FrameMalformed
 */
export function readRestoredCluster(
  log: EtcdLog,
  appliedIndex: number,
): RestoredCluster | undefined {
  if (log.metadata === undefined || log.lastIndex !== appliedIndex) return undefined;
  const members = new Map<bigint, EtcdMember>();
  for (let index = 1; index <= log.lastIndex; index += 1) {
    const entry = log.entries.get(index);
    if (entry?.type !== CONF_CHANGE || entry.term !== 1) return undefined;
    const { type, node_id: id, context } = decodeRecord(ConfChange, entry.data);
    if (type !== Change.Add) return undefined;
    members.set(id, parseMember(context));
  }
  const { NodeID, ClusterID } = decodeRecord(WalMetadata, log.metadata);
  const self = members.get(NodeID);
  return self && { clusterId: ClusterID, members: [...members.values()], self };
}

function parseMember(json: Buffer): EtcdMember {
  try {
    const { name, peerURLs: urls } = JSON.parse(json.toString());
    const isList = Array.isArray(urls) && urls.every((url) => typeof url === 'string');
    if (typeof name === 'string' && isList && urls.length > 0) return { name, peerUrls: urls };
  } catch {
    // Reported below.
  }
  throw corruptFileError('its log adds a member without a name or a peer URL');
}
