/** A follower's disk fills up just before each creation of a file (filling-disk.ts). */

import { join } from 'node:path';
import t from 'tap';
import { ErrorCode } from '../../../include/rpc.ts';
import { ignoreCode } from '../../../src/base/errors.ts';
import { Cleanup } from '../../support/chaos/cleanup.ts';
import { probeMachine } from '../../support/chaos/machine.ts';
import { SmallDisk } from '../../support/chaos/small-disk.ts';
import { run } from '../../support/chaos/system.ts';
import { createCluster } from '../../support/cluster/processes.ts';
import { needsAll } from '../../support/requirements.ts';

const needsMounts = needsAll({ 'permission to mount a tmpfs': probeMachine().hasMounts });

const PROGRAM = join(import.meta.dirname, '../../support/cluster/filling-disk.ts');
const VALUE = 'v'.repeat(20_000);
/** A snapshot spools such keys to a file of their own. */
const LONG_KEY = 'k'.repeat(5_000);

t.setTimeout(600_000);
t.jobs = 2;

for (const resource of ['blocks', 'inodes']) {
  t.test(
    `a member outlives a lack of ${resource}`,
    { ...needsMounts, timeout: 600_000 },
    async (t) => {
      const cluster = await createCluster(t, { size: 1, flags: ['--log-entries-kept=10'] });
      const cleanup = new Cleanup();
      t.teardown(() => cleanup.putAway());
      const directory = join(cluster.directory, 'node-1');
      new SmallDisk(directory, 64, cleanup);
      run('mount', ['-o', 'remount,nr_inodes=100', directory]);
      await cluster.start(0);
      const client = cluster.client([0], 120_000);
      const write = () =>
        Promise.all(Array.from({ length: 20 }, () => client.put(LONG_KEY, VALUE)));
      await write();
      await cluster.poll(
        0,
        () => client.metrics(),
        ({ families }) =>
          families.find(({ name }) => name === 'kvorum_memory_log_bytes').samples[0].value <
          15 * VALUE.length,
      );

      await cluster.choosePlace();
      const node = await cluster.start(1, [], { FILLED_DISK: directory, FILLS: resource }, PROGRAM);
      const steps = () => node.lines.flatMap(({ step }) => step ?? []);
      const own = cluster.client([1], 120_000);
      /** Repeats an operation until it succeeds without meeting a new step. */
      const repeat = (operation) => {
        const attempt = async () => {
          const { length } = steps();
          const failure = await Promise.race([
            node.closed.then(() => 'exit'),
            operation().then(() => {}, String),
          ]);
          return { failure, isNew: steps().length > length };
        };
        return cluster.poll(1, attempt, ({ failure, isNew }) => failure === undefined && !isNew);
      };

      await node.logged('snapshot installed');
      await repeat(() => own.defragment({ endpoint: node.endpoint }));
      await cluster.poll(
        1,
        () => write().catch(ignoreCode(ErrorCode.NoSpace)),
        () => steps().some((step) => step.startsWith('rename wal/')),
      );
      await repeat(() => client.put('last', 'value'));
      await repeat(() => own.get('last'));

      t.equal(String((await own.get('last', { serializable: true })).value), 'value');
      t.comment(steps().join('\n'));
      for (const name of ['store.incoming/', 'store/defragment/', 'wal/'])
        t.match(steps().join(), name);
    },
  );
}
