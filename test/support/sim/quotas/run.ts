/** One quota run: bursts of writes under tight quotas, which a model checks. */

import { createRandom } from '../../../../src/base/random.ts';
import { GroundTruth } from '../../../../src/sim/checks/ground-truth.ts';
import type { RunOptions } from '../../../../src/sim/run.ts';
import { LINES_MAX } from '../../../../src/sim/world/trace.ts';
import { World } from '../../../../src/sim/world/world.ts';
import { converge, playOut, runBursts, startCluster } from '../bursts.ts';
import type { RecoveryOutcome } from '../recovery/run.ts';
import { Property, QuotaChecker } from './checker.ts';
import { randomCommand } from './commands.ts';

/** Runs a seed. @throws SimFailure */
export function runQuotas(seed: number, options: RunOptions = {}): Promise<RecoveryOutcome> {
  const world = new World(options.linesMax ?? LINES_MAX);
  const random = createRandom(seed);
  const checker = new QuotaChecker(world.counters);
  const { mutationHooks } = options;
  const cluster = startCluster(world, random, new GroundTruth(() => []), {
    ...mutationHooks,
    store: (store, own) => checker.wrap(mutationHooks?.store?.(store, own) ?? store),
  });
  return playOut(seed, world, async () => {
    await runBursts(world, random, cluster, (store) =>
      Array.from({ length: 1 + random.below(10) }, () =>
        randomCommand(random, store.revision() - 5),
      ),
    );
    await converge(
      world,
      cluster,
      Property.Progress,
      ({ quotas }) => quotas.inactiveIds().length > 0,
    );
    for (const { node } of cluster.nodes) {
      const { store } = node!.member;
      checker.checkCounters(store, store.applied().index);
    }
  });
}
