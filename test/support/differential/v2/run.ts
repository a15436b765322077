/** Runs a sequence of v2 on both sides and finds the first difference. */

import { isDeepStrictEqual } from 'node:util';
import type { V2Side, V2Watching } from './side.ts';
import { type AskStep, showV2Step, type V2Sequence, type WatchStep } from './steps.ts';

/** A difference between the sides. */
export type V2Difference = {
  /** The index of the step, or the sequence's length for the final checks. */
  readonly slot: number;
  /** A description of the request. */
  readonly what: string;
  readonly answers: readonly unknown[];
};

/** Runs a sequence on both sides, from an empty tree; undefined when they do not differ. */
export async function findV2Difference(
  sides: readonly V2Side[],
  sequence: V2Sequence,
): Promise<V2Difference | undefined> {
  await Promise.all(sides.map((side) => side.reset()));
  const watches: (readonly V2Watching[])[] = [];
  for (const [slot, step] of sequence.entries()) {
    if ('method' in step) {
      const answers = await Promise.all(sides.map((side) => side.ask(step)));
      if (areDifferent(answers)) return { slot, what: showV2Step(step), answers };
      continue;
    }
    const watchings = await Promise.all(sides.map((side) => side.watch(step)));
    const answers = watchings.map(({ head }) => head);
    if (areDifferent(answers)) return { slot, what: showV2Step(step), answers };
    if (answers[0]!.status === 200) watches.push(watchings);
  }
  return endWatches(sides, sequence.length, watches);
}

/** Writes a marker event for each watch, and compares all events up to it. */
async function endWatches(
  sides: readonly V2Side[],
  slot: number,
  watches: readonly (readonly V2Watching[])[],
): Promise<V2Difference | undefined> {
  const ends: [readonly V2Watching[], string][] = [];
  for (const [count, watchings] of watches.entries()) {
    const { step } = watchings[0]!;
    // Nothing ever happens to the root itself.
    if (step.watch === '/' && !step.isRecursive) continue;
    const value = `mark${count}.`;
    for (const mark of marksOf(step, value)) {
      const answers = await Promise.all(sides.map((side) => side.ask(mark)));
      if (areDifferent(answers)) return { slot, what: showV2Step(mark), answers };
    }
    while ((await sides[0]!.index()) < (step.waitIndex ?? 0)) {
      const mark = marksOf(step, value).at(-1)!;
      const answers = await Promise.all(sides.map((side) => side.ask(mark)));
      if (areDifferent(answers)) return { slot, what: showV2Step(mark), answers };
    }
    ends.push([watchings, value]);
  }
  for (const [watchings, value] of ends) {
    const answers = await Promise.all(watchings.map(({ until }) => until(value)));
    if (areDifferent(answers)) {
      return { slot, what: `events of ${showV2Step(watchings[0]!.step)}`, answers };
    }
  }
  return undefined;
}

/** Returns steps that clear the path of a watch and write a file there. */
function marksOf({ watch }: WatchStep, value: string): AskStep[] {
  const path = watch === '/' ? '/b' : watch;
  const top = path.split('/', 2).join('/');
  return [
    { method: 'DELETE', path: top, query: 'recursive=true' },
    { method: 'PUT', path, form: `value=${value}` },
  ];
}

function areDifferent([ours, ...others]: readonly unknown[]): boolean {
  return others.some((theirs) => !isDeepStrictEqual(ours, theirs));
}
