/**
 * `/v2/keys`: etcd's v2 keys and directories over HTTP. Each request becomes a native request
 * (include/v2.ts), and its reply becomes one line of JSON. Watches are in waits.ts.
 */

import { V2Method, type V2Node } from '../../../include/kvstore.ts';
import {
  ErrorCode,
  type ForwardedPrincipal,
  FrameType,
  KvorumError,
  type V2Reply,
} from '../../../include/rpc.ts';
import type { Budget } from '../calls/budget.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { PendingRequests } from '../calls/pending-requests.ts';
import {
  type Exchange,
  type HttpHeaders,
  IDLE_LISTENER,
  respondText,
  respondWith,
} from '../http/exchange.ts';
import type { OnCacheHit } from '../http/response-cache.ts';
import { WatchLimit } from '../v3/watch-memory.ts';
import { authenticate } from './basic-auth.ts';
import { readBody } from './body.ts';
import {
  type KeysError,
  KeysErrorCode,
  keysErrorOf,
  keysHeaders,
  RequestError,
  respondKeysError,
} from './errors.ts';
import { isCreation, showAction, showEvent } from './event-json.ts';
import { FORM_BYTES_MAX, FORM_TOO_LARGE, FormError, isForm } from './form.ts';
import {
  KEYS_METHODS,
  type KeysMethod,
  type KeysRequest,
  readKeysRequest,
} from './keys-request.ts';
import { countedAs, intentOf, type StoreCounts } from './stats.ts';
import { startWait } from './waits.ts';

/** Serves `/v2/keys`. */
export class Keys {
  readonly #node: NodeClient;
  readonly #budget: Budget;
  readonly #counts: StoreCounts;
  readonly #waitLimit: WatchLimit;
  readonly #clusterId: string;

  /** @param budget the memory budget for partial request bodies */
  constructor(node: NodeClient, budget: Budget, counts: StoreCounts) {
    this.#node = node;
    this.#counts = counts;
    this.#waitLimit = new WatchLimit(node.memory, () => counts.waitsCount);
    this.#budget = budget;
    this.#clusterId = node.clusterId.toString(16);
  }

  /** Serves a request. @param path the normalized key */
  serve(exchange: Exchange, path: string): void {
    const method = KEYS_METHODS.find((each) => each === exchange.method);
    if (method === undefined) {
      respondText(exchange, 405, 'Method Not Allowed\n', { allow: KEYS_METHODS.join(',') });
      return;
    }
    // Invalid UTF-8 was decoded to the replacement character.
    if (path.includes('\ufffd')) {
      const cause = 'kvorum: the key path must be valid UTF-8';
      return this.#reject(exchange, { errorCode: KeysErrorCode.InvalidField, cause, index: 0 });
    }
    // Only PUT and POST have parameters in their bodies.
    if (method !== 'PUT' && method !== 'POST') return this.#read(exchange, method, path, '');
    let hasForm = false;
    try {
      hasForm = isForm(exchange.header('content-type'));
    } catch (error) {
      if (!(error instanceof FormError)) throw error;
      return this.#rejectForm(exchange, error.message);
    }
    readBody(
      exchange,
      this.#budget,
      FORM_BYTES_MAX,
      (body, release) => this.#read(exchange, method, path, hasForm ? body : '', release),
      () => this.#rejectForm(exchange, FORM_TOO_LARGE, { connection: 'close' }),
    );
  }

