/** A cutover is refused while the destination could still be given more room. */

import t from 'tap';
import { createSystemClock } from '../../../src/base/clock.ts';
import { refuseUnwritable } from '../../../src/migration/readiness.ts';
import { Task } from '../../../src/migration/task.ts';
import { LEASES_MAX_METRIC } from '../../../src/model/capacity.ts';
import { startOneNode } from '../../support/commands/one-node.ts';

t.test("a cutover is refused if the leases nearly fill a member's memory", async (t) => {
  const { client } = await startOneNode(t);
  const warnings: string[] = [];
  const onMessage = (text: string): void => void warnings.push(text);
  const observer = { progressPauseMs: 0, onProgress: () => {}, onMessage };
  const task = new Task(createSystemClock(), observer, new AbortController().signal, true);
  t.teardown(() => task.stop());
  await client.grantLease(600);
  await t.resolves(refuseUnwritable(task, client));
  t.strictSame(warnings, []);

  const { families } = await client.metrics();
  const countMax = families.find(({ name }) => name === LEASES_MAX_METRIC).samples[0].value;
  // Granting that many would take minutes.
  const leases = async () => ({ ...(await client.leases()), ids: new Array(countMax) });
  await t.rejects(refuseUnwritable(task, { ...client, leases }), {
    message: `holds ${countMax} leases, and its memory allows ${countMax}: restart it with more`,
  });
});
