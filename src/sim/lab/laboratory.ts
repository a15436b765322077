/** Handles the laboratory page's requests, one at a time. */

import type {
  Experiment,
  Intervention,
  LabReply,
  LabRequest,
  LabSnapshot,
} from '../../../include/laboratory.ts';
import { playScene } from './scene.ts';
import { scripts } from './scripts.ts';
import { SimulatedRun } from './simulated-run.ts';

/** Simulated milliseconds between two reported moments while fast-forwarding. */
const MOMENT_INTERVAL_MS = 50;

/** Maximum moments per reply. */
const MOMENTS_PER_REPLY = 100;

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
  async handle(request: LabRequest, sendReply: (reply: LabReply) => void): Promise<void> {
    if (request.kind === 'open') {
      sendReply({ moments: await this.#open(request, sendReply), isDone: true });
      return;
    }
    const run = this.#run;
    if (run === undefined) throw new Error('nothing runs');
    switch (request.kind) {
      case 'advance':
        await run.advanceUntil(() => run.atMs >= request.atMs);
        break;
      case 'step':
        await run.advanceOneStep();
        break;
      case 'intervene':
        run.intervene(request.intervention);
    }
    sendReply({ moments: [run.currentMoment()], isDone: true });
  }

  async #open(
    { experiment, interventions, step }: Extract<LabRequest, { kind: 'open' }>,
    sendReply: (reply: LabReply) => void,
  ): Promise<readonly LabSnapshot[]> {
    this.close();
    if (experiment.kind === 'scene') return sceneOf(experiment);
    const run = new SimulatedRun(experiment);
    this.#run = run;
    let moments: LabSnapshot[] = [run.currentMoment()];
    const recordUntil = async (until: number): Promise<void> => {
      while (run.step < until && !run.hasEnded) {
        const nextMs = run.atMs + MOMENT_INTERVAL_MS;
        await run.advanceUntil(() => run.step >= until || run.atMs >= nextMs);
        moments.push(run.currentMoment());
        if (moments.length < MOMENTS_PER_REPLY) continue;
        sendReply({ moments, isDone: false });
        moments = [];
      }
    };
    for (const intervention of dueBefore(interventions, step)) {
      await recordUntil(intervention.step);
      run.intervene(intervention);
      moments.push(run.currentMoment());
    }
    await recordUntil(step);
    return moments;
  }
}

function dueBefore(interventions: readonly Intervention[], step: number): readonly Intervention[] {
  return interventions.filter((intervention) => intervention.step <= step);
}

function sceneOf({ name }: Extract<Experiment, { kind: 'scene' }>): readonly LabSnapshot[] {
  const script = scripts[name];
  if (script === undefined) throw new Error(`there is no scene ${name}`);
  return playScene(script);
}
