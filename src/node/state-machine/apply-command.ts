/**
 * Applies log entries to the store. Deterministic: every member gets the same result.
 *
 * A write passes through these wrappers, outermost first: its session, which applies it at most
 * once; its permissions; the read-only state of a copy or a fence; the NOSPACE alarm of any member.
 * Then its handler runs.
 */

import { AlarmKind, type Principal, type WriteResult } from '../../../include/kvstore.ts';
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
import { handlerOf, isInternal } from './command-handlers.ts';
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
  if (isInternal(command)) {
    if (!isBarredByCopy(store, command)) {
      recordIndependence(store, command);
      handlerOf(command).apply(store, command);
    }
    return { revision: store.revision() };
  }
  if (command.type !== FrameType.Once) return applyWrite(store, command, principal);
  const { sessionHeader, command: write } = command;
  const { auth } = store;
  const denial = auth.status().isEnabled ? auth.claimSession(principal, sessionHeader.session) : 0;
  return denial || store.once(sessionHeader, () => applyWrite(store, write, principal));
}

/** Returns whether a command must wait for a deletion in progress, with all later entries. */
export function isBlockedByDeletion(store: Store, logged: LoggedCommand): boolean {
  if (store.deletions.count() === 0 || isRetry(store, logged)) return false;
  const command = unwrapCommand(logged);
  return handlerOf(command).awaitsDeletion(store, command);
}

/**
 * Does one step of the reading that a command needs before it can be applied in bounded time.
 * Returns whether the command is ready. Skips the reading for a transaction that will not run.
 */
export function prepareCommand(store: Store, logged: LoggedCommand): boolean {
  const write = unwrapCommand(logged);
  if (write.type === FrameType.QuotaActivate) return store.quotas.countStep(write.body.id);
  if (write.type === FrameType.V2Write || write.type === FrameType.V2Expire)
    return store.v2.prepare();
  if (write.type !== FrameType.Txn && write.type !== FrameType.Copy) return true;
  const txn = write.type === FrameType.Txn ? write.body : 'txn' in write.body && write.body.txn;
  if (txn === false || !hasKeyRange(txn)) return true;
  const principal = logged.type === FrameType.As ? logged.principal : undefined;
  if (isRetry(store, logged)) return true;
  return rejectionOf(store, write, principal) !== 0 || store.prepareTxn(txn);
}

/** Returns whether a command repeats a session write, and so will only get its cached result. */
function isRetry({ deletions }: Store, logged: LoggedCommand): boolean {
  const command = logged.type === FrameType.As ? logged.command : logged;
  return command.type === FrameType.Once && deletions.hasCachedResponse(command.sessionHeader);
}

/** Returns the error that permissions, a read-only or a full store reject a write with, or 0. */
function rejectionOf(store: Store, command: Command, principal: Principal): ErrorCode | 0 {
  const rejection = store.auth.status().isEnabled ? checkPermission(store, command, principal) : 0;
  if (rejection !== 0) return rejection;
  if (isBarredByCopy(store, command)) return ErrorCode.ReadOnlyCopy;
  const isFull = store.alarms().some(({ kind }) => kind === AlarmKind.NoSpace);
  return isFull && handlerOf(command).growsStore(command) ? ErrorCode.NoSpace : 0;
}

function applyWrite(store: Store, command: Command, principal: Principal): ApplyResult {
  const rejection = rejectionOf(store, command, principal);
  if (rejection !== 0) return rejection;
  recordIndependence(store, command);
  return handlerOf(command).apply(store, command, principal);
}

function isBarredByCopy(store: Store, command: Command | InternalCommand): boolean {
  return store.copy.isReadOnly() && handlerOf(command).makesHistory(store, command);
}

/** After a promoted copy's first change, a return to the source would lose data. */
function recordIndependence(store: Store, command: Command | InternalCommand): void {
  if (store.copy.isDemotable() && handlerOf(command).makesHistory(store, command))
    store.copy.markIndependent();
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
