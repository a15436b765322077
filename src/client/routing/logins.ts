/** Retries a call that failed authentication, after a new login or with a new token. */

import type { KvorumError } from '../../../include/rpc.ts';
import { CallState, requiresLogin } from './call.ts';
import type { Dispatcher } from './dispatcher.ts';
import type { Nodes } from './known-nodes.ts';
import type { Link, LinkCall } from './link.ts';

/** Maximum number of retries after a new login. Permissions may keep changing between them. */
const LOGINS_MAX = 8;

/** Repeats the login at every connected node. */
export function logInAgain(nodes: Nodes): void {
  for (const link of nodes.all) if (link.isConnected) link.logIn();
}

/** Logs in again and retries a rejected call, if that may resolve its error. Returns true if so. */
export function retryAfterLogin(
  dispatcher: Dispatcher,
  link: Link,
  call: LinkCall,
  error: KvorumError,
): boolean {
  const { credentials, sessions, nodes } = dispatcher;
  if (!credentials?.mayRetryLogin(link.endpoint) || !mayLogInAgain(call, error)) return false;
  call.loginCount += 1;
  // A write that was rejected during apply needs a new sequence number, because the old one would
  // return the cached response.
  if (!call.isOutcomeUnknown) sessions.renumber(call);
  credentials.renew?.();
  logInAgain(nodes);
  dispatcher.backOff(call);
  return true;
}

/** Retries a call whose login was rejected once the token is replaced, or else fails it. */
export function retryWithNewToken(
  dispatcher: Dispatcher,
  call: LinkCall,
  error: KvorumError,
): void {
  const refresh = dispatcher.credentials?.refresh;
  if (refresh === undefined || !mayLogInAgain(call, error)) return dispatcher.fail(call, error);
  call.loginCount += 1;
  dispatcher.parkUntil(call, Number.POSITIVE_INFINITY);
  refresh().then(
    () => call.state === CallState.Parked && dispatcher.backOff(call),
    (failure: KvorumError) =>
      call.state === CallState.Parked && dispatcher.failAll([call], failure),
  );
}

function mayLogInAgain({ loginCount }: LinkCall, { code }: KvorumError): boolean {
  return requiresLogin(code) && loginCount < LOGINS_MAX;
}
