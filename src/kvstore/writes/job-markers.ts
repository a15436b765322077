/**
 * Recognizes the markers of a work queue's jobs: their claims, attempts and delays
 * (client/recipes/job-keys.ts). A worker must write them before it can remove a job, so a quota
 * counts them but admits them even when it is full.
 *
 * A job has at most three markers, and no marker can be a job, because an ID is hexadecimal.
 * Markers that outlive their job keep its place in the quota (check-quotas.ts), which bounds them.
 */

import { type PutRequest, Table } from '../../../include/kvstore.ts';
import { hasPrefix } from '../../base/key-prefix.ts';
import { hasRule } from '../records/replay-rules.ts';
import type { StoreState } from '../state/store-state.ts';

const MARKER_KINDS = ['claims', 'attempts', 'delays'];
const ID = '(/[0-9a-f/-]+)$';
const MARKER = new RegExp(`/(?:${MARKER_KINDS.join('|')})${ID}`);
const JOB = new RegExp(`/jobs${ID}`);

/** The longest value of a marker: a lease ID in hexadecimal, with its sign. */
const MARKER_VALUE_BYTES_MAX = 17;

/** Returns the key of the job that a key would mark, or undefined if it is no marker. */
export function jobOfMarker({ clusterVersion }: StoreState, key: Buffer): Buffer | undefined {
  if (!hasRule(clusterVersion, 'job-markers')) return undefined;
  const match = MARKER.exec(key.toString('latin1'));
  if (match === null) return undefined;
  return Buffer.concat([key.subarray(0, match.index), Buffer.from(`/jobs${match[1]}`)]);
}

/** Returns the keys under `prefix` that would mark a key, or none if it is no job. */
export function markersOfJob(
  { clusterVersion }: StoreState,
  key: Buffer,
  prefix: Buffer,
): Buffer[] {
  const match = hasRule(clusterVersion, 'orphaned-markers') && JOB.exec(key.toString('latin1'));
  if (!match) return [];
  const name = key.subarray(0, match.index);
  return MARKER_KINDS.map((kind) =>
    Buffer.concat([name, Buffer.from(`/${kind}${match[1]}`)]),
  ).filter((marker) => hasPrefix(marker, prefix));
}

/** Returns whether a put of a job's marker is admitted by the quota on `prefix`, however full. */
export function isAdmittedMarker(
  state: StoreState,
  { value }: PutRequest,
  job: Buffer,
  prefix: Buffer,
): boolean {
  if (value.length > MARKER_VALUE_BYTES_MAX || !hasPrefix(job, prefix)) return false;
  return state.map.get(Table.Keys, job) !== undefined;
}
