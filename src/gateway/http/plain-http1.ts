/**
 * HTTP/1.1 for those who ask often and say little: requests about keys of v2. One request after the
 * other is read from a socket and answered with one write; a request that is not plain, or for
 * something else, is left to node:http together with its socket, for good.
 *
 *   idle --head--> reading --body whole--> answering --end--> idle
 *     '--anything else--> node:http
 *
 * Beside node:http it is there for its cost (docs/DECISIONS.md). It reads what nearly all clients
 * send, and nothing that could be read in two ways.
 *
 * Who asks what was just asked, in the same words, may get the same answer (kept-answers.ts).
 *
 * What a client sends while it is answered waits, up to HEAD_BYTES_MAX: beyond, nothing is read.
 */

import type { Socket } from 'node:net';
import type { Clock } from '../../clock.ts';
import { readSocket } from '../../rpc/connections/read-socket.ts';
import { writeWholeText } from '../../rpc/connections/write-socket.ts';
import { Outbox, type Outboxes } from '../calls/outbox.ts';
import { type Exchange, type ExchangeListener, type HttpHeaders, splitTarget } from './exchange.ts';
import type { KeptAnswers } from './kept-answers.ts';
import { dateHeader, PlainAnswer } from './plain-answer.ts';
import { HEAD_BYTES_MAX, type RequestHead, readHead } from './request-head.ts';
import {
  type Awaited,
  IDLE_MS,
  type RequestTimeouts,
  type TimedConnection,
} from './request-timeouts.ts';

/** Bytes of a body that are read although nobody wants them, so that its connection can go on. */
const DROPPED_BYTES_MAX = 256 * 1024;

/** The longest method that is served, DELETE. */
const METHOD_BYTES_MAX = 6;

const HEAD_END = Buffer.from('\r\n\r\n');
const NOTHING: Buffer = Buffer.alloc(0);

/** What connections are served with. */
export type PlainHttp1Options = {
  readonly clock: Pick<Clock, 'wallMs'>;
  readonly outboxes: Outboxes;
  readonly timeouts: RequestTimeouts;
  /** What the targets begin with that are served. */
  readonly target: string;
  readonly onExchange: (exchange: Exchange) => void;
  /** Nothing is kept when left out. */
  readonly kept?: KeptAnswers | undefined;
  /** Takes a socket over, with what was read from it and not answered. */
  readonly giveAway: (socket: Socket, head: Buffer) => void;
};

/** Serves connections until they ask for something else. */
export class PlainHttp1 {
  readonly #options: PlainHttp1Options;
  readonly #connections: Set<PlainConnection> = new Set();

  constructor(options: PlainHttp1Options) {
    this.#options = options;
  }

  /** Whether a connection begins with a request that is served here. */
  wants(head: Buffer): boolean {
    const { target } = this.#options;
    return head.toString('latin1', 0, METHOD_BYTES_MAX + 1 + target.length).includes(` ${target}`);
  }

  /** Serves a socket. @param head what was read from it */
  accept(socket: Socket, head: Buffer): void {
    const { timeouts } = this.#options;
    const connection: PlainConnection = new PlainConnection(socket, this.#options, () => {
      this.#connections.delete(connection);
      timeouts.delete(connection);
    });
    timeouts.add(connection);
    this.#connections.add(connection);
    connection.read(head);
  }

  /** Closes connections without a request, and ends answers that might never end. */
  closeIdle(): void {
    for (const connection of this.#connections) connection.leave();
  }
}

/** One connection. */
class PlainConnection implements TimedConnection {
  readonly socket: Socket;
  requestCount = 0;
  readonly #options: PlainHttp1Options;
  readonly #onGone: () => void;
  readonly #stopReading: () => void;
  #outbox: Outbox | undefined;
  #exchange: PlainExchange | undefined;
  /** Of the body of the request, what has not come yet. */
  #bodyBytesLeft = 0;
  /** What came and is not looked at yet. */
  #ahead: Buffer = NOTHING;
  #isLeaving = false;
  /** Whether something has left since the socket's timeout rang, which does not see that. */
  #hasSent = false;

