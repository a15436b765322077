/** JSON responses for the web UI's own endpoints, which authenticate with the session cookie. */

import { HTTP_STATUS } from '../../../include/gateway.ts';
import type { Behalf } from '../calls/asker.ts';
import { statusOfError } from '../calls/call.ts';
import { cookieAsker } from '../http/cookie.ts';
import { answerWith, type Exchange } from '../http/exchange.ts';

const HEADERS = { 'content-type': 'application/json', 'cache-control': 'no-store' };

/** Runs `find` on behalf of the caller, and responds with its result or its error. */
export async function answerJson(
  exchange: Exchange,
  find: (by: Behalf) => Promise<object>,
): Promise<void> {
  try {
    const found = await find({ asker: cookieAsker(exchange), origin: exchange.origin });
    answerWith(exchange, 200, HEADERS, JSON.stringify(found));
  } catch (error) {
    answerRefusal(exchange, error);
  }
}

/** Responds with an error's code and message as JSON. */
export function answerRefusal(exchange: Exchange, error: unknown): void {
  const { code, message } = statusOfError(error);
  answerWith(exchange, HTTP_STATUS[code] ?? 500, HEADERS, JSON.stringify({ code, message }));
}
