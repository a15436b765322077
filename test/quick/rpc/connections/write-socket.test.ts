import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import t from 'tap';
import {
  sentBytesOf,
  writeAtOnce,
  writeRest,
  writeWholeText,
} from '../../../../src/rpc/connections/write-socket.ts';
import { openPair } from '../../../support/rpc/connections/socket-pair.ts';

const PARTS = [Buffer.from('ab'), Buffer.from('c'), Buffer.from('def')];

t.test('this Node version supports direct writes, and their bytes are counted', async (t) => {
  const [near, far] = await openPair(t);
  const changed =
    "Node's socket internals have changed: update src/rpc/connections/write-socket.ts";
  t.equal(writeAtOnce(far, PARTS), 6, changed);
  far.end('g');
  t.equal(writeAtOnce(far, PARTS), 0, 'nothing is written after end()');
  t.equal(sentBytesOf(far), 7);
  t.equal(String(await buffer(near)), 'abcdefg');
});

t.test('a late reader receives all data in order', async (t) => {
  const [near, far] = await openPair(t);
  let sent = '';
  while (far.writableLength < 100_000) {
    const text = `€${randomBytes(4_001).toString('hex')}`;
    writeWholeText(far, text);
    sent += text;
  }
  far.end();
  t.ok(String(await buffer(near)) === sent);
});

t.test('a direct write never overtakes data buffered in the socket', async (t) => {
  const [, far] = await openPair(t);
  far.cork();
  far.write('first');
  t.equal(writeAtOnce(far, PARTS), 0);
});

t.test('writing to a broken socket emits its error event', async (t) => {
  const [near, far] = await openPair(t);
  const failing = once(far, 'error');
  near.resetAndDestroy();
  while (far.writable && far.writableLength === 0) writeWholeText(far, 'anybody there?');
  t.match(await failing, [{ code: /^(EPIPE|ECONNRESET)$/ }]);
});

t.test('writeRest resumes at any byte offset', async (t) => {
  for (let taken = 0; taken < 6; taken += 1) {
    const stream = new PassThrough();
    writeRest(stream, PARTS, taken, () => stream.end());
    t.equal(String(await buffer(stream)), 'abcdef'.slice(taken));
  }
});
