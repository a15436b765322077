/** The real members and clients of releases before the previous one meet a clear error. */

import t from 'tap';
import { createCluster, runCommand } from '../support/cluster/processes.ts';
import { RELEASE_NAMES } from '../support/released/releases.ts';
import { needsHistory, unpackRelease } from '../support/upgrade/releases.ts';
import { until } from '../support/wait.ts';

const FULL_STOP = 'stop all members of its cluster, upgrade them, and start them again';

t.setTimeout(600_000);

for (const release of [RELEASE_NAMES[0]!, RELEASE_NAMES.at(-2)!]) {
  t.test(`a member and a client of ${release} are rejected`, needsHistory(), async (t) => {
    const { program } = await unpackRelease(release);
    const cluster = await createCluster(t);
    const ids = [0, 1, 2];
    await Promise.all(ids.map((id) => cluster.start(id, [], {}, program)));
    const at = (id: number) => [`--endpoints=${cluster.endpoints[id]}`, '--command-timeout=60s'];
    t.match(await runCommand([...at(0), 'put', 'k', 'old'], { program }), { code: 0 });

    // The operator forgets member 2.
    for (const id of [0, 1]) await cluster.stop(id);
    await Promise.all([0, 1].map((id) => cluster.start(id)));
    await cluster.node(0).waitFor((line) => JSON.stringify(line).includes(FULL_STOP));
    t.match(await runCommand([...at(0), 'put', 'k', 'new']), { code: 0 }, 'the majority serves');

    // A client reports the cause at its deadline, which can pass before it has connected.
    const untilReported = (text: string, id: number, options = {}) =>
      until(async () => {
        const args = [`--endpoints=${cluster.endpoints[id]}`, '--command-timeout=1s', 'get', 'k'];
        const outcome = await runCommand(args, options);
        return outcome.errorOutput.includes(text) && outcome;
      });
    t.not((await untilReported('upgrade the client', 0, { program })).code, 0, 'its client fails');
    t.not((await untilReported(FULL_STOP, 2)).code, 0, "today's client fails on its member");

    await cluster.stop(2);
    await cluster.start(2);
    t.equal(String((await cluster.client([2], 60_000).get('k'))?.value), 'new');
  });
}
