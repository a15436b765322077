/**
 * Routes requests to etcd's v2 HTTP API. Keys are handled in keys.ts. The other endpoints are
 * rarely called, so they use promises.
 */

import { JSON_PARTS_MAX } from '../../../include/gateway.ts';
import { type Json, printJson } from '../../base/go-json.ts';
import { hasMoreParts } from '../../base/json-parts.ts';
import type { Budget } from '../calls/budget.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { type Caller, GATEWAY_CALLER } from '../calls/principal.ts';
import { isBrowserGet } from '../http/access-rules.ts';
import { type Exchange, respondText, respondWith, TEXT_TYPE } from '../http/exchange.ts';
import type { Siblings } from '../threads/siblings.ts';
import type { HashPassword } from '../v3/auth.ts';
import { checkRoot } from '../v3/check-root.ts';
import * as auth from './auth.ts';
import type { AuthCall } from './auth-permissions.ts';
import { authenticate } from './basic-auth.ts';
import { readBody } from './body.ts';
import { createDiscoveryToken, keyOfToken } from './discovery.ts';
import { Keys } from './keys.ts';
import * as members from './members.ts';
import { allowsMethod, MessageError, respondError, respondJson } from './messages.ts';
import {
  getLeaderStats,
  getSelfStats,
  StoreCounts,
  type StoreCountsSnapshot,
  showCounts,
} from './stats.ts';

const KEYS = '/v2/keys';

/** Maximum size of a JSON request body. */
const JSON_BYTES_MAX = 1024 * 1024;

/** A handler's result: the response body and its status, which defaults to 200. */
type HandlerResult = { readonly status?: number; readonly text: string };

/** A request with its complete body. */
type V2Request = {
  readonly exchange: Exchange;
  readonly method: string;
  /** The part of the path after the endpoint's name. */
  readonly rest: string;
  readonly caller: Caller;
  readonly body: string;
};

/** Serves etcd's v2 API. */
export class V2Api {
  readonly #node: NodeClient;
  readonly #hash: HashPassword;
  /** The memory budget for partial request bodies. */
  readonly #budget: Budget;
  readonly #keys: Keys;
  readonly #counts: StoreCounts = new StoreCounts();
  readonly #collectCounts: () => Promise<readonly StoreCountsSnapshot[]>;
  readonly #clusterHeader: { readonly 'x-etcd-cluster-id': string };
  readonly #startedMs: number;
  readonly #isListPublic: boolean;

  /** @param isListPublic the members are listed without a login */
  constructor(
    node: NodeClient,
    hash: HashPassword,
    siblings: Siblings,
    budget: Budget,
    isListPublic: boolean,
  ) {
    this.#isListPublic = isListPublic;
    this.#node = node;
    this.#hash = hash;
    this.#budget = budget;
    this.#keys = new Keys(node, this.#budget, this.#counts);
    this.#collectCounts = siblings.share('v2', () => this.#counts.snapshot());
    this.#clusterHeader = { 'x-etcd-cluster-id': node.clusterId.toString(16) };
    this.#startedMs = node.clock.wallMs();
  }

  /** Serves a request, or returns false for a non-v2 path. @param path decoded and normalized */
  readonly serve = (exchange: Exchange, path: string): boolean => {
    if (path.startsWith(KEYS) && (path.length === KEYS.length || path[KEYS.length] === '/')) {
      this.#keys.serve(exchange, keyOf(path.slice(KEYS.length)));
      return true;
    }
    const key = keyOfToken(path);
    if (key !== undefined) {
      this.#keys.serve(exchange, keyOf(key));
      return true;
    }
    return this.#servePage(exchange, path);
  };

