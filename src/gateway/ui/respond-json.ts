/** JSON responses for the web UI's own endpoints, which authenticate with the session cookie. */

import { HTTP_STATUS } from '../../../include/gateway.ts';
import { statusOfError } from '../calls/call.ts';
import type { Caller } from '../calls/principal.ts';
import { cookiePrincipal } from '../http/cookie.ts';
import { type Exchange, respondWith } from '../http/exchange.ts';

const HEADERS = { 'content-type': 'application/json', 'cache-control': 'no-store' };

/** Runs `find` on behalf of the caller, and responds with its result or its error. */
export async function respondJson(
  exchange: Exchange,
  find: (caller: Caller) => Promise<object>,
): Promise<void> {
  try {
    const { origin, outbox } = exchange;
    const found = await find({ principal: cookiePrincipal(exchange), origin, outbox });
    respondWith(exchange, 200, HEADERS, JSON.stringify(found));
  } catch (error) {
    respondJsonError(exchange, error);
  }
}

/** Responds with an error's code and message as JSON. */
export function respondJsonError(exchange: Exchange, error: unknown): void {
  const { code, message } = statusOfError(error);
  respondWith(exchange, HTTP_STATUS[code] ?? 500, HEADERS, JSON.stringify({ code, message }));
}
