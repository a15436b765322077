/** One run of the zone simulator: random priorities, then one episode, while a client works. */

import type { Outcome, RunOptions } from '../../../../src/sim/run.ts';
import { Violation } from '../../../../src/sim/world/violation.ts';
import { SimFailure } from '../run-seed.ts';
import { EPISODES } from './episodes.ts';
import { Property, Stage, WAIT_MS, zoneOf } from './stage.ts';

/** The name of an episode. */
export type Episode = keyof typeof EPISODES;

/** Runs a seed, which by default also selects the episode. @throws SimFailure */
export async function runZones(
  seed: number,
  options: RunOptions & { readonly episode?: Episode } = {},
): Promise<Outcome> {
  const names = Object.keys(EPISODES) as Episode[];
  const stage = new Stage(seed, options);
  const { world } = stage.run;
  try {
    play(stage, options.episode ?? names[seed % names.length]!).then(
      () => world.end(),
      (cause: unknown) => world.fail(cause),
    );
    await world.run();
    return stage.run.checkOutcome();
  } catch (cause) {
    throw new SimFailure(seed, world, cause);
  } finally {
    void stage.client.close();
    stage.run.cleanUp();
  }
}

async function play(stage: Stage, episode: Episode): Promise<void> {
  const { world, cluster } = stage.run;
  await stage.start();
  const left = [...cluster.nodes];
  await stage.rank(cluster.nodes.flatMap(() => left.splice(stage.random.below(left.length), 1)));
  keepRequesting(stage).catch((cause: unknown) =>
    world.fail(new Violation(Property.Serves, String(cause))),
  );
  await stage.settle();
  world.counters.count(episode);
  await EPISODES[episode](stage);
  await stage.settle();
  await stage.stay(Property.Settles, 1.2 * WAIT_MS);
  await stage.until(Property.ReadsNear, async () => {
    const { nodeId } = await stage.client.range('zones', { serializable: true });
    return zoneOf(cluster.find(nodeId)!.options.host) === stage.clientZone;
  });
  cluster.inspect();
}

async function keepRequesting(stage: Stage): Promise<never> {
  for (;;) {
    await stage.client.put('zones', 'value');
    await stage.client.get('zones');
    await stage.pause(stage.random.below(2_000));
  }
}
