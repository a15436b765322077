/** Bursts with deadlines and retries, at the smallest published size and with ample memory. */

import t from 'tap';
import { COMMAND } from '../../support/program.ts';
import { needsAll } from '../../support/requirements.ts';
import { BURSTS } from '../../support/workloads/bursts.ts';
import { startStage } from '../../support/workloads/stage.ts';

const options = { ...needsAll({ root: process.getuid() === 0 }), timeout: 600_000 };

/** This election timeout lengthens the request timeout, which a busy machine would reach. */
const SERVER = [...COMMAND, 'etcd', '--election-timeout=50000'];

t.setTimeout(1_800_000);

for (const memoryMib of [384, 4_096]) {
  for (const [name, burst] of Object.entries(BURSTS)) {
    t.test(
      `${memoryMib} MiB serve a burst of twice their capacity: ${name}`,
      options,
      async (t) => {
        await t.resolves(burst(await startStage(t, SERVER, memoryMib)));
      },
    );
  }
}