  #rejectForm(exchange: Exchange, cause: string, headers?: HttpHeaders): void {
    this.#reject(exchange, { errorCode: KeysErrorCode.InvalidForm, cause, index: 0 }, headers);
  }

  #reject(exchange: Exchange, refusal: KeysError, headers?: HttpHeaders): void {
    respondKeysError(exchange, this.#clusterId, refusal, headers);
  }

  /** @param release ends the body's charge. The node's client has its own for what it queues */
  #read(
    exchange: Exchange,
    method: KeysMethod,
    path: string,
    body: string,
    release?: () => void,
  ): void {
    let request: KeysRequest;
    try {
      request = readKeysRequest(method, path, exchange.search, body);
    } catch (error) {
      release?.();
      if (!(error instanceof RequestError)) throw error;
      this.#reject(exchange, error.keysError);
      return;
    }
    const pendingRequests = new PendingRequests();
    exchange.listener = { ...IDLE_LISTENER, onClosed: () => pendingRequests.end() };
    authenticate(
      this.#node,
      exchange,
      (principal) => {
        release?.();
        this.#send(exchange, pendingRequests, principal, request);
      },
      (error) => {
        release?.();
        this.#fail(exchange, error);
      },
    );
  }

  #send(
    exchange: Exchange,
    pendingRequests: PendingRequests,
    principal: ForwardedPrincipal | undefined,
    request: KeysRequest,
  ): void {
    const { origin, outbox } = exchange;
    const fail = (error: KvorumError): void => this.#fail(exchange, error);
    if (request.kind === 'write') {
      const { write: body, isQuiet } = request;
      const isPutOrPost = body.method !== V2Method.Delete;
      const show = isQuiet && isPutOrPost ? showAction : showEvent;
      const onReply = (reply: V2Reply): void => {
        if (reply.refusal !== undefined) this.#counts.add(intentOf(body), false);
        this.#respond(exchange, reply, show);
      };
      // The write continues even if the client disconnects.
      this.#node.send({ type: FrameType.V2Write, body }, onReply, fail, {
        principal,
        origin,
        outbox,
      });
    } else if (request.kind === 'read') {
      // Linearizable and authenticated reads are never cached.
      const isCacheable = principal === undefined && !request.read.isLinearizable;
      const asOf = isCacheable ? this.#node.stateVersion?.current : undefined;
      const onReply = (reply: V2Reply): void => {
        if (reply.refusal !== undefined) this.#counts.add('gets', false);
        else if (asOf !== undefined && reply.nodeId === this.#node.nodeId && hasNoTtl(reply)) {
          exchange.cacheResponse?.(asOf, this.#hitCounter(request.read.path));
        }
        this.#respond(exchange, reply, showEvent);
      };
      const caller = { principal, origin, pendingRequests, outbox };
      this.#node.read({ type: FrameType.V2Read, body: request.read }, onReply, fail, caller);
    } else {
      this.#waitLimit.update();
      if (this.#waitLimit.isReached) return fail(new KvorumError(ErrorCode.TooManyWatches));
      const { wait, isStream } = request;
      const [node, counts, clusterId] = [this.#node, this.#counts, this.#clusterId];
      startWait({ node, exchange, pendingRequests, principal, clusterId, isStream, counts }, wait);
    }
  }

  #hitCounter(path: string): OnCacheHit {
    return (connectionId, sizeBytes) => {
      this.#counts.add('gets', true);
      this.#node.notices?.countCachedRead(connectionId, path, sizeBytes);
    };
  }

  #respond(exchange: Exchange, reply: V2Reply, show: typeof showEvent): void {
    const { index, logIndex, term, refusal, events } = reply;
    const [event] = events;
    if (refusal !== undefined || event === undefined) {
      const { errorCode = KeysErrorCode.RaftInternal, cause = '' } = refusal ?? {};
      this.#reject(exchange, { errorCode, cause, index });
      return;
    }
    this.#counts.add(countedAs(event.action), true);
    const headers = keysHeaders(this.#clusterId, index, logIndex, term);
    respondWith(exchange, isCreation(event) ? 201 : 200, headers, show(event));
  }

  #fail(exchange: Exchange, error: KvorumError): void {
    this.#reject(exchange, keysErrorOf(error));
  }
}

/** Returns true if nothing in a reply has a TTL, so the response does not change with time. */
function hasNoTtl({ events }: V2Reply): boolean {
  return events.every(({ node }) => neverExpires(node));
}

function neverExpires({ expirationMs, nodes = [] }: V2Node): boolean {
  return expirationMs === undefined && nodes.every(neverExpires);
}
