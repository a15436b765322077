/** Runs an experiment in Node up to a given step, without pausing. */

import type { Experiment, Intervention, LabSnapshot } from '../../../../include/laboratory.ts';
import { Laboratory } from '../../../../src/sim/lab/laboratory.ts';

/** Returns the moments that the laboratory reports on the way to `step`. */
export async function runExperiment(
  experiment: Experiment,
  step: number,
  interventions: readonly Intervention[] = [],
): Promise<readonly LabSnapshot[]> {
  const laboratory = new Laboratory();
  const moments: LabSnapshot[] = [];
  await laboratory.handle({ kind: 'open', experiment, interventions, step }, (reply) => {
    moments.push(...reply.moments);
  });
  laboratory.close();
  return moments;
}
