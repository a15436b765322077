/** The advice when a data directory cannot be written. */

import t from 'tap';
import { unusableFault } from '../../../../src/node/start/directory-files.ts';

t.test('a full disk is no reason to start on another directory', async (t) => {
  const adviceFor = (code: string): string =>
    unusableFault('data', Object.assign(new Error(code), { code })).message;
  t.match(adviceFor('ENOSPC'), /free space on its disk/);
  t.notMatch(adviceFor('ENOSPC'), /--data-dir/);
  t.match(adviceFor('EACCES'), /set --data-dir/);
});
