/** When polled files are read again. */

import { join } from 'node:path';
import t from 'tap';
import { FilePoller, RETRY_POLLS } from '../../../src/tls/file-poller.ts';

t.test(
  'files that could not be used are read once more, although they are unchanged',
  async (t) => {
    const poller = new FilePoller([join(t.testdir({ key: 'old' }), 'key')]);
    const countReads = () =>
      Array.from({ length: 3 * RETRY_POLLS }, () => poller.hasChanged()).filter(Boolean).length;
    t.equal(countReads(), 0);
    poller.retryLater();
    t.equal(countReads(), 1);
  },
);
