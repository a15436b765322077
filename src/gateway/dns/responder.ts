/**
 * Turns query bytes into response bytes. Responses are cached until the name table changes.
 *
 *   query --parse--> question --cached?--> next ordering --within rate limit?--> send
 *                       '--no: look up, encode--^              '--no: truncate--> send
 *
 * A response with several records rotates through up to DNS_TURNS_MAX orderings (round-robin).
 */

import {
  DNS_LARGE_BYTES_PER_SECOND,
  DNS_READY_BYTES_MAX,
  DNS_UDP_BYTES_PLAIN,
} from '../../../include/dns.ts';
import type { Clock } from '../../clock.ts';
import { type Found, lookUp, type Names, Rcode } from './look-up.ts';
import {
  answerAgain,
  comeByTcp,
  keyOf,
  type Query,
  readQuery,
  readQuestion,
  writeAnswer,
} from './message.ts';

/** Approximate memory overhead per cached response. */
const READY_BYTES = 500;

/** Number of rate-limit buckets. Several networks can share one. */
const NETWORKS_MAX = 4_096;

/** The cached responses to one question. */
type Ready = {
  /** Indexed by round-robin ordering (`turn`). */
  readonly answers: Buffer[];
  turnCount: number;
  turn: number;
};

/** Dependencies of a responder. */
export type ResponderOptions = {
  readonly names: Names;
  /** Returns whether the name table is recent enough to serve. */
  readonly isFresh: () => boolean;
  readonly clock: Pick<Clock, 'nowMs'>;
};

/** Answers queries. */
export class Responder {
  readonly #options: ResponderOptions;
  readonly #ready: Map<string, Ready> = new Map();
  #readyBytes = 0;
  /** Bytes of large UDP responses sent to each network bucket in the current second. */
  readonly #sentBytes: Uint32Array = new Uint32Array(NETWORKS_MAX);
  #second = 0;

  constructor(options: ResponderOptions) {
    this.#options = options;
  }

  /** Clears the response cache after a change. */
  forget(): void {
    this.#ready.clear();
    this.#readyBytes = 0;
  }

  /**
   * Answers a UDP query.
   *
   * @param address the source address, which may be spoofed
   * @returns undefined if the message gets no response
   */
  answerDatagram(bytes: Buffer, address: string): Buffer | undefined {
    const query = readQuery(bytes, false);
    if (query === undefined) return undefined;
    const answer = this.#answer(bytes, query);
    const mayGo = answer.length <= DNS_UDP_BYTES_PLAIN || this.#mayHave(address, answer.length);
    return mayGo ? answer : comeByTcp(bytes, query.questionEnd);
  }

  /** Answers a TCP query. Returns undefined if the message gets no response. */
  answerStream(bytes: Buffer): Buffer | undefined {
    const query = readQuery(bytes, true);
    return query && this.#answer(bytes, query);
  }

  #answer(bytes: Buffer, query: Query): Buffer {
    const rcode =
      query.rcode === Rcode.Ok && !this.#options.isFresh() ? Rcode.ServerFailure : query.rcode;
    if (rcode !== Rcode.Ok) return writeAnswer(bytes, query, '', refusal(rcode));
    const key = keyOf(bytes, query);
    const ready = this.#ready.get(key) ?? { answers: [], turnCount: 1, turn: 0 };
    const { turn } = ready;
    const made = ready.answers[turn];
    if (made !== undefined) {
      ready.turn = (turn + 1) % ready.turnCount;
      return answerAgain(made, bytes, query.questionEnd);
    }

    const { name, type } = readQuestion(bytes, query);
    const found = lookUp(this.#options.names, name, type, turn);
    const answer = writeAnswer(bytes, query, name, found);
    ready.turnCount = found.turnCount;
    ready.turn = (turn + 1) % ready.turnCount;
    ready.answers[turn] = answer;
    this.#keep(key, ready, answer.length + READY_BYTES);
    return answer;
  }

  #keep(question: string, ready: Ready, sizeBytes: number): void {
    if (this.#readyBytes + sizeBytes > DNS_READY_BYTES_MAX) this.forget();
    this.#readyBytes += sizeBytes;
    this.#ready.set(question, ready);
  }

  /** Charges a large UDP response to its network's rate limit. Returns false if over it. */
  #mayHave(address: string, sizeBytes: number): boolean {
    const second = Math.floor(this.#options.clock.nowMs() / 1_000);
    if (second !== this.#second) this.#sentBytes.fill(0);
    this.#second = second;
    const place = placeOf(address);
    const sentBytes = this.#sentBytes[place]! + sizeBytes;
    if (sentBytes > DNS_LARGE_BYTES_PER_SECOND) return false;
    this.#sentBytes[place] = sentBytes;
    return true;
  }
}

function refusal(rcode: Rcode): Found {
  return { rcode, answers: [], authorities: [], additionals: [], turnCount: 1 };
}

/** Returns the bucket of an address's network: a /24 for IPv4, or roughly a /56 for IPv6. */
function placeOf(address: string): number {
  const isV4 = address.includes('.');
  const network = isV4 ? address.slice(0, address.lastIndexOf('.')) : address.slice(0, 17);
  let hash = 0;
  for (let at = 0; at < network.length; at += 1) {
    hash = (Math.imul(hash, 31) + network.charCodeAt(at)) >>> 0;
  }
  return hash % NETWORKS_MAX;
}
