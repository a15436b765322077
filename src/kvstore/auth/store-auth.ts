/** Implements Auth (include/auth.ts): the store's users, roles and permissions. */

import {
  type Asker,
  type Auth,
  AuthAction,
  type AuthAnswer,
  type AuthQuery,
  AuthQuestion,
  type AuthRequest,
  type AuthResult,
  type AuthStatus,
  CLUSTER,
  type KeySpan,
  PermissionType,
  ROOT,
  type User,
} from '../../../include/kvstore.ts';
import { ErrorCode } from '../../../include/rpc.ts';
import { boundsOf } from '../reads/key-range.ts';
import { visibleParts } from '../reads/live-keys.ts';
import type { UserRecord } from '../state/auth-table.ts';
import { hasLease, scanLeaseKeys } from '../state/lease-table.ts';
import { noteChange } from '../state/session-table.ts';
import type { StoreState } from '../state/store-state.ts';
import { endSession } from '../writes/sessions.ts';
import { AUTH_LIMITS, changeAuth, compareNames } from './change-auth.ts';
import {
  covers,
  endOfHolder,
  type Intervals,
  type KeyRights,
  mergeRights,
  partsWithin,
} from './key-rights.ts';

/** Unrestricted access: the cluster, a user with the root role, or anyone while auth is off. */
const ALL = 'all';

/** A principal's permissions, or the error that rejects the principal. */
type Rights = ErrorCode | KeyRights | typeof ALL;

/** The owner of a cluster-owned session, in which a gateway writes for many users. */
const CLUSTERS_OWN = '';

/** Cache of each user's merged permissions, filled on first use. */
type MergedRights = {
  /** The auth status that the cache is valid for. Each auth change replaces that object. */
  status: AuthStatus | undefined;
  readonly byUser: Map<string, KeyRights>;
};

/**
 * Creates the Auth interface of a store.
 *
 * @param change runs a state change, and halts the store on corruption
 * @param limits overridden by tests
 */
export function createAuth(
  state: () => StoreState,
  change: <T>(run: () => T) => T,
  limits = AUTH_LIMITS,
): Auth {
  const merged: MergedRights = { status: undefined, byUser: new Map() };
  const rightsOf = (asker: Asker) => mergedFor(merged, state(), asker);
  return {
    status: () => state().auth.status,
    apply: (request) => change(() => applyChange(state(), request, limits)),
    judge: change,
    ask: (asker, query) => answer(state(), asker, query),
    user: (name) => describe(state().auth.users.get(name)),
    passwordHash: (name) => state().auth.users.get(name)?.passwordHash || undefined,
    tokenUser: (digest) => state().auth.tokens.userOf(digest.toString('latin1')),
    visitTokens: (visit) => {
      for (const [digest, user] of state().auth.tokens.entries()) {
        visit(Buffer.from(digest, 'latin1'), user);
      }
    },
    secret: () => state().auth.secret,
    checkKeys: (asker, type, keys) => checkKeys(rightsOf(asker), type, keys),
    checkLease: (asker, type, lease) => checkLease(state(), rightsOf(asker), type, lease),
    checkUser: (asker) => {
      const found = standingOf(state(), asker);
      return typeof found === 'number' ? found : 0;
    },
    checkRoot: (asker) => checkRoot(state(), asker),
    readableParts: (asker, keys) => {
      const rights = rightsOf(asker);
      if (typeof rights === 'number') return rights;
      return rights === ALL ? [keys] : partsWithin(rights.read, keys);
    },
    filtersRanges: (asker) => {
      const rights = rightsOf(asker);
      return typeof rights === 'object' && rights.filtersRanges;
    },
    claimSession: (asker, session) => change(() => claimSession(state(), asker, session)),
  };
}

function applyChange(
  state: StoreState,
  request: AuthRequest,
  limits: typeof AUTH_LIMITS,
): AuthResult | ErrorCode {
  state.hasOpenEffects = true;
  const { map, auth, revision, applied } = state;
  const index = applied.index + 1;
  const refusal = changeAuth({ map, auth, index, limits }, request);
  if (refusal !== 0) return refusal;
  if (request.action === AuthAction.UserDelete) endSessionsOf(state, request.user);
  return { revision };
}

/** Ends a user's sessions, so that a later user of that name cannot read their responses. */
function endSessionsOf({ sessions }: StoreState, user: string): void {
  for (const { session, owner } of sessions.open.values()) {
    if (owner === user) endSession(sessions, session);
  }
}

/** Resolves a principal to an error, an ordinary user, or ALL for unrestricted access. */
function standingOf({ auth }: StoreState, asker: Asker): ErrorCode | UserRecord | typeof ALL {
  if (!auth.status.isEnabled || asker === CLUSTER) return ALL;
  if (asker === undefined || asker.user === '') return ErrorCode.UserEmpty;
  const user = auth.users.get(asker.user);
  if (user === undefined) return ErrorCode.PermissionDenied;
  if (asker.authRevision < user.provenSince) return ErrorCode.AuthOldRevision;
  return user.roles.includes(ROOT) ? ALL : user;
}

