/** The S3 target against a server that hangs, is slow, full or busy, or is not S3 at all. */

import { createHash, randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import t from 'tap';
import { EMPTY_HEAD } from '../../../../src/backup/format/head.ts';
import { checksumOf, nameFile } from '../../../../src/backup/format/names.ts';
import { parseLocation } from '../../../../src/backup/target/location.ts';
import { openTarget } from '../../../../src/backup/target/open-target.ts';
import { bodyOf, type Patience, readAll } from '../../../../src/backup/target/target.ts';
import { TimelineWriter } from '../../../../src/backup/upload/timeline-writer.ts';
import { FaultyS3, FULL, HANG, reject } from '../../../support/backup/target/faulty-s3.ts';

const s3 = new FaultyS3();
const location = parseLocation('url', await s3.listen());
t.teardown(() => s3.close());
t.afterEach(() => {
  s3.fault = undefined;
  s3.sendsLocation = true;
});

async function open(patience: Partial<Patience>) {
  const keys = { AWS_ACCESS_KEY_ID: 'id', AWS_SECRET_ACCESS_KEY: 's', AWS_SESSION_TOKEN: 'token' };
  const opened = await openTarget({ location, credentialsFile: undefined }, keys, patience);
  t.teardown(() => opened.close());
  return opened;
}

const target = await open({ retryCount: 0 });
const small = randomBytes(1_000);
const large = bodyOf(randomBytes(9 * 1024 * 1024));
s3.objects.set('small', small);

t.test('a listing continues after 1,000 files', async (t) => {
  const names = Array.from({ length: 2_100 }, (_, n) => `n${String(n).padStart(4, '0')}`);
  for (const name of names) s3.objects.set(`many/${name}`, small);
  const listed = async (after?: string) => (await target.list('many/', after)).map((f) => f.name);
  t.equal((await listed()).join(), names.join());
  t.equal((await listed('n0049')).join(), names.slice(50).join());
});

t.test('a download that breaks continues, unless the file was replaced', async (t) => {
  for (const etag of ['"tag"', '"older"']) {
    let breakDownload = (): void => {};
    s3.fault = (_, response) => {
      s3.fault = undefined;
      response.writeHead(200, { etag }).write(small.subarray(0, 300));
      breakDownload = () => response.destroy();
    };
    const pieces = Readable.from(target.get('small')).map((piece) => {
      breakDownload();
      return piece;
    });
    const read = readAll(pieces, 1e6, '');
    if (etag === '"tag"') t.strictSame(await read, small);
    else await t.rejects(read, /small: the download broke and cannot be continued/);
  }
});

t.test('a full server is named, and an upload in parts is aborted', async (t) => {
  const full = /^cannot write s3:\/\/bucket\/a: HTTP 507: XMinioStorageFull: No; free space/;
  s3.fault = FULL;
  await t.rejects(target.put('a', bodyOf(small)), full);
  await t.rejects(target.put('a', large), full);
  t.equal(s3.uploads.size, 0);
  s3.fault = ({ method, url = '' }, response) =>
    method === 'POST' && url.includes('uploadId') && reject(response, 200, 'InternalError');
  await t.rejects(target.put('a', large), /HTTP 200: InternalError: No/);
  t.notOk(await target.has('a'));
  s3.fault = undefined;
  await target.put('a', large);
  t.equal(s3.objects.get('a')?.length, large.sizeBytes);
  t.equal(s3.uploads.size, 0);
});

t.test('an upload in parts needs no Location if the file can be read back', async (t) => {
  const writer = new TimelineWriter(target, 't', EMPTY_HEAD);
  const checksum = checksumOf(createHash('sha256').update(large.read(0, large.sizeBytes)));
  const facts = { index: 1, firstIndex: 0, revision: 1, timeMs: 1, fingerprint: 0, checksum };
  const file = nameFile('t', { ...facts, isStart: false, isEncrypted: false }, large.sizeBytes);
  s3.fault = ({ method, url = '' }, response) =>
    method === 'POST' &&
    url.includes('uploadId') &&
    response.end('<CompleteMultipartUploadResult></CompleteMultipartUploadResult>');
  await t.rejects(writer.add(file, large), /is missing/);
  s3.fault = undefined;
  s3.sendsLocation = false;
  await writer.add(file, large);
  t.equal(writer.chain?.snapshot, file);
});

t.test('a busy server is named, or asked again', async (t) => {
  s3.fault = (_, response) => reject(response, 503, 'SlowDown');
  await t.rejects(
    target.list(''),
    /HTTP 503: SlowDown: No; the S3 server is failing or overloaded/,
  );
  const warnings = t.capture(console, 'warn', () => {});
  s3.fault = ({ headers }, response) => {
    t.equal(headers['x-amz-security-token'], 'token');
    s3.fault = undefined;
    return reject(response, 503, 'SlowDown');
  };
  t.ok(await (await open({})).has('small'));
  t.equal(warnings().length, 0);
});

t.test('a server that is not S3 is not taken for an empty target, nor followed', async (t) => {
  s3.fault = (_, response) => response.end('<html>Welcome</html>');
  await t.rejects(target.list(''), /ListBucketResult.*is a reachable S3 server/);
  s3.fault = (_, response) => response.end(Buffer.alloc(large.sizeBytes, ' '));
  await t.rejects(target.list(''), /the response exceeds the limit/);
  s3.fault = ({ url }, response) => response.writeHead(307, { location: url }).end();
  await t.rejects(target.list(''), /HTTP 307: .*set AWS_REGION/);
});

// A request that has timed out may reach the server later, so no test follows this one.
t.test('a request fails if it hangs before or within its response', async (t) => {
  const impatient = await open({ stallMsMax: 50, retryCount: 1 });
  const stalled = /: no progress for 50 ms; check that http:.* is a reachable S3 server$/;
  s3.fault = HANG;
  await t.rejects(impatient.put('a', bodyOf(small)), stalled);
  s3.fault = (_, response) => response.flushHeaders();
  await t.rejects(impatient.list(''), stalled);
  await t.rejects(readAll(impatient.get('small'), 1e6, ''), stalled);
});
