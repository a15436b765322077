/**
 * HTTP basic authentication for etcd's v2 API, against v3's users. The node verifies the
 * credentials on every request, and caches correct passwords.
 */

import { LOGIN_TIMEOUT_MS } from '../../../include/gateway.ts';
import {
  ErrorCode,
  type ForwardedPrincipal,
  FrameType,
  KvorumError,
  LoginMethod,
} from '../../../include/rpc.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { principalFromToken } from '../calls/principal.ts';
import { cookieToken } from '../http/cookie.ts';
import type { Exchange } from '../http/exchange.ts';

const BASIC = /^Basic +([A-Za-z0-9+/]+=*) *$/i;

/**
 * Authenticates a request, then calls `proceed`. An anonymous request proceeds immediately.
 *
 * @param fail called with errors such as AuthFailed
 */
export function authenticate(
  node: NodeClient,
  exchange: Exchange,
  proceed: (principal: ForwardedPrincipal | undefined) => void,
  fail: (error: KvorumError) => void,
): void {
  // The web UI authenticates with its session cookie.
  const token = cookieToken(exchange);
  if (token !== undefined) return proceed(principalFromToken(token, undefined));
  const header = exchange.header('authorization');
  if (header === undefined || header === '') return proceed(undefined);
  const pair = Buffer.from(BASIC.exec(header)?.[1] ?? '', 'base64').toString();
  const colon = pair.indexOf(':');
  if (colon < 0) return fail(new KvorumError(ErrorCode.AuthFailed));
  const body = {
    method: LoginMethod.Password,
    user: pair.slice(0, colon),
    password: pair.slice(colon + 1),
    origin: exchange.origin,
    wantsToken: false,
  };
  node.send(
    { type: FrameType.Login, body },
    ({ user, authRevision }) => proceed({ user, authRevision, isVouchedFor: true }),
    // Credentials are ignored while authentication is disabled.
    (error) => (error.code === ErrorCode.AuthNotEnabled ? proceed(undefined) : fail(error)),
    { principal: undefined },
    LOGIN_TIMEOUT_MS,
  );
}
