/** The laboratory's URL fragments. */

import t from 'tap';
import { type RunPosition, readLink, writeLink } from '../../../../src/ui/lab/link.ts';

t.test('a link round-trips its experiment, faults and step', async (t) => {
  const places: readonly RunPosition[] = [
    { experiment: { kind: 'cluster', members: 5, seed: 12 }, interventions: [], step: 7 },
    { experiment: { kind: 'simulation', seed: 123 }, interventions: [], step: 4_000 },
    { experiment: { kind: 'scene', name: 'figure-8' }, interventions: [], step: 12 },
    {
      experiment: { kind: 'cluster', members: 3, seed: 1 },
      interventions: [
        { do: 'tear', member: 2, step: 800 },
        { do: 'cut', between: [0, 1], step: 950 },
        { do: 'lose', message: 35, step: 950 },
      ],
      step: 1_200,
    },
  ];
  for (const place of places) t.strictSame(readLink(writeLink(place)), place, writeLink(place));
});

t.test('invalid parts of a link are ignored', async (t) => {
  const nothing = {
    experiment: { kind: 'cluster', members: 3, seed: 1 },
    interventions: [],
    step: 0,
  };
  t.strictSame(readLink(''), nothing);
  t.strictSame(readLink('members=x&seed=-3&at=1e99&do=burn.1@2,kill.x@3,,kill.1'), nothing);
  t.match(readLink('members=7').experiment, { members: 7 });
  t.match(readLink('members=8').experiment, { members: 3 });
});
