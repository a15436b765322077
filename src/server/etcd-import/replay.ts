/**
 * Applies the entries of etcd's WAL that its database lacks, as etcd does when it starts.
 *
 * etcd logs a request first and checks it when it applies it, so the WAL also holds requests that
 * were rejected. Each entry is checked again here.
 */

import type { EtcdAlarm } from '../../../include/etcd-files.ts';
import { AlarmKind, type ByteMap, CLUSTER, FLUSH_BYTES } from '../../../include/kvstore.ts';
import { REQUEST_BYTES_CEILING, TXN_OPS_CEILING } from '../../../include/limits.ts';
import { type Command, ERRORS, ErrorCode, FrameType } from '../../../include/rpc.ts';
import { Passwords } from '../../base/passwords/passwords.ts';
import { reportStartProgress } from '../../base/start-progress.ts';
import { corruptFileError } from '../../etcd/corruption.ts';
import type { EtcdLog, LoggedEntry } from '../../etcd/wal/read-log.ts';
import { locationOfMap } from '../../kvstore/snapshots/restore.ts';
import { openStore, type Store } from '../../kvstore/store.ts';
import { checkRequest } from '../../kvstore/writes/check-request.ts';
import { applyCommand } from '../../node/state-machine/apply-command.ts';
import { authorize } from '../../node/state-machine/authorize.ts';
import { handlerOf } from '../../node/state-machine/command-handlers.ts';
import {
  alarmChangeOf,
  type Change,
  changeOf,
  type EtcdPrincipal,
  principalOf,
} from './raft-request.ts';

/** The entry type of normal requests. Other types are membership changes. */
const REQUEST = 0;

/** The WAL holds whatever etcd accepted, under limits that are not known here. */
const WIDEST_LIMITS = { requestBytesMax: REQUEST_BYTES_CEILING, txnOpsMax: TXN_OPS_CEILING };

/** Errors for limits that only kvorum has. etcd applied such a request, so it cannot be skipped. */
const OWN_LIMIT_ERRORS: readonly ErrorCode[] = [
  ErrorCode.AuthFull,
  ErrorCode.AuthNameTooLong,
  ErrorCode.AuthFailed,
];

/**
 * Returns the alarms that were active just after the entry at `index`.
 *
 * etcd 3.4 saves an alarm without advancing its consistent index, so its database can be ahead of
 * `index`. The WAL therefore takes precedence, as far back as it reaches without a gap.
 *
 * @param stored the alarms in the database
 * @throws KvorumError FrameMalformed
 */
export function alarmsAt(
  log: EtcdLog,
  index: number,
  stored: readonly EtcdAlarm[],
): readonly EtcdAlarm[] {
  let first = index + 1;
  while (log.entries.has(first - 1)) first -= 1;
  let alarms = stored;
  for (let next = first; next <= index; next += 1) {
    alarms = alarmsAfter(alarms, log.entries.get(next)!);
  }
  return alarms;
}

/**
 * Applies entries to the store in a map, except for those that etcd rejected.
 *
 * @param entries those after the last one that the store has
 * @param firstAlarms the alarms that are active before the first entry
 * @returns the alarms that are active after the last entry
 * @throws KvorumError FrameMalformed
 */
export async function replay(
  map: ByteMap,
  path: string,
  entries: readonly LoggedEntry[],
  firstAlarms: readonly EtcdAlarm[],
): Promise<readonly EtcdAlarm[]> {
  const store = await openStore(locationOfMap(map, path));
  const { configuration } = store.applied();
  const passwords = new Passwords();
  let alarms = firstAlarms;
  try {
    for (const entry of entries) {
      const { index, term, type, data } = entry;
      alarms = alarmsAfter(alarms, entry);
      const change =
        type === REQUEST ? await changeOf(data, (password) => passwords.hash(password)) : undefined;
      if (change !== undefined) apply(store, entry, change, alarms);
      store.setApplied({ index, term, configuration });
      reportStartProgress();
      while (store.deletions.step()) {
        if (store.unflushedBytes() >= FLUSH_BYTES) await store.flush();
      }
      if (store.unflushedBytes() >= FLUSH_BYTES) await store.flush();
    }
    await store.flush();
    return alarms;
  } finally {
    await passwords.close();
  }
}

function alarmsAfter(
  alarms: readonly EtcdAlarm[],
  { type, data }: LoggedEntry,
): readonly EtcdAlarm[] {
  const change = type === REQUEST ? alarmChangeOf(data) : undefined;
  if (change === undefined) return alarms;
  const { memberId, kind, isActive } = change;
  const others = alarms.filter((alarm) => alarm.memberId !== memberId || alarm.kind !== kind);
  return isActive ? [...others, { memberId, kind }] : others;
}

function apply(
  store: Store,
  { index, data }: LoggedEntry,
  command: Change,
  alarms: readonly EtcdAlarm[],
): void {
  if (command.type === FrameType.LeaseCheckpoint) {
    applyCommand(store, command);
    return;
  }
  if (isBlockedByAlarm(alarms, command) || !isAuthorized(store, principalOf(data), command)) return;
  const invalid = checkRequest(command, WIDEST_LIMITS);
  // etcd checks a lease's TTL when it applies the grant, and everything else before it logs.
  if (invalid === ErrorCode.LeaseTtlTooLarge) return;
  if (invalid !== 0) throw unusable(index, invalid);
  // The request has passed etcd's checks, so kvorum's own permission rules must not run again.
  const result = applyCommand(store, { type: FrameType.As, principal: CLUSTER, command });
  if (typeof result === 'number' && OWN_LIMIT_ERRORS.includes(result)) {
    throw unusable(index, result);
  }
}

function unusable(index: number, code: ErrorCode): Error {
  return corruptFileError(`entry ${index} of its log: ${ERRORS.get(code)?.text}`);
}

// The checks that etcd makes when it applies a logged request: alarms, then permissions. They
// follow etcd's newest release.
//
// They differ from kvorum's own (check-access.ts) in three ways. A key operation fails if any user
// or role has changed since its sender was authenticated. A change to users or roles does not.
// Compactions and lease grants are authorized before they are logged, and not again.

/** CORRUPT blocks every change to keys and leases; NOSPACE blocks those that add data. */
function isBlockedByAlarm(alarms: readonly EtcdAlarm[], command: Command): boolean {
  return alarms.some(({ kind }) => {
    if (kind === AlarmKind.Corrupt) return command.type !== FrameType.Auth;
    return kind === AlarmKind.NoSpace && handlerOf(command).growsStore(command);
  });
}

/** Returns true if etcd permits the request, given the store's current users and roles. */
function isAuthorized(store: Store, principal: EtcdPrincipal, command: Command): boolean {
  const { auth } = store;
  const { isEnabled, revision } = auth.status();
  if (!isEnabled) return true;
  const user = { user: principal.user, authRevision: revision, isVouchedFor: false };
  const mayUseKeys = (): boolean =>
    principal.authRevision >= revision && authorize(auth, user, command) === 0;
  switch (command.type) {
    case FrameType.Compact:
    case FrameType.LeaseGrant:
      return true;
    case FrameType.Auth:
      return auth.checkRoot(user) === 0;
    case FrameType.LeaseRevoke:
      if (auth.checkRoot(user) === 0 || mayUseKeys()) return true;
      return store.leaseKeys(command.body.id).length === 0;
    default:
      return mayUseKeys();
  }
}
