/** The messages that change and query users and roles (RBAC). */

import {
  AuthAction,
  AuthQueryKind,
  type AuthQueryResult,
  type AuthRequest,
  CLUSTER_SECRET_BYTES,
  type Permission,
  PermissionType,
  TOKEN_DIGEST_BYTES,
} from '../../../include/kvstore.ts';
import * as f from './fields.ts';

const user = f.longText('user');
const role = f.longText('role');
const passwordHash = f.longText('password hash', 'bcrypt; empty for a user without a password');
const authRevision = f.u64('auth revision');
const keys = { key: f.sized('key'), rangeEnd: f.sized('range end') };
const filtersRanges = f.flag(
  'filters ranges',
  'For a role: a partly readable range returns its readable keys',
);
const digest = f.bytes('digest', TOKEN_DIGEST_BYTES, "The token's SHA-256");
const digests = f.list('digests', digest);
const secret = f.bytes(
  'secret',
  CLUSTER_SECRET_BYTES,
  'Random. Unless one exists, it becomes the cluster secret, with which gateways log in.',
);

// This conversion and the one in AUTH_QUERY_REPLY set the order in which users see the properties.
const permission = f.convert(
  f.record({
    type: f.choice<PermissionType>(
      'type of permission',
      PermissionType.ReadWrite,
      '0 read, 1 write, 2 both',
    ),
    isDenial: f.flag('is denial', 'A deny rule'),
    ...keys,
  }),
  ({ isDenial, ...rest }): Permission => ({ ...rest, isDenial }),
  (value) => value,
);

export const AUTH = f.variant<AuthRequest, 'action'>('action', {
  [AuthAction.Enable]: ['Enable authentication', { secret }],
  [AuthAction.Disable]: ['Disable authentication', {}],
  [AuthAction.UserAdd]: ['Add a user', { user, passwordHash }],
  [AuthAction.UserDelete]: ['Delete a user', { user }],
  [AuthAction.UserPassword]: ['Change a password', { user, passwordHash }],
  [AuthAction.UserGrantRole]: ['Grant a role', { user, role }],
  [AuthAction.UserRevokeRole]: ['Revoke a role', { user, role }],
  [AuthAction.RoleAdd]: ['Add a role', { role }],
  [AuthAction.RoleDelete]: ['Delete a role', { role }],
  [AuthAction.RoleGrantPermission]: ['Grant a permission', { role, permission }],
  [AuthAction.RoleRevokePermission]: ['Revoke a permission', { role, ...keys }],
  [AuthAction.RoleFilterRanges]: ['Filter ranges', { role, filtersRanges }],
  [AuthAction.TokenGrant]: ['Grant a token (cluster only)', { user, authRevision, digest }],
  [AuthAction.TokenEnd]: ['End tokens (cluster only)', { digests }],
});

export const TOKEN_USES = f.record({ digests });

export const AUTH_QUERY = f.record({
  question: f.checked(
    f.choice<AuthQueryKind>(
      'question',
      AuthQueryKind.RoleList,
      '1 auth status, 2 one user, 3 all users, 4 one role, 5 all roles',
    ),
    (question) => question < 1 && '0 is unknown',
  ),
  name: f.longText('name', 'The user or role; otherwise empty'),
});

export const AUTH_QUERY_REPLY = f.convert(
  f.record({
    status: f.record({
      isEnabled: f.flag('is enabled', 'Authentication is enabled'),
      revision: authRevision,
    }),
    filtersRanges,
    names: f.list('names', f.longText('name'), "The users, the roles, or one user's roles"),
    permissions: f.list('permissions', permission),
  }),
  ({ filtersRanges, ...rest }): AuthQueryResult => ({ ...rest, filtersRanges }),
  (result) => result,
);
