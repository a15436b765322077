/** Whom a request over HTTP is for: the JSON gateway, a page for operators, or etcd's v2 API. */

import type { EtcdRelease } from '../../../include/gateway.ts';
import type { Clock } from '../../clock.ts';
import type { Budget } from '../calls/budget.ts';
import type { Methods } from '../calls/methods.ts';
import { answerText, answerWith, type Exchange } from './exchange.ts';
import { JsonCall } from './json-call.ts';
import { answerNotAllowed, answerNotFound } from './json-errors.ts';
import type { Pages } from './pages.ts';
import { cleanPath, decodePath, encodePath } from './paths.ts';

/** What serving needs. */
export type HttpServerOptions = {
  readonly methods: Methods;
  readonly pages: Pages;
  readonly budget: Budget;
  readonly clock: Pick<Clock, 'after'>;
  /** Whether etcd's API is served as JSON to others than the pages. */
  readonly hasJson: boolean;
  /** What it claims to be. */
  readonly release: EtcdRelease;
  /** Answers what is below `/v2`, if it is for anybody there. Left out where there is no v2. */
  readonly v2?: ((exchange: Exchange, path: string) => boolean) | undefined;
};

/**
 * Where else the JSON gateway answers: by the name that etcd's had before version 3.4, and for the
 * pages at /ui/, whose cookie goes there alone. So does v2.
 */
const PREFIXES = /^\/(v3beta|ui\/v3)\//;

/** Serves a request. */
export function serveHttp(options: HttpServerOptions, exchange: Exchange): void {
  const { method } = exchange;
  if (method === 'OPTIONS') {
    answerWith(exchange, 200, {}, '');
    return;
  }
  const path = decodePath(exchange.path);
  if (path === undefined) {
    answerText(exchange, 400, '400 Bad Request', { connection: 'close' });
    return;
  }
  const clean = cleanPath(path);
  if (clean !== path) {
    redirect(exchange, clean);
    return;
  }
  const page = options.pages.get(path);
  if (page !== undefined) {
    if (page.methods.some((each) => each === method)) page.answer(exchange);
    else answerText(exchange, 405, 'Method Not Allowed\n', { allow: page.methods[0]! });
    return;
  }
  const v2Path = path.startsWith('/ui/v2/') ? path.slice('/ui'.length) : path;
  if (options.v2?.(exchange, v2Path) === true) return;

  const isServed = options.hasJson || path.startsWith('/ui/');
  const entry = isServed ? options.methods.findHttp(path.replace(PREFIXES, '/v3/')) : undefined;
  if (entry === undefined) answerNotFound(exchange, options.release, path);
  else if (method !== 'POST') answerNotAllowed(exchange, options.release);
  else exchange.listener = new JsonCall(exchange, entry, options);
}

/** Says, as Go does, where the page is. */
function redirect(exchange: Exchange, path: string): void {
  const { search } = exchange;
  const location = search === '' ? encodePath(path) : `${encodePath(path)}?${search}`;
  const isShown = exchange.method === 'GET' || exchange.method === 'HEAD';
  if (!isShown) return answerWith(exchange, 301, { location }, '');
  const headers = { location, 'content-type': 'text/html; charset=utf-8' };
  const href = location.replace(/[&<>"']/g, (character) => `&#${character.charCodeAt(0)};`);
  answerWith(exchange, 301, headers, `<a href="${href}">Moved Permanently</a>.\n\n`);
}
