/** Signals that arrive while a command stops listening for them. */

import t from 'tap';
import { Child } from '../../../support/child.ts';

const MODULE = new URL('../../../../src/commands/line/interrupts.ts', import.meta.url).href;

/** Each task signals its own process, and ends before the event loop can dispatch the signal. */
const CASES = [
  ['SIGTERM', 'between two jobs', 'await whileJobRuns({}, [], raise)'],
  ['SIGHUP', 'as the next job starts', 'await whileJobRuns({}, [], raise); await nextJob()'],
  ['SIGINT', 'after a task with cleanup', 'await withInterruptCleanup({}, raise)'],
] as const;

t.jobs = CASES.length;
for (const [signal, when, steps] of CASES) {
  t.test(`${signal} ends the process ${when}`, async (t) => {
    const script = `
      import { whenAborted, whileJobRuns, withInterruptCleanup } from '${MODULE}';
      const raise = async () => process.kill(process.pid, '${signal}');
      const nextJob = () => whileJobRuns({}, [], (stop) => whenAborted(stop.requested));
      setTimeout(() => process.exit(0), 10_000);
      ${steps};`;
    const child = new Child([process.execPath, '--input-type=module', '-e', script]).endWith(t);
    t.match(await child.ended, { signal });
  });
}
