/**
 * Authentication and RBAC errors (include/auth.ts). Messages match etcd's wherever etcd has the
 * same error. include/errors.ts merges these into its table.
 */

import { ErrorCode, type ErrorInfo, Retry } from './error-codes.ts';

/** The auth errors. None is retryable: the caller must log in or be granted permission first. */
export const AUTH_ERRORS: readonly (readonly [ErrorCode, ErrorInfo])[] = [
  [
    ErrorCode.AuthFailed,
    {
      name: 'AuthFailed',
      retry: Retry.Never,
      text: 'etcdserver: authentication failed, invalid user ID or password',
    },
  ],
  [
    ErrorCode.NoPasswordUser,
    {
      name: 'NoPasswordUser',
      retry: Retry.Never,
      text: 'auth: authentication failed, password was given for no password user',
    },
  ],
  [
    ErrorCode.InvalidAuthToken,
    { name: 'InvalidAuthToken', retry: Retry.Never, text: 'etcdserver: invalid auth token' },
  ],
  [
    ErrorCode.AuthOldRevision,
    {
      name: 'AuthOldRevision',
      retry: Retry.Never,
      text: 'etcdserver: revision of auth store is old',
    },
  ],
  [
    ErrorCode.UserEmpty,
    { name: 'UserEmpty', retry: Retry.Never, text: 'etcdserver: user name is empty' },
  ],
  [
    ErrorCode.PermissionDenied,
    { name: 'PermissionDenied', retry: Retry.Never, text: 'etcdserver: permission denied' },
  ],
  [
    ErrorCode.AuthNotEnabled,
    {
      name: 'AuthNotEnabled',
      retry: Retry.Never,
      text: 'etcdserver: authentication is not enabled',
    },
  ],
  [
    ErrorCode.InvalidAuthManagement,
    {
      name: 'InvalidAuthManagement',
      retry: Retry.Never,
      text: 'etcdserver: invalid auth management',
    },
  ],
  [
    ErrorCode.RootUserMissing,
    { name: 'RootUserMissing', retry: Retry.Never, text: 'etcdserver: root user does not exist' },
  ],
  [
    ErrorCode.RootRoleMissing,
    {
      name: 'RootRoleMissing',
      retry: Retry.Never,
      text: 'etcdserver: root user does not have root role',
    },
  ],
  [
    ErrorCode.UserExists,
    { name: 'UserExists', retry: Retry.Never, text: 'etcdserver: user name already exists' },
  ],
  [
    ErrorCode.UserNotFound,
    { name: 'UserNotFound', retry: Retry.Never, text: 'etcdserver: user name not found' },
  ],
  [
    ErrorCode.RoleEmpty,
    { name: 'RoleEmpty', retry: Retry.Never, text: 'etcdserver: role name is empty' },
  ],
  [
    ErrorCode.RoleExists,
    { name: 'RoleExists', retry: Retry.Never, text: 'etcdserver: role name already exists' },
  ],
  [
    ErrorCode.RoleNotFound,
    { name: 'RoleNotFound', retry: Retry.Never, text: 'etcdserver: role name not found' },
  ],
  [
    ErrorCode.RoleNotGranted,
    {
      name: 'RoleNotGranted',
      retry: Retry.Never,
      text: 'etcdserver: role is not granted to the user',
    },
  ],
  [
    ErrorCode.PermissionNotGiven,
    { name: 'PermissionNotGiven', retry: Retry.Never, text: 'etcdserver: permission not given' },
  ],
  [
    ErrorCode.PermissionNotGranted,
    {
      name: 'PermissionNotGranted',
      retry: Retry.Never,
      text: 'etcdserver: permission is not granted to the role',
    },
  ],
  [
    ErrorCode.AuthNameTooLong,
    {
      name: 'AuthNameTooLong',
      retry: Retry.Never,
      text: 'kvorum: user or role name exceeds the limit of 256 bytes',
    },
  ],
  [
    ErrorCode.AuthFull,
    { name: 'AuthFull', retry: Retry.Never, text: 'kvorum: too many users, roles or permissions' },
  ],
  [
    ErrorCode.PasswordTooLong,
    {
      name: 'PasswordTooLong',
      retry: Retry.Never,
      text: 'kvorum: password exceeds the limit of 72 bytes',
    },
  ],
];
