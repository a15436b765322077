/** Compares what an option says it loses with what the cluster lacks after its steps. */

import type { Diagnosis, Option } from '../../../../../src/diagnose/advice.ts';
import type { Counters } from '../../../../../src/sim/world/counters.ts';
import { must } from '../../../../../src/sim/world/violation.ts';
import type { Period } from '../backups.ts';
import type { History } from '../histories.ts';
import { Property, UndetectableCase } from '../properties.ts';
import { isHiddenFork, isLikeDrill, isUnordered } from '../undetectable.ts';
import { ageOrderOf } from '../workload.ts';
import type { Holding } from './sources.ts';

/** An option that has been followed. */
export type Result = {
  readonly diagnosis: Diagnosis;
  readonly option: Option;
  readonly holdings: readonly Holding[];
  /** The source that was forced or restored. */
  readonly base: Holding | undefined;
  /** The history that the option continues. */
  readonly history: History | undefined;
  /** The writes of all sources that the cluster now has. */
  readonly kept: ReadonlySet<string>;
};

/**
 * Checks that each lost write is covered by the option's text. A forced or restored source loses
 * none of its own. Writes after the last kept one need no name, but all others do.
 */
export function checkStatedLoss(result: Result, counters: Counters): void {
  const { diagnosis, option, holdings, base, kept } = result;
  const { title, loses } = option;
  const newest = Math.max(0, ...[...kept].map(ageOrderOf));
  const isNamed = ({ source }: Holding): boolean => {
    const history = diagnosis.histories.find(({ sources }) =>
      sources.some((each) => isSame(each, source)),
    );
    const isOther = history !== undefined && history.name !== option.keeps;
    const names = [source.location, ...(isOther ? [`istory ${history.name}`] : [])];
    return names.some((name) => loses.includes(name));
  };
  const named = new Set(holdings.filter(isNamed).flatMap(({ keys }) => [...keys]));
  for (const holding of holdings) {
    const isStated = (key: string): boolean =>
      loses !== '' && holding !== base && (ageOrderOf(key) > newest || named.has(key));
    const lost = [...holding.keys].filter((key) => !kept.has(key) && !isStated(key));
    if (lost.length > 0 && isOnHiddenBranch(result, holding)) {
      counters.count(UndetectableCase.HiddenFork);
      continue;
    }
    const detail = (): string =>
      `"${title}" loses "${loses || 'Nothing'}", but also ${lost.length} of ${describe(holding)}`;
    must(lost.length === 0, Property.StatedLoss, detail);
  }
}

/**
 * Returns whether a directory looks like an earlier state of the forced one, but is on another
 * branch. A running member that has noticed shows an alarm, and is no such case.
 */
function isOnHiddenBranch({ diagnosis, base }: Result, { source, state }: Holding): boolean {
  const hasNoticed = diagnosis.histories
    .flatMap(({ sources }) => sources)
    .some((each) => isSame(each, source) && each.running?.alarms.includes('CORRUPT'));
  return !hasNoticed && isHiddenFork(state, base?.state);
}

/**
 * Checks that no source has all that the option keeps and more, and that the option does not
 * restore a timeline which its cluster had left behind. A later history or timeline ranks
 * above an earlier one, even if that has more writes.
 */
export function checkLeastLoss(
  { option, holdings, base, history, kept }: Result,
  periods: ReadonlyMap<string, Period>,
  counters: Counters,
): void {
  const periodOf = (each: Holding | undefined) => periods.get(each?.source.timeline ?? '');
  const isAfter = (later: Holding | undefined, earlier: Holding | undefined): boolean => {
    const [one, other] = [later, earlier].map(periodOf);
    return one !== undefined && other !== undefined && one.fromMs > other.toMs;
  };
  // A restored directory has no history before its first election. Its restore ends with the last.
  const beginOf = (own: History | undefined, holding: Holding | undefined): number => {
    const peers = holdings.filter(({ source }) => source.clusterId === holding?.source.clusterId);
    return own?.beganMs ?? Math.max(0, ...peers.map((x) => x.volume?.provenance.restoredMs ?? 0));
  };
  // A directory does not record its timeline, so it may belong to any that its history has.
  const rivalsOf = (other: Holding): (Holding | undefined)[] =>
    periodOf(base) !== undefined || history === undefined || other.history === history
      ? [base]
      : holdings.filter((each) => each.history === history);
  for (const holding of holdings) {
    const { keys, source } = holding;
    const sharedCount = [...keys].filter((key) => kept.has(key)).length;
    const isReplaced =
      beginOf(holding.history, holding) < beginOf(history, base) || isAfter(base, holding);
    if (sharedCount === keys.size || isReplaced) continue;
    // An automatic restore without a leader is a copy of its timeline, which is judged by itself.
    const isTimeline = (each: Holding): boolean =>
      each.source.kind === 'backup' && [...keys].every((key) => each.keys.has(key));
    if (holding.volume?.isAutoRestored && !holding.history && holdings.some(isTimeline)) continue;
    const isSuccessor = isAfter(holding, base) && sharedCount > 0;
    const what = `${kept.size} writes${isSuccessor ? ' of an abandoned timeline' : ''}`;
    const detail = (): string => `"${option.title}" keeps ${what}, and not ${describe(holding)}`;
    if (!isSuccessor && sharedCount < kept.size) continue;
    const isExcused =
      isUnordered(source, holding.history, history) ||
      rivalsOf(holding).some((each) => isLikeDrill(periodOf(holding), periodOf(each)));
    must(!isSuccessor && isExcused, Property.LeastLoss, detail);
    counters.count(UndetectableCase.Unordered);
  }
}

/** A running member replaces its directory among the facts. */
function isSame(fact: Holding['source'], source: Holding['source']): boolean {
  const isMember = fact.kind === 'member' && fact.claim?.incarnation === source.claim?.incarnation;
  return fact === source || (isMember && source.isInUse);
}

function describe({ source, keys, machine }: Holding): string {
  const place = machine?.name ?? (source.timeline || source.location);
  return `the ${keys.size} writes in the ${source.kind} ${place}`;
}
