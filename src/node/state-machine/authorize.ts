/** Authorizes a request by the `permission` in its row of the request table. */

import { type Auth, CLUSTER, PermissionType, type Principal } from '../../../include/kvstore.ts';
import { type ErrorCode, FrameType, type OwnRequest } from '../../../include/rpc.ts';
import {
  checkAuthRequest,
  checkLeases,
  checkPut,
  checkRange,
  checkTxn,
  checkV2Path,
  checkV2Write,
  checkWatch,
} from '../../kvstore/auth/check-access.ts';
import { isWriteType } from '../../rpc/codecs/command.ts';
import { someRange } from '../../rpc/codecs/request-keys.ts';
import { REQUESTS, type RequestWith } from '../../rpc/codecs/request-table.ts';

type CheckedByKeys = RequestWith<{ permission: 'keys' }>;
type CheckedByBody = RequestWith<{ permission: 'body' }>;

/**
 * Checks whether a principal may make a request, under the current auth state.
 *
 * A session write is authorized as the write that it wraps. Auth.claimSession checks who owns the
 * session.
 *
 * @returns UserEmpty, AuthOldRevision or PermissionDenied, or 0 if the request is allowed
 */
export function authorize(auth: Auth, principal: Principal, request: OwnRequest): ErrorCode | 0 {
  if (!auth.status().isEnabled || principal === CLUSTER) return 0;
  if (request.type === FrameType.Once) return authorize(auth, principal, request.command);
  switch (REQUESTS[request.type].permission) {
    case 'none':
      return 0;
    case 'user':
      return auth.checkUser(principal);
    case 'root':
      return auth.checkRoot(principal);
    case 'keys':
      return checkKeys(auth, principal, request as CheckedByKeys);
    case 'body':
      return checkBody(auth, principal, request as CheckedByBody);
  }
}

/** Checks the ranges in the row's `keys`. A write that returns previous pairs also reads them. */
function checkKeys(auth: Auth, principal: Principal, request: CheckedByKeys): ErrorCode | 0 {
  const { Read, Write, ReadWrite } = PermissionType;
  const written = 'prevKv' in request.body && request.body.prevKv ? ReadWrite : Write;
  const type = isWriteType(request.type) ? written : Read;
  let denial: ErrorCode | 0 = 0;
  someRange(request, (key, rangeEnd) => {
    denial = auth.checkKeys(principal, type, { key, rangeEnd });
    return denial !== 0;
  });
  return denial;
}

function checkBody(auth: Auth, principal: Principal, request: CheckedByBody): ErrorCode | 0 {
  switch (request.type) {
    case FrameType.Put:
      return (
        checkPut(auth, principal, request.body) ||
        checkLeases(auth, principal, [request.body.lease])
      );
    case FrameType.Range:
      return checkRange(auth, principal, request.body);
    case FrameType.Txn:
      return checkTxn(auth, principal, request.body);
    case FrameType.WatchCreate:
      return checkWatch(auth, principal, request.body);
    case FrameType.V2Write:
      return checkV2Write(auth, principal, request.body, false);
    case FrameType.V2Read:
    case FrameType.V2Wait: {
      const { path, isRecursive } = request.body;
      return checkV2Path(auth, principal, PermissionType.Read, path, isRecursive);
    }
    case FrameType.LeaseRevoke:
      return checkLeases(auth, principal, [request.body.id]);
    case FrameType.LeaseKeepAlive:
      return auth.checkLease(principal, PermissionType.Write, request.body.id);
    case FrameType.LeaseTimeToLive: {
      const { id, keys } = request.body;
      return keys ? auth.checkLease(principal, PermissionType.Read, id) : auth.checkUser(principal);
    }
    case FrameType.Auth:
      return checkAuthRequest(auth, principal, request.body);
    case FrameType.AuthQuery:
      // Auth.runQuery authorizes its own queries.
      return 0;
  }
}
