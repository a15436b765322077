/** Fuzz target for HTTP/1.1 headers: the gateway's own parser must agree with node:http. */

import { deepStrictEqual } from 'node:assert/strict';
import { createServer, type IncomingMessage } from 'node:http';
import { Duplex } from 'node:stream';
import type { Random } from '../../../src/base/random.ts';
import { readHead } from '../../../src/gateway/http/request-head.ts';
import type { Target } from './target.ts';

const LINES = [
  ...['GET / HTTP/1.1', 'PUT /v2/keys/a%2Fb?prevValue=%20&dir=true HTTP/1.1', 'HEAD /é HTTP/1.1'],
];

const HEADERS = [
  ...['Accept: */*', 'user-agent:curl/8.5.0', 'Content-Length: 0', 'Connection: Keep-Alive'],
  ...['Authorization: Basic YTpi', 'x-empty:', 'X-Padded: \t a b \t', 'cookie: a=b; c=d'],
];

/** The heads of plain requests. */
export const HTTP1_TARGET: Target = {
  name: 'head of HTTP/1.1',
  draw: (random) => {
    const headers = HEADERS.filter(() => random.below(2) === 0);
    return Buffer.from([one(LINES, random), 'Host: a', ...headers].join('\r\n'), 'latin1');
  },
  read: async (bytes) => {
    const text = bytes.toString('latin1');
    const head = readHead(text);
    if (head === undefined) return false;
    // etcd accepts non-ASCII bytes in a request target, but Node does not.
    if (/[\x80-\xff]/.test(head.target)) return true;
    const { method, url, rawHeaders } = await readByNode(`${text}\r\n\r\n`);
    const headers = rawHeaders.map((word, at) => (at % 2 === 0 ? word.toLowerCase() : word));
    deepStrictEqual([head.method, head.target, head.headers], [method, url, headers]);
    return true;
  },
};

function one<T>(of: readonly T[], random: Random): T {
  return of[random.below(of.length)]!;
}

/** Parses a request with node:http. Rejects if it is invalid. */
function readByNode(text: string): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    const server = createServer((request) => {
      resolve(request);
      stream.destroy();
    });
    server.on('clientError', reject);
    const stream = new Duplex({ read: () => {}, write: (_chunk, _encoding, done) => done() });
    server.emit('connection', stream);
    stream.push(text, 'latin1');
  });
}
