/**
 * Encodes a moment of a run as a URL fragment:
 *
 *   members=3&seed=7&at=1200&do=kill.2@800,cut.0-1@950,lose.35@960
 *   simulation=123&at=4000      scene=figure-8&at=12
 *
 * The value of `at` and the numbers after `@` are simulator steps.
 */

import type { Experiment, Intervention } from '../../../include/laboratory.ts';
import { LAB_MEMBERS_MAX } from '../../../include/laboratory.ts';

/** The run and step that a link identifies. */
export type RunPosition = {
  readonly experiment: Experiment;
  /** Ascending by step. */
  readonly interventions: readonly Intervention[];
  readonly step: number;
};

const SEED_MAX = 2 ** 32 - 1;

/** Patterns of the faults for a member, a network link and a message. */
const MEMBER = /^(kill|power|tear|start|freeze|thaw)\.(\d)@(\d+)$/;
const LINK = /^(cut|mend)\.(\d)-(\d)@(\d+)$/;
const MESSAGE = /^(lose|delay)\.(\d+)@(\d+)$/;

/** Parses a URL fragment, ignoring invalid parts. */
export function readLink(text: string): RunPosition {
  const fields = new URLSearchParams(text);
  const number = (name: string, most: number, otherwise: number): number => {
    const value = Number(fields.get(name) ?? Number.NaN);
    return Number.isInteger(value) && value > 0 && value <= most ? value : otherwise;
  };
  const scene = fields.get('scene');
  const step = number('at', Number.MAX_SAFE_INTEGER, 0);
  if (scene !== null)
    return { experiment: { kind: 'scene', name: scene }, interventions: [], step };
  const isSimulation = fields.has('simulation');
  const seed = number(isSimulation ? 'simulation' : 'seed', SEED_MAX, 1);
  const members = number('members', LAB_MEMBERS_MAX, 3);
  const interventions = (fields.get('do') ?? '').split(',').flatMap(readIntervention);
  return {
    experiment: isSimulation ? { kind: 'simulation', seed } : { kind: 'cluster', members, seed },
    interventions: interventions.sort((one, other) => one.step - other.step),
    step,
  };
}

/** Formats a URL fragment. */
export function writeLink({ experiment, interventions, step }: RunPosition): string {
  const done = interventions.map(writeIntervention).join();
  return [beginningOf(experiment), `at=${step}`, ...(done === '' ? [] : [`do=${done}`])].join('&');
}

function beginningOf(experiment: Experiment): string {
  switch (experiment.kind) {
    case 'scene':
      return `scene=${encodeURIComponent(experiment.name)}`;
    case 'simulation':
      return `simulation=${experiment.seed}`;
    case 'cluster':
      return `members=${experiment.members}&seed=${experiment.seed}`;
  }
}

function readIntervention(text: string): Intervention[] {
  const [, memberFault, member, step] = MEMBER.exec(text) ?? [];
  if (memberFault !== undefined) {
    return [{ do: memberFault as 'kill', member: Number(member), step: Number(step) }];
  }
  const [, linkFault, one, other, at] = LINK.exec(text) ?? [];
  if (linkFault !== undefined) {
    return [{ do: linkFault as 'cut', between: [Number(one), Number(other)], step: Number(at) }];
  }
  const [, messageFault, message, when] = MESSAGE.exec(text) ?? [];
  if (messageFault === undefined) return [];
  return [{ do: messageFault as 'lose', message: Number(message), step: Number(when) }];
}

function writeIntervention(intervention: Intervention): string {
  const { step } = intervention;
  const target =
    'member' in intervention
      ? intervention.member
      : 'message' in intervention
        ? intervention.message
        : intervention.between.join('-');
  return `${intervention.do}.${target}@${step}`;
}
