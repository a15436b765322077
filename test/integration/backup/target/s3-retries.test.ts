/** Every S3 request is repeated after a temporary failure, and no finished work is. */

import { randomBytes } from 'node:crypto';
import t from 'tap';
import { parseLocation } from '../../../../src/backup/target/location.ts';
import { openTarget } from '../../../../src/backup/target/open-target.ts';
import { bodyOf, readAll } from '../../../../src/backup/target/target.ts';
import { type Fault, FaultyS3, reject } from '../../../support/backup/target/faulty-s3.ts';

// The backoff is a random share of its limit.
Math.random = () => 0;

const s3 = new FaultyS3();
const config = { location: parseLocation('url', await s3.listen()), credentialsFile: undefined };
const keys = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 's' };
const target = await openTarget(config, keys, { retryCount: 2, stallMsMax: 600_000 });
t.teardown(() => {
  target.close();
  s3.close();
});

const bytes = randomBytes(8 * 1024 * 1024 + 1);
const large = bodyOf(bytes);
const BUSY: Fault = (_, response) => reject(response, 503, 'SlowDown');

/** Applies a fault to chosen requests. Returns the names of all requests, as they arrive. */
function inject(fault: Fault, isChosen: (name: string, serial: number) => boolean): string[] {
  const names: string[] = [];
  s3.fault = (request, response) => {
    const { method = '', url = '' } = request;
    const step = { POST: 'complete', DELETE: 'abort' }[method] ?? /partNumber=(\d)/.exec(url)?.[1];
    const name = url.includes('uploadId') ? step! : method;
    return isChosen(name, names.push(name)) && fault(request, response);
  };
  return names;
}

const TEMPORARY: Record<string, Fault> = {
  SlowDown: BUSY,
  InternalError: (_, response) => reject(response, 500, 'InternalError'),
  'status 429': (_, response) => response.writeHead(429).end('Too many'),
  "a proxy's error page": (_, response) => response.writeHead(502).end('<html><hr>Bad</html>'),
  'a reset': ({ socket }) => socket.resetAndDestroy(),
};
for (const [name, fault] of Object.entries(TEMPORARY)) {
  t.test(`each kind of request is repeated after ${name}`, async (t) => {
    const requests = inject(fault, (_, serial) => serial % 2 === 1);
    await target.put('a', bodyOf(Buffer.from('small')));
    t.equal(String(await readAll(target.get('a'), 5, '')), 'small');
    await target.put('a', large);
    t.ok(s3.objects.get('a')?.equals(bytes));
    t.strictSame(await target.list(''), [{ name: 'a', sizeBytes: bytes.length }]);
    await target.remove('a');
    t.notOk(await target.has('a'));
    t.equal(
      requests.join(' '),
      'PUT GET POST 1 2 complete GET DELETE HEAD'.replace(/\w+/g, '$& $&'),
    );
  });
}

t.test('retries are bounded, and a permanent rejection gets none', async (t) => {
  for (const [status, code, count] of [
    [400, 'RequestTimeout', 3],
    [403, 'AccessDenied', 1],
  ] as const) {
    const requests = inject((_, response) => reject(response, status, code), Boolean);
    await t.rejects(target.remove('a'), new RegExp(`HTTP ${status}: ${code}`));
    t.equal(requests.length, count);
  }
});

t.test('a completion that fails after status 200 is repeated', async (t) => {
  for (const body of ['  ', '<Error><Code>InternalError</Code></Error>\n']) {
    const requests = inject(
      (_, response) => response.end(body),
      (_, serial) => serial === 4,
    );
    await target.put('late', large);
    t.equal(requests.join(' '), 'POST 1 2 complete complete');
  }
});

t.test('an upload that the server no longer knows succeeds only if it was stored', async (t) => {
  const loseResponse: Fault = ({ socket }) => !socket.destroy();
  const requests = inject(loseResponse, (_, serial) => serial === 4);
  await target.put('lost', large);
  t.equal(requests.join(' '), 'POST 1 2 complete complete HEAD');
  inject(
    () => !s3.uploads.delete('+expired='),
    (_, serial) => serial === 4,
  );
  await t.rejects(target.put('expired', large), /NoSuchUpload/);
});

t.test('an upload whose retries ran out continues after its stored parts', async (t) => {
  const requests = inject(BUSY, (_, serial) => serial >= 3 && serial <= 5);
  await t.rejects(target.put('resumed', large), /SlowDown/);
  await target.put('resumed', large);
  t.equal(requests.join(' '), 'POST 1 2 2 2 2 complete');
  t.ok(s3.objects.get('resumed')?.equals(bytes));
});

t.test('two interrupted uploads are kept, and only for the same content', async (t) => {
  inject(BUSY, (name) => name === '2');
  for (const name of ['x', 'y', 'z']) await t.rejects(target.put(name, large), /SlowDown/);
  t.strictSame([...s3.uploads.keys()], ['+y=', '+z=']);
  const requests = inject(BUSY, () => false);
  await target.put('z', bodyOf(Buffer.alloc(bytes.length)));
  t.equal(requests.join(' '), 'abort POST 1 2 complete');
});

t.test('a download that breaks before its first byte is repeated, but not for ever', async (t) => {
  s3.objects.set('file', Buffer.from('content'));
  const cut: Fault = ({ socket }) => socket.end('HTTP/1.1 200 OK\r\ncontent-length: 7\r\n\r\n');
  inject(cut, (_, serial) => serial <= 2);
  t.equal(String(await readAll(target.get('file'), 7, '')), 'content');
  const requests = inject(cut, Boolean);
  await t.rejects(readAll(target.get('file'), 7, ''), /is a reachable S3 server/);
  t.equal(requests.length, 3);
});

t.test('each of many concurrent requests gets all its attempts', async (t) => {
  const names = Array.from({ length: 64 }, (_, count) => `concurrent-${count}`);
  const attemptCounts = new Map();
  s3.fault = undefined;
  await Promise.all(names.map((name) => target.put(name, bodyOf(Buffer.from(name)))));
  s3.fault = ({ url }, response) => {
    attemptCounts.set(url, (attemptCounts.get(url) ?? 0) + 1);
    return attemptCounts.get(url) <= 2 && response.writeHead(503).end();
  };
  const read = await Promise.all(names.map((name) => readAll(target.get(name), 100, name)));
  t.strictSame(read.map(String), names);
});