  constructor(socket: Socket, options: PlainHttp1Options, onGone: () => void) {
    this.socket = socket;
    this.#options = options;
    this.#onGone = onGone;
    this.#stopReading = readSocket(socket, this.read);
    socket.on('close', this.#onClose);
    socket.on('drain', this.#onDrain);
    socket.on('timeout', this.#onTimeout);
    socket.setTimeout(IDLE_MS);
  }

  get outbox(): Outbox {
    this.#outbox ??= new Outbox(this.#options.outboxes, () => this.socket.destroy());
    return this.#outbox;
  }

  /** Incomplete headers are passed on to node:http, so only a body is awaited here. */
  awaited(): Awaited {
    return this.#bodyBytesLeft > 0 ? 'body' : 'nothing';
  }

  readonly read = (chunk: Buffer): void => {
    let rest = this.#ahead.length === 0 ? chunk : Buffer.concat([this.#ahead, chunk]);
    this.#ahead = NOTHING;
    while (rest.length > 0) {
      if (this.#bodyBytesLeft > 0) rest = this.#takeBody(rest);
      else if (this.#exchange !== undefined) {
        this.#ahead = rest;
        if (rest.length > HEAD_BYTES_MAX) this.socket.pause();
        return;
      } else {
        const next = this.#begin(rest);
        if (next === undefined) return;
        rest = next;
      }
    }
  };

  /** Sends a part of an answer. */
  send(part: string | Buffer): void {
    this.#hasSent = true;
    if (typeof part === 'string') writeWholeText(this.socket, part);
    else this.socket.write(part);
    this.#noteQueued();
  }

  /** The request is answered. @param isLast nothing more may be asked */
  ended(isLast: boolean): void {
    this.#exchange = undefined;
    if (isLast || this.#bodyBytesLeft > DROPPED_BYTES_MAX || this.#isLeaving) {
      this.socket.destroySoon();
      return;
    }
    if (this.socket.isPaused()) this.socket.resume();
    if (this.#ahead.length === 0) return;
    const ahead = this.#ahead;
    this.#ahead = NOTHING;
    this.read(ahead);
  }

  /** Closes the connection, or sees to it that it closes soon. */
  leave(): void {
    this.#isLeaving = true;
    if (this.#exchange === undefined) this.socket.destroy();
    else this.#exchange.endStream();
  }

  /** Begins with a request; returns what follows its head, or undefined when it was given away. */
  #begin(bytes: Buffer): Buffer | undefined {
    const end = bytes.indexOf(HEAD_END);
    const isWhole = end >= 0 && end <= HEAD_BYTES_MAX;
    const text = isWhole ? bytes.toString('latin1', 0, end) : '';
    if (this.#answerAgain(text)) return bytes.subarray(end + HEAD_END.length);
    const head = readHead(text);
    if (head === undefined || !head.target.startsWith(this.#options.target)) {
      this.#giveAway(bytes);
      return undefined;
    }
    this.requestCount += 1;
    this.#bodyBytesLeft = head.bodyBytes;
    this.#exchange = new PlainExchange(this, text, head, this.#options);
    const exchange = this.#exchange;
    this.#options.onExchange(exchange);
    if (head.bodyBytes === 0) exchange.listener?.onEnd();
    return bytes.subarray(end + HEAD_END.length);
  }

  /** Answers with what is known already, if its client has read all before. */
  #answerAgain(head: string): boolean {
    const { kept, clock } = this.#options;
    if (kept === undefined || this.socket.writableLength > 0) return false;
    const answer = kept.find(head, dateHeader(clock.wallMs()));
    if (answer === undefined) return false;
    this.send(answer);
    return true;
  }

  /** Gives a part of the body to who wants it; returns what follows. */
  #takeBody(bytes: Buffer): Buffer {
    const part = bytes.subarray(0, this.#bodyBytesLeft);
    this.#bodyBytesLeft -= part.length;
    const listener = this.#exchange?.listener;
    listener?.onBody(part);
    if (this.#bodyBytesLeft === 0) this.#exchange?.listener?.onEnd();
    return bytes.subarray(part.length);
  }

  #giveAway(bytes: Buffer): void {
    const { socket } = this;
    this.#stopReading();
    socket.off('close', this.#onClose);
    socket.off('drain', this.#onDrain);
    socket.off('timeout', this.#onTimeout);
    socket.setTimeout(0);
    this.#outbox?.close();
    this.#onGone();
    this.#options.giveAway(socket, bytes);
  }

  #noteQueued(): void {
    const { writableLength } = this.socket;
    if (writableLength > 0 || this.#outbox !== undefined) this.outbox.queued(writableLength);
  }

  readonly #onDrain = (): void => {
    this.#noteQueued();
    this.#exchange?.listener?.onDrain();
  };

  /** An answer may take longer; a connection is idle when none has left for all the time. */
  readonly #onTimeout = (): void => {
    if (this.#exchange === undefined && !this.#hasSent) this.socket.destroy();
    else this.socket.setTimeout(IDLE_MS);
    this.#hasSent = false;
  };

  readonly #onClose = (): void => {
    this.#onGone();
    this.#outbox?.close();
    const exchange = this.#exchange;
    this.#exchange = undefined;
    exchange?.listener?.onClosed();
  };
}

/** One request and its answer. */
class PlainExchange implements Exchange {
  readonly method: string;
  readonly path: string;
  readonly search: string;
  listener: ExchangeListener | undefined = undefined;
  readonly #connection: PlainConnection;
  readonly #text: string;
  readonly #head: RequestHead;
  readonly #answer: PlainAnswer;
  readonly #kept: KeptAnswers | undefined;
  #keepAnswer: (() => void) | undefined;
  #isEnded = false;

  /** @param text the head as it came */
  constructor(
    connection: PlainConnection,
    text: string,
    head: RequestHead,
    { clock, kept }: PlainHttp1Options,
  ) {
    const { path, search } = splitTarget(head.target);
    this.method = head.method;
    this.path = path;
    this.search = search;
    this.#connection = connection;
    this.#text = text;
    this.#head = head;
    this.#kept = kept;
    this.#answer = new PlainAnswer(head.method === 'HEAD', clock);
  }

  get origin(): string {
    return this.#connection.socket.remoteAddress ?? '';
  }

  get queuedBytes(): number {
    return this.#connection.socket.writableLength;
  }

  get outbox(): Outbox {
    return this.#connection.outbox;
  }

  header(name: string): string | undefined {
    const { headers } = this.#head;
    for (let slot = 0; slot < headers.length; slot += 2) {
      if (headers[slot] === name) return headers[slot + 1];
    }
    return undefined;
  }

  keep(asOf: number, onAgain: () => void): void {
    if (this.#head.bodyBytes > 0) return; // what it is asked with is not all in the head
    this.#keepAnswer = () => {
      const { isStream, isLast, timeless } = this.#answer;
      if (!isStream && !isLast) this.#kept?.add(this.#text, asOf, { ...timeless, onAgain });
    };
  }

  respond(status: number, headers: HttpHeaders): void {
    this.#answer.begin(status, headers);
  }

  write(text: string): void {
    if (this.#isEnded) return;
    const sent = this.#answer.add(text);
    if (sent !== '') this.#connection.send(sent);
  }

  writeBytes(bytes: Buffer): void {
    if (this.#isEnded || this.method === 'HEAD') return;
    this.#keepAnswer = undefined;
    const head = this.#answer.take();
    if (head !== '') this.#connection.send(head);
    this.#connection.send(bytes);
  }

  end(): void {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#keepAnswer?.();
    this.#connection.send(this.#answer.end());
    this.#connection.ended(this.#answer.isLast);
  }

  /** Ends an answer that would go on as long as its client wants. */
  endStream(): void {
    if (this.#answer.isStream) this.end();
  }
}
