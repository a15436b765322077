/**
 * Tests the laboratory without its page: what it reports, and that observing never alters a run.
 */

import t from 'tap';
import type { Experiment, Intervention, LabSnapshot } from '../../../../include/laboratory.ts';
import { Laboratory } from '../../../../src/sim/lab/laboratory.ts';
import { LESSONS } from '../../../../src/sim/lab/lessons.ts';
import { scripts } from '../../../../src/sim/lab/scripts.ts';
import { runExperiment } from '../../../support/sim/lab/run-experiment.ts';
import { runSeed } from '../../../support/sim/run-seed.ts';

const CLUSTER: Experiment = { kind: 'cluster', members: 3, seed: 4 };

t.test('replaying the interventions of an interactive run gives the same state', async (t) => {
  const laboratory = new Laboratory();
  t.teardown(() => laboratory.close());
  let now: LabSnapshot | undefined;
  const sendReply = (reply: { readonly moments: readonly LabSnapshot[] }): void => {
    now = reply.moments.at(-1);
  };
  const interventions: Intervention[] = [];
  await laboratory.handle({ kind: 'open', experiment: CLUSTER, interventions, step: 0 }, sendReply);
  const intervene = async (how: Intervention): Promise<void> => {
    interventions.push(how);
    await laboratory.handle({ kind: 'intervene', intervention: how }, sendReply);
  };
  await laboratory.handle({ kind: 'advance', atMs: 4_000 }, sendReply);
  const leader = now!.members.find(({ role }) => role === 'leader')!.id;
  await intervene({ do: 'tear', member: leader, step: now!.step });
  await laboratory.handle({ kind: 'advance', atMs: 7_000 }, sendReply);
  t.equal(now!.members[leader]!.role, 'unreachable', 'its power has failed');
  await intervene({ do: 'start', member: leader, step: now!.step });
  while (now!.messages.length === 0) await laboratory.handle({ kind: 'step' }, sendReply);
  await intervene({ do: 'lose', message: now!.messages[0]!.id, step: now!.step });
  t.ok(now!.messages[0]!.isLost);
  await intervene({ do: 'cut', between: [0, 1], step: now!.step });
  t.strictSame(now!.cut, [[0, 1]]);
  for (let count = 0; count < 20; count += 1) await laboratory.handle({ kind: 'step' }, sendReply);

  const again = (await runExperiment(CLUSTER, now!.step, interventions)).at(-1)!;
  t.strictSame({ ...again, notes: [] }, { ...now, notes: [] });
  const without = (await runExperiment(CLUSTER, now!.step)).at(-1)!;
  t.not(without.hash, now!.hash, 'the hash tells runs apart');
});

t.test('the laboratory runs a seed exactly as `make sim` does', async (t) => {
  const { hash, events } = await runSeed(2);
  const { end, ...last } = (await runExperiment({ kind: 'simulation', seed: 2 }, 2 ** 32)).at(-1)!;
  t.equal(last.hash, hash);
  t.equal(last.step, events);
  t.match(end, /^All is well/);
});

t.test('every interaction script plays as a scene, and every lesson is one', async (t) => {
  const names = Object.keys(scripts);
  for (const name of names) {
    const moments = await runExperiment({ kind: 'scene', name }, 0);
    t.ok(moments.length > 3, name);
    const unclear = moments.filter(({ caption = '' }) => /^$|NaN|undefined| {2}/.test(caption));
    t.strictSame(unclear, [], `each step of ${name} is explained`);
    const isAlone = ['single-voter', 'elect-slow-disk'].includes(name);
    t.ok(isAlone || moments.some(({ messages }) => messages.length > 0), name);
  }
  for (const { name } of LESSONS) t.ok(names.includes(name), name);
});

t.test('the figure 8 scene overwrites an entry stored on a majority', async (t) => {
  const moments = await runExperiment({ kind: 'scene', name: 'figure-8' }, 0);
  const holders = ({ members }: LabSnapshot): number =>
    members.filter(({ log }) => log[1]?.term === 2).length;
  t.ok(moments.some((moment) => holders(moment) >= 3));
  t.equal(holders(moments.at(-1)!), 0);
});
