/** The waits that other tests rely on. */

import { setImmediate as immediate } from 'node:timers/promises';
import t from 'tap';
import { nextTick } from '../../support/wait.ts';

t.test('nextTick lets pending immediates run, even if the process is suspended', async (t) => {
  // From here, the event loop reaches its timers before the next immediates.
  await immediate();
  let hasRun = false;
  setImmediate(() => (hasRun = true));
  const ticked = nextTick();
  Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50);
  await ticked;
  t.ok(hasRun);
});