  #servePage(exchange: Exchange, path: string): boolean {
    const [, version, page = '', ...more] = path.split('/');
    const rest = more.join('/');
    if (path === '/new') this.#serveNew(exchange);
    else if (version !== 'v2') return false;
    else if (page === 'members') this.#serveMembers(exchange, rest);
    else if (path === '/v2/machines') this.#serveMachines(exchange);
    else if (page === 'stats') return this.#serveStats(exchange, rest);
    else if (page === 'auth') return this.#serveAuth(exchange, rest);
    else return false;
    return true;
  }

  #serveNew(exchange: Exchange): void {
    if (!allowsMethod(exchange, ['GET', 'PUT', 'POST'])) return;
    if (isBrowserGet(exchange)) {
      const text = 'another web page may have made this request: create the token with curl\n';
      return respondWith(exchange, 403, { 'content-type': TEXT_TYPE }, text);
    }
    const type = { 'content-type': 'text/plain; charset=utf-8' };
    this.#respond(exchange, '', type, async ({ caller }) => ({
      text: await createDiscoveryToken(this.#node, caller, exchange),
    }));
  }

  #serveMachines(exchange: Exchange): void {
    if (!allowsMethod(exchange, ['GET', 'HEAD'])) return;
    this.#respond(exchange, '', { 'content-type': TEXT_TYPE }, async ({ caller }) => ({
      text: await members.listMachines(this.#node, this.#listerFor(caller)),
    }));
  }

  #listerFor(caller: Caller): Caller {
    return this.#isListPublic ? GATEWAY_CALLER : caller;
  }

  #serveStats(exchange: Exchange, name: string): boolean {
    const pages: Readonly<Record<string, () => Promise<string>>> = {
      self: () => getSelfStats(this.#node, this.#startedMs),
      leader: () => getLeaderStats(this.#node),
      store: async () => showCounts(await this.#collectCounts()),
    };
    const page = Object.hasOwn(pages, name) ? pages[name] : undefined;
    if (page === undefined) return false;
    if (!allowsMethod(exchange, ['GET'])) return true;
    this.#respond(exchange, '', {}, async () => ({ text: await page() }));
    return true;
  }

  #serveMembers(exchange: Exchange, rest: string): void {
    if (!allowsMethod(exchange, ['GET', 'POST', 'DELETE', 'PUT'])) return;
    const { method } = exchange;
    if (rest === '' && (method === 'PUT' || method === 'DELETE')) {
      respondText(exchange, 405, 'Method Not Allowed\n', this.#clusterHeader);
      return;
    }
    this.#respond(exchange, rest, this.#clusterHeader, async ({ caller, body }) => {
      const node = this.#node;
      if (method === 'GET') {
        const lister = this.#listerFor(caller);
        if (rest === '') return jsonResult(await members.listMembers(node, lister));
        if (rest === 'leader') return jsonResult(await members.getLeader(node, lister));
        throw new MessageError(404, 'Not found');
      }
      if (method === 'DELETE') {
        await members.removeMember(node, caller, rest);
        return { status: 204, text: '' };
      }
      checkJson(exchange);
      if (method === 'POST') return jsonResult(await members.addMember(node, caller, body), 201);
      await members.updateMember(node, caller, rest, body);
      return { status: 204, text: '' };
    });
  }

  #serveAuth(exchange: Exchange, path: string): boolean {
    const [page = '', name = '', ...more] = path.replace(/\/$/, '').split('/');
    if (page !== 'users' && page !== 'roles' && path !== 'enable') return false;
    const isList = page !== 'enable' && name === '';
    if (!allowsMethod(exchange, isList ? ['GET'] : ['GET', 'PUT', 'DELETE'])) return true;
    this.#respond(exchange, name, this.#clusterHeader, async (request) => {
      if (more.length > 0) throw new MessageError(400, 'Invalid path');
      const call = { node: this.#node, caller: request.caller, hash: this.#hash };
      if (page === 'enable') return handleEnable(call, request);
      await checkRoot(this.#node, request.caller);
      return handleCollection(page === 'users' ? auth.USERS : auth.ROLES, call, request);
    });
    return true;
  }

  /** Reads the body, authenticates the caller, runs `work` and responds with its result. */
  #respond(
    exchange: Exchange,
    rest: string,
    headers: Readonly<Record<string, string>>,
    work: (request: V2Request) => Promise<HandlerResult>,
  ): void {
    const { method, origin, outbox } = exchange;
    const reject = (error: unknown): void => respondError(exchange, error, headers);
    const begin = (body: string, release: () => void): void => {
      const fail = (error: unknown): void => {
        release();
        reject(error);
      };
      if (hasMoreParts(body, JSON_PARTS_MAX)) {
        return fail(new MessageError(413, `the JSON body has more than ${JSON_PARTS_MAX} values`));
      }
      authenticate(
        this.#node,
        exchange,
        (principal) =>
          void work({ exchange, method, rest, caller: { principal, origin, outbox }, body }).then(
            ({ status = 200, text }) => {
              release();
              respondJson(exchange, status, text, headers);
            },
            fail,
          ),
        fail,
      );
    };
    readBody(exchange, this.#budget, JSON_BYTES_MAX, begin, () =>
      reject(new MessageError(413, `the JSON body exceeds the limit of ${JSON_BYTES_MAX} bytes`)),
    );
  }
}

/** Converts a path to a v2 key, which has no trailing slash. */
function keyOf(path: string): string {
  if (path === '') return '/';
  return path.length > 1 && path.endsWith('/') ? path.slice(0, -1) : path;
}

function checkJson(exchange: Exchange): void {
  const type = (exchange.header('content-type') ?? '').split(';', 1)[0]!.trim().toLowerCase();
  if (type === 'application/json') return;
  throw new MessageError(415, `Bad Content-Type ${type}, accept application/json`);
}

/** Returns a value as one line of JSON. */
function jsonResult(value: Json, status = 200): HandlerResult {
  return { status, text: `${printJson(value)}\n` };
}

async function handleEnable(call: AuthCall, { method }: V2Request): Promise<HandlerResult> {
  if (method === 'GET') return jsonResult({ enabled: await auth.isEnabled(call) });
  await auth.enable(call, method === 'PUT');
  return { text: '' };
}

async function handleCollection(
  collection: auth.Collection,
  call: AuthCall,
  { method, rest: name, body }: V2Request,
): Promise<HandlerResult> {
  if (name === '') return jsonResult(await collection.list(call));
  if (method === 'GET') return jsonResult(await collection.get(call, name));
  if (method === 'PUT') {
    const [isNew, value] = await collection.put(call, name, body);
    return jsonResult(value, isNew ? 201 : 200);
  }
  await collection.delete(call, name);
  return { text: '' };
}
