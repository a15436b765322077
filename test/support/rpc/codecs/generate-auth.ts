/** Generates random auth requests and replies. */

import {
  AuthAction,
  type AuthQuery,
  type AuthQueryKind,
  type AuthQueryResult,
  type AuthRequest,
  CLUSTER,
  type Permission,
  type PermissionType,
  TOKEN_DIGEST_BYTES,
} from '../../../../include/kvstore.ts';
import {
  ANONYMOUS,
  type AsCommand,
  type AsRequest,
  type ForwardedPrincipal,
  FrameType,
  LoginMethod,
  type LoginRequest,
  type LoginResult,
} from '../../../../include/rpc.ts';
import type { Random } from '../../../../src/base/random.ts';
import { drawBytes, drawCounter, drawFlag, drawMany, drawText } from '../generate.ts';
import { drawCommand, drawOnce, drawRange, drawWatchCreate } from './generate-requests.ts';

const drawDigest = (random: Random): Buffer =>
  Buffer.from(Array.from({ length: TOKEN_DIGEST_BYTES }, () => random.below(256)));

const drawPermission = (random: Random): Permission => ({
  type: random.below(3) as PermissionType,
  key: drawBytes(random),
  rangeEnd: drawBytes(random),
  isDenial: drawFlag(random),
});

/** A change of each kind, in turn by chance. */
export function drawAuth(random: Random): AuthRequest {
  const user = drawText(random);
  const role = drawText(random);
  const drawn: AuthRequest[] = [
    { action: AuthAction.Enable, secret: drawDigest(random) },
    { action: AuthAction.Disable },
    { action: AuthAction.UserAdd, user, passwordHash: drawText(random) },
    { action: AuthAction.UserDelete, user },
    { action: AuthAction.UserPassword, user, passwordHash: drawText(random) },
    { action: AuthAction.UserGrantRole, user, role },
    { action: AuthAction.UserRevokeRole, user, role },
    { action: AuthAction.RoleAdd, role },
    { action: AuthAction.RoleDelete, role },
    { action: AuthAction.RoleGrantPermission, role, permission: drawPermission(random) },
    {
      action: AuthAction.RoleRevokePermission,
      role,
      key: drawBytes(random),
      rangeEnd: drawBytes(random),
    },
    { action: AuthAction.RoleFilterRanges, role, filtersRanges: drawFlag(random) },
    {
      action: AuthAction.TokenGrant,
      user,
      authRevision: drawCounter(random),
      digest: drawDigest(random),
    },
    { action: AuthAction.TokenEnd, digests: drawMany(random, drawDigest) },
  ];
  return drawn[random.below(drawn.length)]!;
}

export const drawTokenUses = (random: Random) => ({ digests: drawMany(random, drawDigest) });

export const drawAuthQuery = (random: Random): AuthQuery => ({
  question: (1 + random.below(5)) as AuthQueryKind,
  name: drawText(random),
});

export const drawAuthAnswer = (random: Random): AuthQueryResult => ({
  status: { isEnabled: drawFlag(random), revision: drawCounter(random) },
  names: drawMany(random, drawText),
  permissions: drawMany(random, drawPermission),
  filtersRanges: drawFlag(random),
});

export function drawLogin(random: Random): LoginRequest {
  const drawn: LoginRequest[] = [
    {
      method: LoginMethod.Password,
      user: drawText(random),
      password: drawText(random),
      origin: drawText(random),
      wantsToken: drawFlag(random),
    },
    { method: LoginMethod.Token, token: drawText(random) },
    { method: LoginMethod.Gateway, secret: drawBytes(random) },
    { method: LoginMethod.Joiner, address: drawText(random), port: random.below(0x1_0000) },
  ];
  return drawn[random.below(drawn.length)]!;
}

export const drawLoginResult = (random: Random): LoginResult => ({
  user: drawText(random),
  authRevision: drawCounter(random),
  token: drawText(random),
  secret: drawBytes(random),
});

const drawIdentity = (random: Random) => ({
  user: drawText(random),
  authRevision: drawCounter(random),
  isVouchedFor: drawFlag(random),
});

function drawSpokenFor(random: Random): ForwardedPrincipal {
  const drawn: ForwardedPrincipal[] = [CLUSTER, drawIdentity(random), { token: drawText(random) }];
  return drawn[random.below(drawn.length)]!;
}

/** A request that a gateway makes: a write, one of a session, a read. */
export function drawAsRequest(random: Random): AsRequest {
  const requests: AsRequest['request'][] = [
    drawCommand(random),
    drawOnce(random),
    { type: FrameType.Range, body: drawRange(random) },
    { type: FrameType.WatchCreate, body: drawWatchCreate(random) },
    { type: FrameType.Status },
  ];
  const request = requests[random.below(requests.length)]!;
  const origin = drawFlag(random) ? { origin: drawText(random) } : {};
  const connection = drawFlag(random) ? { connectionId: random.below(2 ** 32) } : {};
  const principal = random.below(4) === 0 ? ANONYMOUS : drawSpokenFor(random);
  return { type: FrameType.As, principal, ...origin, ...connection, request };
}

/** An entry that says who asked. */
export const drawAsCommand = (random: Random): AsCommand => ({
  type: FrameType.As,
  principal: drawFlag(random) ? CLUSTER : drawIdentity(random),
  command: drawFlag(random) ? drawCommand(random) : drawOnce(random),
});
