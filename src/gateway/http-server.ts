/** Routes an HTTP request to the JSON gateway, an operator endpoint or etcd's v2 API. */

import type { EtcdRelease } from '../../include/gateway.ts';
import type { Clock } from '../base/clock.ts';
import type { Budget } from './calls/budget.ts';
import type { Methods } from './calls/methods.ts';
import { type Exchange, respondText, respondWith } from './http/exchange.ts';
import { cleanPath, decodePath, encodePath } from './http/paths.ts';
import { JsonCall } from './json/json-call.ts';
import { respondNotAllowed, respondNotFound } from './json/json-errors.ts';
import type { Pages } from './monitoring/pages.ts';

/** Dependencies for serving HTTP. */
export type HttpServerOptions = {
  readonly methods: Methods;
  readonly pages: Pages;
  readonly budget: Budget;
  readonly clock: Pick<Clock, 'after'>;
  /** Whether the JSON gateway is served to clients other than the web UI. */
  readonly hasJson: boolean;
  /** The etcd release that the gateway reports. */
  readonly release: EtcdRelease;
  /** Handles paths under `/v2` and returns false for unknown ones. Omitted if v2 is disabled. */
  readonly v2?: ((exchange: Exchange, path: string) => boolean) | undefined;
};

/**
 * Alternative JSON gateway prefixes: the one etcd used before 3.4, and one for the web UI, whose
 * cookie is sent only to /ui/. The v2 API has a /ui/ alias for the same reason.
 */
const PREFIXES = /^\/(v3beta|ui\/v3)\//;

/** Serves a request. */
export function serveHttp(options: HttpServerOptions, exchange: Exchange): void {
  const { method } = exchange;
  if (method === 'OPTIONS') {
    respondWith(exchange, 200, {}, '');
    return;
  }
  const path = decodePath(exchange.path);
  if (path === undefined) {
    respondText(exchange, 400, '400 Bad Request', { connection: 'close' });
    return;
  }
  const clean = cleanPath(path);
  if (clean !== path) {
    redirect(exchange, clean);
    return;
  }
  const page = options.pages.get(path);
  if (page !== undefined) {
    if (page.methods.some((each) => each === method)) page.handle(exchange);
    else respondText(exchange, 405, 'Method Not Allowed\n', { allow: page.methods[0]! });
    return;
  }
  const v2Path = path.startsWith('/ui/v2/') ? path.slice('/ui'.length) : path;
  if (options.v2?.(exchange, v2Path) === true) return;

  const isServed = options.hasJson || path.startsWith('/ui/');
  const entry = options.methods.findHttp(path.replace(PREFIXES, '/v3/'));
  if (!isServed) respondText(exchange, 404, '404 page not found\n');
  else if (entry === undefined) respondNotFound(exchange, options.release, path);
  else if (method !== 'POST') respondNotAllowed(exchange, options.release);
  else exchange.listener = new JsonCall(exchange, entry, options);
}

/**
 * Redirects to the cleaned path, as Go's HTTP server does. After a 301, a client would repeat a
 * POST or a PUT without its body, so those get the 307 that Go sends since 1.26.
 */
function redirect(exchange: Exchange, path: string): void {
  const { search } = exchange;
  const location = search === '' ? encodePath(path) : `${encodePath(path)}?${search}`;
  const isShown = exchange.method === 'GET' || exchange.method === 'HEAD';
  const hasBody = exchange.method === 'POST' || exchange.method === 'PUT';
  if (!isShown) return respondWith(exchange, hasBody ? 307 : 301, { location }, '');
  const headers = { location, 'content-type': 'text/html; charset=utf-8' };
  const href = location.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
  respondWith(exchange, 301, headers, `<a href="${href}">Moved Permanently</a>.\n\n`);
}
