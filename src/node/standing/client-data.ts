/**
 * Decides what counts as a client's data, in the store and in the log. A history without any gives
 * way to one that has some (verdict.ts), so nothing that a server writes by itself may count.
 *
 * With `--root-password-file` (`createsRoot`), the server creates the user and the role root, and
 * would do so again in the other history. Without it they are an operator's work, and giving them
 * up could turn authentication off.
 */

import {
  AuthAction,
  AuthQueryKind,
  type AuthRequest,
  CLUSTER,
  ROOT,
  type Store,
} from '../../../include/kvstore.ts';
import { EntryType, type LogIndex } from '../../../include/node.ts';
import { FrameType, type LoggedCommand } from '../../../include/rpc.ts';
import { decodeCommand } from '../../rpc/codecs/command.ts';
import * as core from '../raft/raft.ts';
import { unwrapCommand } from '../state-machine/unwrap-command.ts';

type Contents = Pick<Store, 'revision' | 'auth' | 'v2' | 'quotas'>;

/** Returns whether no client has written a key, user or role, and no quota is set. */
export function isStoreBlank(store: Contents, createsRoot = false): boolean {
  // The revisions of the keys and of the auth data both start at 1.
  // `v2` is the separate tree of etcd's v2 API, whose index starts at 0.
  if (!store.quotas.isEmpty() || store.revision() > 1 || store.v2.index() > 0) return false;
  return store.auth.status().revision <= 1 || (createsRoot && hasOnlyInitialRoot(store));
}

/** Returns whether the store is blank, and no entry that it has not applied could change that. */
export function isBlank(
  raft: core.Raft,
  store: Contents & Pick<Store, 'applied'>,
  createsRoot = false,
): boolean {
  const { index: applied } = store.applied();
  // A store behind the log's start is about to install a snapshot, which may hold writes.
  if (applied < core.startIndex(raft)) return false;
  return isStoreBlank(store, createsRoot) && isUnusedAfter(raft, applied, createsRoot);
}

/** Returns whether the log has no client's data after `start`. It must hold those entries. */
export function isUnusedAfter(raft: core.Raft, start: LogIndex, createsRoot = false): boolean {
  for (let index = start + 1; index <= core.lastIndex(raft); index += 1) {
    const { type, data } = core.entryOf(raft, index);
    if (type === EntryType.Command && isClientData(decodeCommand(data), createsRoot)) return false;
  }
  return true;
}

function hasOnlyInitialRoot({ auth }: Contents): boolean {
  // The server grants the role last, so a password that is newer was set by a client.
  const root = auth.user(ROOT);
  if (root?.roles.includes(ROOT) && root.passwordRevision === auth.status().revision) return false;
  return [AuthQueryKind.UserList, AuthQueryKind.RoleList].every((question) => {
    const listed = auth.runQuery(CLUSTER, { question, name: '' });
    return typeof listed === 'object' && listed.names.every((name) => name === ROOT);
  });
}

/** The switch has no default, so that a new command does not compile until it is classified. */
function isClientData(logged: LoggedCommand, createsRoot: boolean): boolean {
  const command = unwrapCommand(logged);
  switch (command.type) {
    case FrameType.Put:
    case FrameType.DeleteRange:
    case FrameType.Txn:
    case FrameType.V2Write:
    case FrameType.LeaseGrant:
    case FrameType.LeaseRevoke:
    case FrameType.QuotaChange:
    case FrameType.Copy:
    case FrameType.Downgrade:
      return true;
    // A client can request the first four too, but they store nothing that it could miss.
    case FrameType.SessionOpen:
    case FrameType.SessionEnd:
    case FrameType.Compact:
    case FrameType.AlarmSet:
    case FrameType.Expire:
    case FrameType.V2Expire:
    case FrameType.LeaseCheckpoint:
    case FrameType.QuotaActivate:
    case FrameType.ClusterVersion:
    case FrameType.HashCheck:
      return false;
    case FrameType.Auth: {
      const isByCluster = logged.type === FrameType.As && logged.principal === CLUSTER;
      return !isOwnAuthChange(command.body, isByCluster, createsRoot);
    }
  }
}

function isOwnAuthChange(change: AuthRequest, isByCluster: boolean, createsRoot: boolean): boolean {
  switch (change.action) {
    case AuthAction.TokenGrant:
    case AuthAction.TokenEnd:
      return true;
    // A backup has no cluster secret, so a restored leader proposes one (cluster-secret.ts).
    case AuthAction.Enable:
      return isByCluster || createsRoot;
    // The other steps of server/bootstrap/enable-auth.ts.
    case AuthAction.UserDelete:
    case AuthAction.UserAdd:
      return createsRoot && change.user === ROOT;
    case AuthAction.RoleAdd:
      return createsRoot && change.role === ROOT;
    case AuthAction.UserGrantRole:
      return createsRoot && change.user === ROOT && change.role === ROOT;
    default:
      return false;
  }
}
