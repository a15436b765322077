/** Applies log entries to the store. Deterministic: every member gets the same result. */

import type { Principal, SessionOpenRequest, WriteResult } from '../../../include/kvstore.ts';
import {
  type Command,
  ErrorCode,
  FrameType,
  type InternalCommand,
  type LoggedCommand,
} from '../../../include/rpc.ts';
import { checkV2Write } from '../../kvstore/auth/check-access.ts';
import { hasKeyRange } from '../../kvstore/reads/key-range.ts';
import type { Store } from '../../kvstore/store.ts';
import { authorize } from './authorize.ts';
import { growsStore, hasNoSpaceAlarm } from './no-space.ts';
import { unwrapCommand } from './unwrap-command.ts';

/** The result of applying a command. For a leader's internal command it is only the revision. */
export type ApplyResult = WriteResult | ErrorCode;

/**
 * Applies a command if its principal is authorized at this point in the log. A retried session
 * write returns its original result even if permissions have changed, because it did take effect.
 */
export function applyCommand(store: Store, logged: LoggedCommand): ApplyResult {
  const principal = logged.type === FrameType.As ? logged.principal : undefined;
  const command = logged.type === FrameType.As ? logged.command : logged;
  switch (command.type) {
    case FrameType.Once: {
      const { sessionHeader, command: inner } = command;
      const { auth } = store;
      const rejection = auth.status().isEnabled
        ? auth.claimSession(principal, sessionHeader.session)
        : 0;
      return rejection !== 0
        ? rejection
        : store.once(sessionHeader, () => applyWrite(store, inner, principal));
    }
    case FrameType.Expire:
    case FrameType.LeaseCheckpoint:
    case FrameType.ClusterVersion:
    case FrameType.HashCheck:
    case FrameType.QuotaActivate:
    case FrameType.V2Expire:
      return applyInternal(store, command);
    default:
      return applyWrite(store, command, principal);
  }
}

/**
 * Does one step of the reading that a command needs before it can be applied in bounded time.
 * Returns whether the command is ready. Skips the reading for a transaction that will not run.
 */
export function prepareCommand(store: Store, logged: LoggedCommand): boolean {
  const write = unwrapCommand(logged);
  if (write.type === FrameType.QuotaActivate) return store.quotas.countStep(write.body.id);
  if (write.type !== FrameType.Txn || !hasKeyRange(write.body)) return true;
  const principal = logged.type === FrameType.As ? logged.principal : undefined;
  const command = logged.type === FrameType.As ? logged.command : logged;
  if (command.type === FrameType.Once && store.deletions.hasCachedResponse(command.sessionHeader))
    return true;
  return rejectionOf(store, write, principal) !== 0 || store.prepareTxn(write.body);
}

/** Returns the error that permissions or a full store reject a write with, or 0. */
function rejectionOf(store: Store, command: Command, principal: Principal): ErrorCode | 0 {
  const rejection = store.auth.status().isEnabled ? checkPermission(store, command, principal) : 0;
  if (rejection !== 0) return rejection;
  return hasNoSpaceAlarm(store) && growsStore(command) ? ErrorCode.NoSpace : 0;
}

function applyWrite(store: Store, command: Command, principal: Principal): ApplyResult {
  const rejection = rejectionOf(store, command, principal);
  if (rejection !== 0) return rejection;
  switch (command.type) {
    case FrameType.Put:
      return store.put(command.body);
    case FrameType.DeleteRange:
      return store.deleteRange(command.body);
    case FrameType.Txn:
      return store.txn(command.body);
    case FrameType.Compact:
      return store.compact(command.body);
    case FrameType.LeaseGrant:
      return store.leaseGrant(command.body);
    case FrameType.LeaseRevoke:
      return store.leaseRevoke(command.body);
    case FrameType.SessionOpen:
      return openSession(store, command.body, principal);
    case FrameType.SessionEnd:
      return store.sessionEnd(command.body);
    case FrameType.AlarmSet:
      return store.setAlarm(command.body);
    case FrameType.Downgrade:
      return store.downgrade(command.body);
    case FrameType.QuotaChange:
      return store.quotas.change(command.body);
    case FrameType.Auth:
      return store.auth.apply(command.body);
    case FrameType.V2Write:
      return store.v2.write(command.body);
  }
}

/**
 * Authorizes a command and returns the error, or 0. Only its owner or root may end a session. An
 * operation on a v2 directory counts as an operation on everything in it.
 */
function checkPermission(
  { auth, v2 }: Store,
  command: Command,
  principal: Principal,
): ErrorCode | 0 {
  if (command.type === FrameType.V2Write) {
    const { body } = command;
    return auth.runCheck(() => checkV2Write(auth, principal, body, v2.isDirectory(body.path)));
  }
  const rejection = auth.runCheck(() => authorize(auth, principal, command));
  if (rejection !== 0 || command.type !== FrameType.SessionEnd) return rejection;
  return auth.claimSession(principal, command.body.session) && auth.checkRoot(principal);
}

/** Opens a session and records the principal as its owner. */
function openSession(store: Store, request: SessionOpenRequest, principal: Principal): ApplyResult {
  const result = store.sessionOpen(request);
  if (typeof result === 'object') store.auth.claimSession(principal, result.session);
  return result;
}

function applyInternal(store: Store, command: InternalCommand): WriteResult {
  if (command.type === FrameType.Expire) store.expire(command.body);
  else if (command.type === FrameType.LeaseCheckpoint) store.leaseCheckpoint(command.body);
  else if (command.type === FrameType.V2Expire) store.v2.expire(command.body);
  else if (command.type === FrameType.QuotaActivate) store.quotas.activate(command.body);
  else if (command.type === FrameType.ClusterVersion) {
    store.raiseClusterVersion(command.body.version);
  }
  return { revision: store.revision() };
}
