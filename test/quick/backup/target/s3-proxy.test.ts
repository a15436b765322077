/** The proxy variables are read as Go and curl read them, and a proxy's hiccup is retried. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import t from 'tap';
import { parseLocation } from '../../../../src/backup/target/location.ts';
import { openTarget } from '../../../../src/backup/target/open-target.ts';
import { proxyFor } from '../../../../src/backup/target/s3-proxy.ts';

// The backoff is a random share of its limit.
Math.random = () => 0;

const PROXY = 'http://proxy.test:3128/';

t.test('NO_PROXY covers addresses, ranges, domains and ports', async (t) => {
  for (const [NO_PROXY, server, isExempt] of [
    ['localhost, 10.0.0.0/8', 'http://10.0.0.5:9000', true],
    ['10.0.0.0/8', 'http://11.0.0.5', false],
    ['10.1.2.3/16', 'https://10.1.200.1', true],
    ['10.0.0.0/33,10.0.0.0/,/8,0.0.5', 'http://10.0.0.5', false],
    ['10.0.0.0/8', 'http://s3.test', false],
    ['fd00::/8', 'http://[fd12::1]:9000', true],
    ['fd00::/8', 'http://10.0.0.5', false],
    ['FD00:0::1', 'http://[fd00::1]', true],
    ['[fd00::1]:9000', 'http://[fd00::1]:9000', true],
    ['10.0.0.5:9001', 'http://10.0.0.5:9000', false],
    ['s3.test:443', 'https://s3.test', true],
    ['Example.test', 'https://s3.example.test', true],
    ['.example.test', 'https://example.test', true],
    ['*.example.test', 'https://s3.example.test', true],
    ['*.example.test', 'https://example.test', false],
    ['ample.test', 'https://example.test', false],
    ['*', 'https://s3.test', true],
    ['', 'http://[::1]:9000', true],
  ] as const) {
    const proxy = proxyFor(new URL(server), { HTTP_PROXY: PROXY, HTTPS_PROXY: PROXY, NO_PROXY });
    t.equal(proxy, isExempt ? undefined : PROXY, `${server} with ${NO_PROXY}`);
  }
});

t.test('a proxy needs no scheme, and a bad one fails only its own requests', async (t) => {
  const server = new URL('https://s3.test');
  for (const HTTPS_PROXY of ['proxy.test:3128', 'HTTP://proxy.test:3128', ` ${PROXY}\r`]) {
    t.equal(proxyFor(server, { HTTPS_PROXY }), PROXY);
  }
  t.equal(proxyFor(server, { https_proxy: 'u:p@proxy.test:1' }), 'http://u:p@proxy.test:1/');
  const HTTPS_PROXY = 'socks5://proxy.test:1080';
  t.throws(() => proxyFor(server, { HTTPS_PROXY }), /HTTPS_PROXY is no proxy for S3/);
  t.equal(proxyFor(server, { HTTPS_PROXY, NO_PROXY: 's3.test' }), undefined);
});

t.test('a failed CONNECT is repeated, unless the proxy rejects it for good', async (t) => {
  let [response, count] = ['', 0];
  const proxy = createServer().on('connect', (_, socket) => {
    count += 1;
    socket.on('error', () => {}).end(response);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => proxy.close());
  const HTTPS_PROXY = `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const environment = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 's', HTTPS_PROXY };
  const location = parseLocation('url', 's3://bucket?endpoint=https://127.0.0.2:1');
  const target = await openTarget({ location }, environment, { retryCount: 2 });
  t.teardown(() => target.close());
  for (const [status, attempts] of [
    [503, 3],
    [502, 3],
    [undefined, 3],
    [407, 1],
    [403, 1],
  ]) {
    [response, count] = [status ? `HTTP/1.1 ${status} No\r\n\r\n` : '', 0];
    await t.rejects(target.list(''), /the proxy in HTTPS_PROXY/);
    t.equal(count, attempts, `after ${status ?? 'a closed connection'}`);
  }
});