function checkRoot(state: StoreState, asker: Asker): ErrorCode | 0 {
  const found = standingOf(state, asker);
  if (typeof found === 'number') return found;
  return found === ALL ? 0 : ErrorCode.PermissionDenied;
}

function mergedFor(merged: MergedRights, state: StoreState, asker: Asker): Rights {
  const found = standingOf(state, asker);
  if (typeof found !== 'object') return found;
  const { status, roles } = state.auth;
  if (merged.status !== status) merged.byUser.clear();
  merged.status = status;
  const known = merged.byUser.get(found.name);
  if (known !== undefined) return known;
  const rights = mergeRights(found.roles.flatMap((role) => roles.get(role) ?? []));
  merged.byUser.set(found.name, rights);
  return rights;
}

function checkKeys(rights: Rights, type: PermissionType, keys: KeySpan): ErrorCode | 0 {
  if (typeof rights === 'number') return rights;
  if (rights === ALL) return 0;
  const isPermitted = intervalsOf(rights, type).every((intervals) => covers(intervals, keys));
  return isPermitted ? 0 : ErrorCode.PermissionDenied;
}

/** Returns the interval sets that must each contain the requested keys. */
function intervalsOf({ read, write }: KeyRights, type: PermissionType): readonly Intervals[] {
  if (type === PermissionType.ReadWrite) return [read, write];
  return [type === PermissionType.Read ? read : write];
}

/** Checks access to a lease's keys. There may be a million, so it reads one key per interval. */
function checkLease(
  state: StoreState,
  rights: Rights,
  type: PermissionType,
  lease: bigint,
): ErrorCode | 0 {
  if (typeof rights === 'number') return rights;
  if (rights === ALL || !hasLease(state, lease)) return 0;
  for (const intervals of intervalsOf(rights, type)) {
    let key = firstLeaseKey(state, lease, Buffer.of(0));
    while (key !== undefined) {
      const end = endOfHolder(intervals, key);
      if (end === undefined) return ErrorCode.PermissionDenied;
      const isLast = boundsOf({ key, rangeEnd: end }).to === undefined;
      key = isLast ? undefined : firstLeaseKey(state, lease, end);
    }
  }
  return 0;
}

/** Returns a lease's first key at or after `from`, skipping ranges that are being deleted. */
function firstLeaseKey(state: StoreState, lease: bigint, from: Buffer): Buffer | undefined {
  let first: Buffer | undefined;
  for (const part of visibleParts(state, { from, to: undefined, reverse: false }, state.revision)) {
    scanLeaseKeys(state, lease, part, (key) => {
      first = key;
      return false;
    });
    if (first !== undefined) return first;
  }
  return undefined;
}

function claimSession(state: StoreState, asker: Asker, id: number): ErrorCode | 0 {
  const { auth, sessions } = state;
  if (!auth.status.isEnabled) return 0;
  const found = standingOf(state, asker);
  if (typeof found === 'number') return found;
  const session = sessions.open.get(id);
  if (session === undefined) return 0;
  const isClusters = typeof asker !== 'object' || asker.isVouchedFor;
  const owner = isClusters ? CLUSTERS_OWN : asker.user;
  if (session.owner !== undefined) return session.owner === owner ? 0 : ErrorCode.PermissionDenied;
  state.hasOpenEffects = true;
  session.owner = owner;
  noteChange(sessions, id);
  return 0;
}

function answer(state: StoreState, asker: Asker, query: AuthQuery): AuthAnswer | ErrorCode {
  const refusal = checkQuery(state, asker, query);
  if (refusal !== 0) return refusal;
  const { status, users, roles } = state.auth;
  const nothing: AuthAnswer = { status, names: [], permissions: [], filtersRanges: false };
  switch (query.question) {
    case AuthQuestion.Status:
      return nothing;
    case AuthQuestion.UserList:
      return { ...nothing, names: [...users.keys()].sort(compareNames) };
    case AuthQuestion.RoleList:
      return { ...nothing, names: [...roles.keys()].sort(compareNames) };
    case AuthQuestion.UserGet: {
      const user = users.get(query.name);
      return user === undefined ? ErrorCode.UserNotFound : { ...nothing, names: user.roles };
    }
    case AuthQuestion.RoleGet: {
      const role = roles.get(query.name);
      if (role === undefined) return ErrorCode.RoleNotFound;
      const { permissions, filtersRanges } = role;
      return { ...nothing, permissions, filtersRanges };
    }
  }
}

/** Root may query everything, anyone the status, and users their own record and roles. */
function checkQuery(state: StoreState, asker: Asker, query: AuthQuery): ErrorCode | 0 {
  if (query.question === AuthQuestion.Status) return 0;
  const found = standingOf(state, asker);
  if (typeof found !== 'object') return found === ALL ? 0 : found;
  const isOwn =
    (query.question === AuthQuestion.UserGet && query.name === found.name) ||
    (query.question === AuthQuestion.RoleGet && found.roles.includes(query.name));
  return isOwn ? 0 : ErrorCode.PermissionDenied;
}

function describe(user: UserRecord | undefined): User | undefined {
  if (user === undefined) return undefined;
  const { name, roles, passwordHash, provenSince } = user;
  return { name, roles, hasPassword: passwordHash !== '', provenSince };
}
