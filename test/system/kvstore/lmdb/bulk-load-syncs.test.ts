/** A bulk load, which receives every snapshot, is synced without blocking the event loop. */

import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { Table } from '../../../../include/kvstore.ts';
import { needs } from '../../../support/requirements.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';

const MODULE = new URL('../../../../src/kvstore/lmdb/bulk-load.ts', import.meta.url);

const PROGRAM = `
  const { createBulkLoader } = await import(${JSON.stringify(MODULE)});
  const loader = await createBulkLoader(process.argv[1]);
  loader.put(${Table.Keys}, Buffer.from('key'), Buffer.from('value'));
  await loader.end();
  process.stdout.write(String(process.pid));
`;

t.test('only other threads sync a bulk-loaded file', needs('strace'), async (t) => {
  const directory = temporaryDirectory(t);
  const trace = join(directory, 'trace');
  const flags = ['-f', '-o', trace, '-e', 'trace=fsync,fdatasync,msync'];
  const node = [process.execPath, '--input-type=module', '-e', PROGRAM, join(directory, 'store')];
  const mainThread = execFileSync('strace', [...flags, ...node], { encoding: 'utf8' });
  const threads = readFileSync(trace, 'utf8').match(/^\d+(?= +\w+sync\()/gm) ?? [];
  t.ok(threads.length > 0, 'the file is synced');
  t.notOk(threads.includes(mainThread), 'the main thread does not sync');
});
