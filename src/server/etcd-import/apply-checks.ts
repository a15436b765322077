/**
 * The checks that etcd makes when it applies a logged request: alarms, then permissions. They
 * follow etcd's newest release.
 *
 * They differ from kvorum's own (check-access.ts) in three ways. A key operation fails if any user
 * or role has changed since its sender was authenticated. A change to users or roles does not.
 * Compactions and lease grants are authorized before they are logged, and not again.
 */

import type { EtcdAlarm } from '../../../include/etcd-files.ts';
import { AlarmKind } from '../../../include/kvstore.ts';
import { type Command, FrameType } from '../../../include/rpc.ts';
import { authorize } from '../../kvstore/auth/check-access.ts';
import type { Store } from '../../kvstore/store.ts';
import { growsStore } from '../../node/state-machine/no-space.ts';
import type { EtcdPrincipal } from './raft-request.ts';

/** CORRUPT blocks every change to keys and leases; NOSPACE blocks those that add data. */
export function isBlockedByAlarm(alarms: readonly EtcdAlarm[], command: Command): boolean {
  return alarms.some(({ kind }) => {
    if (kind === AlarmKind.Corrupt) return command.type !== FrameType.Auth;
    return kind === AlarmKind.NoSpace && growsStore(command);
  });
}

/** Returns true if etcd permits the request, given the store's current users and roles. */
export function isAuthorized(store: Store, principal: EtcdPrincipal, command: Command): boolean {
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
