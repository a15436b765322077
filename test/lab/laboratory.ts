/** Handles the laboratory page's requests, one at a time. */

import type {
  Experiment,
  Intervention,
  LabMoment,
  LabReply,
  LabRequest,
} from '../../include/laboratory.ts';
import { playScene } from './scene.ts';
import { scripts } from './scripts.ts';
import { SimulatedRun } from './simulated-run.ts';

/** Simulated milliseconds between two reported moments while fast-forwarding. */
const FILM_MS = 50;

/** Maximum moments per reply. */
const MOMENTS_A_REPLY = 100;

/** The simulator's side of the laboratory. It holds one run at a time. */
export class Laboratory {
  #run: SimulatedRun | undefined;

  /** Makes the request in progress finish early. */
  interrupt(): void {
    this.#run?.interrupt();
  }

  /** Releases the real resources that the current run holds. */
  close(): void {
    this.#run?.close();
    this.#run = undefined;
  }

  /** Handles a request with one or more replies. The last reply has `isDone` set. */
  async answer(request: LabRequest, tell: (reply: LabReply) => void): Promise<void> {
    if (request.kind === 'open') {
      tell({ moments: await this.#open(request, tell), isDone: true });
      return;
    }
    const run = this.#run;
    if (run === undefined) throw new Error('nothing runs');
    switch (request.kind) {
      case 'advance':
        await run.goOn(() => run.atMs >= request.atMs);
        break;
      case 'step':
        await run.stepOn();
        break;
      case 'intervene':
        run.intervene(request.intervention);
    }
    tell({ moments: [run.look()], isDone: true });
  }

  async #open(
    { experiment, interventions, step }: Extract<LabRequest, { kind: 'open' }>,
    tell: (reply: LabReply) => void,
  ): Promise<readonly LabMoment[]> {
    this.close();
    if (experiment.kind === 'scene') return sceneOf(experiment);
    const run = new SimulatedRun(experiment);
    this.#run = run;
    let moments: LabMoment[] = [run.look()];
    const film = async (until: number): Promise<void> => {
      while (run.step < until && !run.hasEnded) {
        const nextMs = run.atMs + FILM_MS;
        await run.goOn(() => run.step >= until || run.atMs >= nextMs);
        moments.push(run.look());
        if (moments.length < MOMENTS_A_REPLY) continue;
        tell({ moments, isDone: false });
        moments = [];
      }
    };
    for (const intervention of dueBefore(interventions, step)) {
      await film(intervention.step);
      run.intervene(intervention);
    }
    await film(step);
    moments.push(run.look());
    return moments;
  }
}

function dueBefore(interventions: readonly Intervention[], step: number): readonly Intervention[] {
  return interventions.filter((intervention) => intervention.step <= step);
}

function sceneOf({ name }: Extract<Experiment, { kind: 'scene' }>): readonly LabMoment[] {
  const script = scripts[name];
  if (script === undefined) throw new Error(`there is no scene ${name}`);
  return playScene(script);
}
