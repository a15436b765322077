/**
 * Checks the clients' history against the ground truth at the end of a run: no acknowledged write
 * is lost, each write took effect at most once, and every read saw a consistent state.
 */

import { must } from '../world/violation.ts';
import { type GroundTruth, isSamePair } from './ground-truth.ts';
import type { Action, ActionResponse, History, Operation } from './history.ts';
import { formatAction, formatValue } from './history.ts';
import { checkLinearizability, Verdict } from './linearizability.ts';
import { historiesOf, REGISTER } from './register.ts';
import { checkWriteOrder } from './write-order.ts';

/**
 * Checks the responses of all clients.
 *
 * @returns the number of keys whose linearizability check ran out of steps
 */
export function checkHistory(history: History, truth: GroundTruth): number {
  const effects = effectsOf(truth);
  const written = new Set<number>();
  for (const operation of history.operations) {
    checkEffects(operation, effects);
    const { answer } = operation;
    if (answer === undefined) continue;
    if (answer.hasWritten) {
      const isFirst = !written.has(answer.revision);
      must(isFirst, 'a revision has one writer', () => `${answer.revision}`);
      written.add(answer.revision);
      checkWrite(operation, answer, truth);
    }
    checkObserved(operation, answer, truth);
  }
  checkWriteOrder(history.operations, effects);
  return checkKeys(history);
}

/** Checks that each key's history is linearizable, using only the values and not the revisions. */
function checkKeys(history: History): number {
  let undecided = 0;
  for (const [key, intervals] of historiesOf(history.operations)) {
    const verdict = checkLinearizability(REGISTER, intervals);
    if (verdict === Verdict.Undecided) undecided += 1;
    must(verdict !== Verdict.NotLinearizable, 'each key is linearizable', () => key);
  }
  return undecided;
}

/** Maps each value to the revisions that put it. No two requests write the same value. */
function effectsOf(truth: GroundTruth): ReadonlyMap<string, readonly number[]> {
  const effects = new Map<string, number[]>();
  for (const { number, changes } of truth.revisions) {
    for (const value of new Set(changes.map(({ pair }) => pair?.value))) {
      if (value === undefined) continue;
      effects.getOrInsert(value, []).push(number);
    }
  }
  return effects;
}

function checkEffects(operation: Operation, effects: ReadonlyMap<string, readonly number[]>): void {
  const { action, isVoid } = operation;
  if (!('value' in action)) return;
  const revisions = effects.get(action.value) ?? [];
  const describe = (): string => `${formatAction(action)}: revisions ${revisions.join(', ')}`;
  must(revisions.length < 2, 'a write takes effect once', describe);
  must(!isVoid || revisions.length === 0, 'a failed write has no effect', describe);
}

function checkWrite({ action }: Operation, { revision }: ActionResponse, truth: GroundTruth): void {
  const changes = truth.at(revision)?.changes ?? [];
  const keys = 'keys' in action ? action.keys : [action.key];
  const value = 'value' in action ? action.value : undefined;
  const isThere = keys.every((key) =>
    changes.some((change) => change.key === key && change.pair?.value === value),
  );
  const isAll = isThere && changes.length === keys.length;
  must(isAll, 'no acknowledged write is lost', () => `${formatAction(action)} @${revision}`);
}

function checkObserved({ action }: Operation, answer: ActionResponse, truth: GroundTruth): void {
  const { revision } = answer;
  const at = observedRevision(action, answer);
  for (const [key, pair] of answer.seen) {
    const isSame = isSamePair(pair, truth.pairAt(key, at));
    must(isSame, 'a read sees one state', () => {
      return `${formatAction(action)} @${revision} saw ${key}=${formatValue(pair?.value)}`;
    });
  }
}

/** Returns the revision that a response shows. A delete shows the state before its own write. */
function observedRevision(action: Action, { revision, hasWritten }: ActionResponse): number {
  if (action.kind === 'look back') return action.revision;
  return hasWritten ? revision - 1 : revision;
}
