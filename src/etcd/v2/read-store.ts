/**
 * Reads the v2 store of a stopped etcd member. etcd keeps it in memory, so it is in neither the
 * database nor a saved snapshot: only in the latest Raft snapshot and the WAL entries after it.
 */

import { KvorumError } from '../../../include/rpc.ts';
import { decodeRecord } from '../corruption.ts';
import { ConfChange, V2Request } from '../schema/storage.ts';
import { CONF_CHANGE } from '../wal/members.ts';
import { entriesAfter, type LoggedEntry } from '../wal/read-log.ts';
import { listSegments, readSegments } from '../wal/segments.ts';
import { applyConfChange, isOfUnknownMember } from './members.ts';
import { parseSnapshot, readLatestSnapshot } from './snapshot.ts';
import { applyRequest, createTree, type EtcdV2Tree, KEYS_ROOT } from './tree.ts';

/** The methods that change the store. */
const METHODS = ['PUT', 'POST', 'DELETE', 'SYNC'];

/**
 * Returns the store, or undefined if it holds no keys of users.
 *
 * @param lastIndex the last log entry to apply
 * @param isBefore35 whether the etcd that ran last was older than 3.5
 * @throws KvorumError FrameMalformed (as rejection)
 */
export async function readV2Store(
  snapDir: string,
  walDir: string,
  lastIndex: number,
  isBefore35: boolean,
): Promise<EtcdV2Tree | undefined> {
  const snapshot = readLatestSnapshot(snapDir);
  const index = snapshot?.index ?? 0;
  let mayHaveKeys = snapshot?.json.includes(`"Path":"${KEYS_ROOT}/`) === true;
  const isNeeded = ({ type, data }: LoggedEntry): boolean => {
    if (type === CONF_CHANGE) return true;
    const request = requestIn(data);
    mayHaveKeys ||= request?.path.toString().startsWith(KEYS_ROOT) === true;
    return request !== undefined;
  };
  const log = await readSegments(listSegments(walDir, index), isNeeded);
  if (!mayHaveKeys) return undefined;
  const tree = snapshot === undefined ? createTree() : parseSnapshot(snapshot);
  for (const { type, data } of entriesAfter(log, index, lastIndex)) {
    if (type === CONF_CHANGE) {
      applyConfChange(tree, decodeRecord(ConfChange, data));
      continue;
    }
    const request = requestIn(data);
    if (request === undefined || isOfUnknownMember(tree, request.path.toString())) continue;
    applyRequest(tree, request, isBefore35);
  }
  return tree.nodes.get(KEYS_ROOT)?.children?.size ? tree : undefined;
}

/** Decodes an entry that is a v2 write. Returns undefined for any other. */
function requestIn(data: Buffer): V2Request | undefined {
  try {
    const request = decodeRecord(V2Request, data);
    return METHODS.includes(request.method.toString()) ? request : undefined;
  } catch (cause) {
    if (cause instanceof KvorumError) return undefined;
    throw cause;
  }
}
