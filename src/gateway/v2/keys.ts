/**
 * `/v2/keys`: etcd's v2 keys and directories over HTTP. Each request becomes a native request
 * (include/v2.ts), and its reply becomes one line of JSON. Watches are in waits.ts.
 */

import { type V2Event, V2Method, type V2Node } from '../../../include/kvstore.ts';
import { FrameType, type KvorumError, type SpokenFor, type V2Reply } from '../../../include/rpc.ts';
import { Asks } from '../calls/asks.ts';
import type { Budget } from '../calls/budget.ts';
import type { NodeClient } from '../calls/node-client.ts';
import { answerText, answerWith, type Exchange, type HttpHeaders } from '../http/exchange.ts';
import { identify } from './basic-logins.ts';
import { readBody } from './body.ts';
import { isCreation, showAction, showEvent } from './event-json.ts';
import { FORM_BYTES_MAX, FORM_TOO_LARGE, FormError, isForm } from './form.ts';
import {
  KEYS_METHODS,
  type KeysMethod,
  type KeysRequest,
  readKeysRequest,
} from './keys-request.ts';
import {
  keysHeaders,
  type Refusal,
  Refused,
  RequestError,
  refusalOf,
  refuseKeys,
} from './refusals.ts';
import { countedAs, intentOf, type StoreCounts } from './stats.ts';
import { startWait } from './waits.ts';

/** Serves `/v2/keys`. */
export class Keys {
  readonly #node: NodeClient;
  readonly #budget: Budget;
  readonly #counts: StoreCounts;
  readonly #clusterId: string;

  /** @param budget the memory budget for partial request bodies */
  constructor(node: NodeClient, budget: Budget, counts: StoreCounts) {
    this.#node = node;
    this.#counts = counts;
    this.#budget = budget;
    this.#clusterId = node.clusterId.toString(16);
  }

  /** Serves a request. @param path the normalized key */
  serve(exchange: Exchange, path: string): void {
    const method = KEYS_METHODS.find((each) => each === exchange.method);
    if (method === undefined) {
      answerText(exchange, 405, 'Method Not Allowed\n', { allow: KEYS_METHODS.join(',') });
      return;
    }
    // Invalid UTF-8 was decoded to the replacement character.
    if (path.includes('\ufffd')) {
      const cause = 'kvorum: a path is UTF-8';
      return this.#refuse(exchange, { errorCode: Refused.InvalidField, cause, index: 0 });
    }
    // Only PUT and POST have parameters in their bodies.
    if (method !== 'PUT' && method !== 'POST') return this.#read(exchange, method, path, '');
    let hasForm = false;
    try {
      hasForm = isForm(exchange.header('content-type'));
    } catch (error) {
      if (!(error instanceof FormError)) throw error;
      return this.#refuseForm(exchange, error.message);
    }
    readBody(
      exchange,
      this.#budget,
      FORM_BYTES_MAX,
      (body) => this.#read(exchange, method, path, hasForm ? body : ''),
      () => this.#refuseForm(exchange, FORM_TOO_LARGE, { connection: 'close' }),
    );
  }

  #refuseForm(exchange: Exchange, cause: string, headers?: HttpHeaders): void {
    this.#refuse(exchange, { errorCode: Refused.InvalidForm, cause, index: 0 }, headers);
  }

  #refuse(exchange: Exchange, refusal: Refusal, headers?: HttpHeaders): void {
    refuseKeys(exchange, this.#clusterId, refusal, headers);
  }

  #read(exchange: Exchange, method: KeysMethod, path: string, body: string): void {
    let request: KeysRequest;
    try {
      request = readKeysRequest(method, path, exchange.search, body);
    } catch (error) {
      if (!(error instanceof RequestError)) throw error;
      this.#refuse(exchange, error.refusal);
      return;
    }
    const asks = new Asks();
    exchange.listener = {
      onBody: () => {},
      onEnd: () => {},
      onClosed: () => asks.end(),
      onDrain: () => {},
    };
    identify(
      this.#node,
      exchange,
      (asker) => this.#ask(exchange, asks, asker, request),
      (error) => this.#fail(exchange, error),
    );
  }

  #ask(exchange: Exchange, asks: Asks, asker: SpokenFor | undefined, request: KeysRequest): void {
    const { origin } = exchange;
    const fail = (error: KvorumError): void => this.#fail(exchange, error);
    if (request.kind === 'write') {
      const { write: body, isQuiet } = request;
      const isMade = body.method !== V2Method.Delete;
      const show = isQuiet && isMade ? showAction : showEvent;
      const answer = (reply: V2Reply): void => {
        if (reply.refusal !== undefined) this.#counts.add(intentOf(body), false);
        this.#answer(exchange, reply, show);
      };
      // The write continues even if the client disconnects.
      this.#node.ask({ type: FrameType.V2Write, body }, answer, fail, { asker, origin });
    } else if (request.kind === 'read') {
      // Linearizable and authenticated reads are never cached.
      const mayKeep = asker === undefined && !request.read.isLinearizable;
      const asOf = mayKeep ? this.#node.mark?.now : undefined;
      const answer = (reply: V2Reply): void => {
        if (reply.refusal !== undefined) this.#counts.add('gets', false);
        else if (asOf !== undefined && reply.nodeId === this.#node.nodeId && isLasting(reply)) {
          exchange.keep?.(asOf, this.#countAgain);
        }
        this.#answer(exchange, reply, showEvent);
      };
      const { outbox } = exchange;
      const by = { asker, origin, asks, outbox };
      this.#node.read({ type: FrameType.V2Read, body: request.read }, answer, fail, by);
    } else {
      const { wait, isStream } = request;
      const [node, counts, clusterId] = [this.#node, this.#counts, this.#clusterId];
      startWait({ node, exchange, asks, asker, clusterId, isStream, counts }, wait);
    }
  }

  readonly #countAgain = (): void => this.#counts.add('gets', true);

  #answer(exchange: Exchange, reply: V2Reply, show: (event: V2Event) => string): void {
    const { index, logIndex, term, refusal, events } = reply;
    const [event] = events;
    if (refusal !== undefined || event === undefined) {
      const { errorCode = Refused.RaftInternal, cause = '' } = refusal ?? {};
      this.#refuse(exchange, { errorCode, cause, index });
      return;
    }
    this.#counts.add(countedAs(event.action), true);
    const headers = keysHeaders(this.#clusterId, index, logIndex, term);
    answerWith(exchange, isCreation(event) ? 201 : 200, headers, show(event));
  }

  #fail(exchange: Exchange, error: KvorumError): void {
    this.#refuse(exchange, refusalOf(error));
  }
}

/** Returns true if nothing in a reply has a TTL, so the response does not change with time. */
function isLasting({ events }: V2Reply): boolean {
  return events.every(({ node }) => livesOn(node));
}

function livesOn({ expirationMs, nodes = [] }: V2Node): boolean {
  return expirationMs === undefined && nodes.every(livesOn);
}
