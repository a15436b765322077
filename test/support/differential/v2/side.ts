/**
 * A v2 server under comparison, called over HTTP. Its tree is reset before each sequence.
 *
 * The comparison ignores date and connection headers, the cluster ID, the Raft position, expiry
 * times and elapsed seconds, the order of an unsorted directory, and the duplicate deletion events
 * in etcd's streams.
 */

import { Agent, request as httpRequest, type IncomingMessage } from 'node:http';
import { text as readText } from 'node:stream/consumers';
import { isDeepStrictEqual } from 'node:util';
import { until } from '../../wait.ts';
import { type AskStep, showV2Step, type WatchStep } from './steps.ts';
import { TOPS, TTLS } from './words.ts';

/** An answer as plain data. */
export type V2Answer = {
  readonly status: number;
  readonly headers: object;
  readonly body: unknown;
};

/** A watch whose response headers have arrived. */
export type V2Watching = {
  readonly step: WatchStep;
  readonly head: V2Answer;
  /** Returns the events up to the one with this value, or up to the end of the watch. */
  readonly until: (value: string) => Promise<readonly unknown[]>;
};

/** Milliseconds that a server may take to answer. */
const ANSWER_MS = 30_000;

/** Headers that are not compared: those of the transport, and etcd's invitation to every origin. */
const PASSING = [
  ...['date', 'connection', 'keep-alive', 'content-length'],
  ...['headers', 'methods', 'origin'].map((name) => `access-control-allow-${name}`),
];

/** Headers that differ between any two clusters. */
const OWN = ['x-etcd-cluster-id', 'x-raft-index', 'x-raft-term'];

/** One of the two servers under comparison. */
export class V2Side {
  readonly #port: number;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 4 });
  readonly #streams: Set<IncomingMessage> = new Set();
  /** The real index that is mapped to 0. */
  #first = 0;

  constructor(port: number) {
    this.#port = port;
  }

