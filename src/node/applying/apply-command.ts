/** Applies log entries to the store. Deterministic: every member gets the same result. */

import type { Asker, SessionOpenRequest, WriteResult } from '../../../include/kvstore.ts';
import {
  type Command,
  ErrorCode,
  FrameType,
  type InternalCommand,
  type LoggedCommand,
} from '../../../include/rpc.ts';
import { checkAccess, checkV2Write } from '../../kvstore/auth/check-access.ts';
import { hasKeyRange } from '../../kvstore/reads/key-range.ts';
import type { Store } from '../../kvstore/store.ts';
import { isFull, isGrowth } from './full-store.ts';
import { writeOf } from './write-of.ts';

/** The result of applying a command. For a leader's internal command it is only the revision. */
export type ApplyResult = WriteResult | ErrorCode;

/**
 * Applies a command if its principal is authorized at this point in the log. A retried session
 * write returns its original result even if permissions have changed, because it did take effect.
 */
export function applyCommand(store: Store, logged: LoggedCommand): ApplyResult {
  const asker = logged.type === FrameType.As ? logged.asker : undefined;
  const command = logged.type === FrameType.As ? logged.command : logged;
  switch (command.type) {
    case FrameType.Once: {
      const { mark, command: inner } = command;
      const { auth } = store;
      const refusal = auth.status().isEnabled ? auth.claimSession(asker, mark.session) : 0;
      return refusal !== 0 ? refusal : store.once(mark, () => applyWrite(store, inner, asker));
    }
    case FrameType.Expire:
    case FrameType.LeaseCheckpoint:
    case FrameType.ClusterVersion:
    case FrameType.HashCheck:
    case FrameType.V2Expire:
      return applyInternal(store, command);
    default:
      return applyWrite(store, command, asker);
  }
}

/**
 * Does one step of the reading that a command needs before it can be applied in bounded time.
 * Returns whether the command is ready. Skips the reading for a transaction that will not run.
 */
export function prepareCommand(store: Store, logged: LoggedCommand): boolean {
  const write = writeOf(logged);
  if (write.type !== FrameType.Txn || !hasKeyRange(write.body)) return true;
  const asker = logged.type === FrameType.As ? logged.asker : undefined;
  const command = logged.type === FrameType.As ? logged.command : logged;
  if (command.type === FrameType.Once && store.deletions.isAnswered(command.mark)) return true;
  return refusalOf(store, write, asker) !== 0 || store.prepareTxn(write.body);
}

/** Returns the error that permissions or a full store reject a write with, or 0. */
function refusalOf(store: Store, command: Command, asker: Asker): ErrorCode | 0 {
  const refusal = store.auth.status().isEnabled ? judge(store, command, asker) : 0;
  if (refusal !== 0) return refusal;
  return isFull(store) && isGrowth(command) ? ErrorCode.NoSpace : 0;
}

function applyWrite(store: Store, command: Command, asker: Asker): ApplyResult {
  const refusal = refusalOf(store, command, asker);
  if (refusal !== 0) return refusal;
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
      return openSession(store, command.body, asker);
    case FrameType.SessionEnd:
      return store.sessionEnd(command.body);
    case FrameType.AlarmSet:
      return store.setAlarm(command.body);
    case FrameType.Downgrade:
      return store.downgrade(command.body);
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
function judge({ auth, v2 }: Store, command: Command, asker: Asker): ErrorCode | 0 {
  if (command.type === FrameType.V2Write) {
    const { body } = command;
    return auth.judge(() => checkV2Write(auth, asker, body, v2.isDirectory(body.path)));
  }
  const refusal = auth.judge(() => checkAccess(auth, asker, command));
  if (refusal !== 0 || command.type !== FrameType.SessionEnd) return refusal;
  return auth.claimSession(asker, command.body.session) && auth.checkRoot(asker);
}

/** Opens a session and records the principal as its owner. */
function openSession(store: Store, request: SessionOpenRequest, asker: Asker): ApplyResult {
  const result = store.sessionOpen(request);
  if (typeof result === 'object') store.auth.claimSession(asker, result.session);
  return result;
}

function applyInternal(store: Store, command: InternalCommand): WriteResult {
  if (command.type === FrameType.Expire) store.expire(command.body);
  else if (command.type === FrameType.LeaseCheckpoint) store.leaseCheckpoint(command.body);
  else if (command.type === FrameType.V2Expire) store.v2.expire(command.body);
  else if (command.type === FrameType.ClusterVersion) {
    store.raiseClusterVersion(command.body.version);
  }
  return { revision: store.revision() };
}
