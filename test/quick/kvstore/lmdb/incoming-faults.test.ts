/** A disk error while a snapshot is loaded leaves none of its files open. */

import fs from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import t from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { createLmdbLocation } from '../../../../src/kvstore/lmdb/store-directory.ts';
import { WHOLE_KEY_BYTES_MAX } from '../../../../src/kvstore/map/long-keys.ts';
import { interceptFileCalls } from '../../../support/kvstore/lmdb/file-calls.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const skip = process.platform !== 'linux' && 'only Linux lists open files in /proc';

function openFilesIn(directory: string): string[] {
  const links = fs.readdirSync('/proc/self/fd').map((name) => `/proc/self/fd/${name}`);
  const paths = links.filter((link) => fs.existsSync(link)).map((link) => fs.readlinkSync(link));
  return paths.filter((path) => path.startsWith(directory));
}

async function load(directory: string): Promise<void> {
  const fill = await createLmdbLocation(directory).createIncoming();
  try {
    for (const keyBytes of [1, WHOLE_KEY_BYTES_MAX + 1])
      fill.put(Table.Meta, Buffer.alloc(keyBytes, 'k'), Buffer.from('v'));
    await fill.end();
  } finally {
    await fill.close();
  }
}

t.test('the disk may fail from any call on', { skip }, async (t) => {
  let callsLeft = Number.POSITIVE_INFINITY;
  const onCall = (): void => {
    callsLeft -= 1;
    if (callsLeft < 0) throw Object.assign(new Error('I/O error'), { code: 'EIO' });
  };
  for (const name of ['readSync', 'rmSync']) {
    const original = fs[name];
    t.capture(fs, name, (...args) => {
      onCall();
      return original(...args);
    });
  }
  t.teardown(syncBuiltinESMExports);
  for (let count = 0, hasFailed = true; hasFailed; count += 1) {
    const directory = temporaryDirectory(t);
    const restore = interceptFileCalls(directory, onCall);
    callsLeft = count;
    const [{ status }] = await Promise.allSettled([load(directory)]);
    hasFailed = callsLeft < 0;
    callsLeft = Number.POSITIVE_INFINITY;
    restore();
    t.strictSame(openFilesIn(directory), [], `after ${count} calls`);
    if (!hasFailed) t.equal(status, 'fulfilled');
  }
});