  close(): void {
    for (const stream of this.#streams) stream.destroy();
    this.#agent.destroy();
  }

  /** Makes the tree look empty. */
  async reset(): Promise<void> {
    for (const stream of this.#streams) stream.destroy();
    this.#streams.clear();
    const query = 'recursive=true';
    for (const path of TOPS) await this.#open('DELETE', `${path}?${query}`).then(readText);
    const root = await this.#open('GET', '/');
    const { node } = JSON.parse(await readText(root)) as { node: { nodes?: { key: string }[] } };
    for (const { key } of node.nodes ?? []) {
      await this.#open('DELETE', `${encodeURI(key)}?${query}`).then(readText);
    }
    const empty = await this.#open('HEAD', '/');
    empty.resume();
    this.#first = Number(empty.headers['x-etcd-index']);
  }

  /** Returns the tree's index, relative to the start of the sequence. */
  async index(): Promise<number> {
    const root = await this.#open('HEAD', '/');
    root.resume();
    return Number(root.headers['x-etcd-index']) - this.#first;
  }

  async ask(step: AskStep): Promise<V2Answer> {
    const { method, path, query, form } = step;
    const target = this.#toReal(query === undefined ? path : `${path}?${query}`);
    const body = form === undefined ? undefined : this.#toReal(form);
    const reply = await this.#open(method, target, body);
    const text = await readText(reply);
    return this.#show(reply, text, query?.includes('sorted=true') === true);
  }

  async watch(step: WatchStep): Promise<V2Watching> {
    const { watch, isRecursive, isStream, waitIndex } = step;
    const since = waitIndex === undefined ? '' : `&waitIndex=${this.#first + waitIndex}`;
    const how = `wait=true&recursive=${isRecursive}&stream=${isStream}${since}`;
    const reply = await this.#open('GET', `${watch}?${how}`, undefined, false);
    this.#streams.add(reply);
    const lines: unknown[] = [];
    let rest = '';
    let isEnded = false;
    reply.setEncoding('utf8');
    reply.on('data', (chunk: string) => {
      const parts = `${rest}${chunk}`.split('\n');
      rest = parts.pop() ?? '';
      for (const line of parts) lines.push(this.#fromReal(JSON.parse(line), false));
    });
    reply.on('error', () => undefined);
    reply.on('close', () => {
      isEnded = true;
    });
    const endOf = (value: string): number =>
      1 + lines.findIndex((line) => JSON.stringify(line).includes(value));
    const linesUpTo = async (value: string): Promise<readonly unknown[]> => {
      const what = `${value} in ${showV2Step(step)}`;
      await until(() => isEnded || endOf(value) > 0, { what, timeoutMs: ANSWER_MS });
      return withoutEchoes(lines.slice(0, endOf(value) || lines.length));
    };
    return { step, head: this.#show(reply, '', false), until: linesUpTo };
  }

  #open(method: string, target: string, form?: string, isPooled = true): Promise<IncomingMessage> {
    return new Promise((resolve, reject) => {
      const headers =
        form === undefined ? {} : { 'content-type': 'application/x-www-form-urlencoded' };
      const call = httpRequest(
        {
          ...{ host: '127.0.0.1', port: this.#port, method, headers },
          ...{ path: `/v2/keys${target}`, agent: isPooled ? this.#agent : false },
          timeout: ANSWER_MS,
        },
        resolve,
      );
      call.on('error', reject);
      call.end(form);
    });
  }

  /** Replaces relative indexes and names with this server's real ones. */
  #toReal(text: string): string {
    return text
      .replace(/\$(\d+)/g, (_, index: string) => String(this.#first + Number(index)))
      .replace(/#(\d+)/g, (_, index: string) => nameOf(this.#first + Number(index)));
  }

  #show({ statusCode = 0, headers }: IncomingMessage, text: string, isSorted: boolean): V2Answer {
    const shown = Object.entries(headers)
      .filter(([name]) => !PASSING.includes(name))
      .map(([name, value]) => [name, OWN.includes(name) ? 'there' : this.#header(name, value)]);
    const isJson = text.startsWith('{');
    const body = isJson ? this.#fromReal(JSON.parse(text), isSorted) : text;
    return { status: statusCode, headers: Object.fromEntries(shown.sort()), body };
  }

  /** An index of 0 means that the request did not reach the store. */
  #header(name: string, value: unknown): unknown {
    if (name !== 'x-etcd-index' || value === '0') return value;
    return Number(value) - this.#first;
  }

  #fromReal(data: unknown, isSorted: boolean): unknown {
    if (Array.isArray(data)) {
      const items = data.map((each) => this.#fromReal(each, isSorted));
      return isSorted ? items : items.sort((a, b) => (keyOf(a) < keyOf(b) ? -1 : 1));
    }
    if (typeof data !== 'object' || data === null) return data;
    const shown = Object.entries(data).map(([name, value]) => [
      name,
      this.#field(name, value, isSorted),
    ]);
    return Object.fromEntries(shown);
  }

  #field(name: string, value: unknown, isSorted: boolean): unknown {
    if (name === 'expiration') return 'there';
    if (name === 'ttl') return TTLS.find((ttl) => ttl - Number(value) < 60) ?? value;
    if (typeof value === 'number' && /index$/i.test(name)) return value && value - this.#first;
    if (typeof value !== 'string') return this.#fromReal(value, isSorted);
    return value
      .replace(/\d{20}/g, (digits) => `#${Number(digits) - this.#first}`)
      .replace(/\[(\d+) != (\d+)\]/g, (_, given, actual) => {
        return `[$${Number(given) - this.#first} != $${Number(actual) - this.#first}]`;
      });
  }
}

/** Removes consecutive duplicates. */
function withoutEchoes(lines: readonly unknown[]): unknown[] {
  return lines.filter((line, slot) => !isDeepStrictEqual(line, lines[slot - 1]));
}

/** The name that a POST gets. */
function nameOf(index: number): string {
  return String(index).padStart(20, '0');
}

function keyOf(node: unknown): string {
  return typeof node === 'object' && node !== null && 'key' in node ? String(node.key) : '';
}
