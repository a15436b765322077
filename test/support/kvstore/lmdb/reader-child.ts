/** Opens a store file read-only, prints its number of keys, and stays until stdin ends. */

import { open } from 'lmdb';

const root = open({ path: process.argv[2]!, noSubdir: true, readOnly: true });
const keys = root.openDB({ name: 'keys', keyEncoding: 'binary' });
const transaction = root.useReadTransaction();
console.log(keys.getKeysCount({ transaction }));
process.stdin.resume().on('end', () => {
  transaction.done();
  void root.close();
});
