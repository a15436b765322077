/**
 * Enforces etcd's --cors (allowed origins) and --host-whitelist (allowed Host names). The host
 * whitelist prevents DNS rebinding. It is skipped with TLS, which prevents that on its own.
 */

import type { AccessRules } from '../../../include/gateway.ts';
import { type Exchange, type HttpHeaders, respondText } from './exchange.ts';

const ORIGIN = 'access-control-allow-origin';

/** Applies the CORS rules to the response. Responds 421 and returns false for a disallowed host. */
export function admit(rules: AccessRules, isSecure: boolean, exchange: Exchange): boolean {
  if (!rules.origins.includes('*')) restrict(rules, exchange);
  if (isSecure || rules.hosts.includes('*')) return true;
  const host = hostOf(exchange);
  if (rules.hosts.includes(host)) return true;
  const remedy = 'add it to --host-whitelist, or use TLS';
  respondText(exchange, 421, `${JSON.stringify(host)} is not an allowed Host header: ${remedy}\n`);
  return false;
}

/** Sends CORS headers only to allowed origins, so that browsers block all others. */
function restrict({ origins }: AccessRules, exchange: Exchange): void {
  const origin = exchange.header('origin') ?? '';
  const respond = exchange.respond.bind(exchange);
  const withCors = (headers: HttpHeaders): HttpHeaders => {
    if (origins.includes(origin)) return { ...headers, [ORIGIN]: origin, vary: 'origin' };
    const others = Object.entries(headers).filter(([name]) => !name.startsWith('access-control-'));
    return Object.fromEntries(others);
  };
  Object.assign(exchange, {
    respond: (status: number, headers: HttpHeaders) => respond(status, withCors(headers)),
  });
}

/** Returns the request's host name, without the port. */
function hostOf(exchange: Exchange): string {
  const host = exchange.header('host') ?? exchange.header(':authority') ?? '';
  return host.replace(/:\d*$/, '').replace(/^\[(.*)\]$/, '$1');
}
