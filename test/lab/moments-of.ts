/** Runs an experiment in Node up to a given step, without pausing. */

import type { Experiment, Intervention, LabMoment } from '../../include/laboratory.ts';
import { Laboratory } from './laboratory.ts';

/** Returns the moments that the laboratory reports on the way to `step`. */
export async function momentsOf(
  experiment: Experiment,
  step: number,
  interventions: readonly Intervention[] = [],
): Promise<readonly LabMoment[]> {
  const laboratory = new Laboratory();
  const moments: LabMoment[] = [];
  await laboratory.answer({ kind: 'open', experiment, interventions, step }, (reply) => {
    moments.push(...reply.moments);
  });
  laboratory.close();
  return moments;
}
