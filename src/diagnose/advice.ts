/**
 * Chooses the safest next step from the facts. Pure.
 *
 * - Starting or inspecting a member comes before any step that cannot be undone.
 * - An option loses nothing only if what it keeps is proved to contain every source.
 * - If several histories hold writes of their own, each gets an option, the latest first.
 */

import { describeEnd } from '../backup/restore/choose-timeline.ts';
import { Descent, findLatest, isLater } from '../node/standing/descent.ts';
import { generationOf } from '../node/standing/evidence.ts';
import { clientLine, dataDirOf } from './command-lines.ts';
import {
  compareHistories,
  contendersOf,
  deploymentOf,
  describeLosses,
  describePosition,
} from './contenders.ts';
import {
  endpointOf,
  type Facts,
  hasOtherLog,
  isArchive,
  isLive,
  isServing,
  ownRecord,
  type Source,
} from './facts.ts';
import { compareSources, groupByHistory, type History, lacksCommitOf } from './histories.ts';
import {
  forceSteps,
  isIncomplete,
  machineOf,
  needsReset,
  planRestore,
  resumeSteps,
  type Step,
  step,
} from './plans.ts';
import {
  hasMajority,
  isLearner,
  isUnseen,
  nameMembers,
  type Seat,
  type Seating,
  seatMembers,
} from './seats.ts';

/** The state of the cluster, as far as the sources show it. */
export type Verdict =
  /** It has a leader, and no member needs a step. */
  | 'healthy'
  /** It has a leader, but some members are stopped, broken or unseen. */
  | 'degraded'
  /** A majority is intact, but has no leader. */
  | 'stopped'
  /** No intact majority was seen. */
  | 'no-quorum'
  /** Sources contradict each other. */
  | 'conflict'
  /** The sources do not suffice for advice. */
  | 'unknown';

/** One way to proceed. */
export type Option = {
  readonly action: 'inspect' | 'start' | 'force' | 'restore';
  readonly title: string;
  /** The name of the history that continues; empty if the option changes nothing. */
  readonly keeps: string;
  /** What the cluster would no longer serve; empty if nothing. */
  readonly loses: string;
  readonly steps: readonly Step[];
};

/** What to do, and why. */
export type Advice = {
  readonly verdict: Verdict;
  readonly summary: string;
  /** The members of the histories in question for which no source was read. */
  readonly unseen: readonly { readonly id: number; readonly endpoint: string }[];
  /** Alternatives, the safest first. */
  readonly options: readonly Option[];
};

/** The result of a diagnosis. */
export type Diagnosis = { readonly histories: readonly History[]; readonly advice: Advice };

type Decision = Omit<Advice, 'unseen'>;

/** The facts, with their histories. */
type Case = Facts & { readonly histories: readonly History[] };

const SKIPPED = 'Clients that have seen a later revision must read the keys again.';

/** Returns the histories among the facts, and what to do. */
export function diagnose(given: Facts): Diagnosis {
  const facts = { ...given, sources: withoutWaitingRestores(given.sources) };
  const histories = groupByHistory(facts.sources);
  const seatings = contendersOf(histories).map((each) => seatMembers(each, facts.sources));
  const unseen = unseenOf(seatings).map(({ record }) => ({
    id: record.id,
    endpoint: endpointOf(record),
  }));
  return { histories, advice: { ...decide({ ...facts, histories }, seatings), unseen } };
}

/**
 * An automatic restore that awaits its members is nobody's choice. If another source has all that
 * it has restored, its members count as empty, so that it cannot outrank a survivor. A stopped one
 * that has never had a leader may be started again, so it counts as empty only beside later data.
 */
function withoutWaitingRestores(sources: readonly Source[]): readonly Source[] {
  const hasLed = ({ clusterId }: Source): boolean =>
    sources.some((each) => each.clusterId === clusterId && each.history !== '');
  const isRedundant = (source: Source): boolean => {
    const { running, isAutoRestored, ancestors, lastIndex } = source;
    const origin = ancestors.at(-1);
    const reaches = (index: number): boolean =>
      sources.some((each) => each.history === origin?.history && each.lastIndex >= index);
    if (running?.wait?.kind === 'members') return reaches(lastIndex);
    const isIdle = isAutoRestored === true && lastIndex === origin?.index && !hasLed(source);
    return isIdle && reaches(lastIndex + 1);
  };
  const blank = { lastIndex: 0, commitIndex: 0, hasData: false, ancestors: [] };
  return sources.map((source) => (isRedundant(source) ? { ...source, ...blank } : source));
}

function unseenOf(seatings: readonly Seating[]): Seat[] {
  const all = seatings.flatMap(({ seats }) => seats.filter(isUnseen));
  return [...new Map(all.map((seat) => [endpointOf(seat.record), seat])).values()];
}

function decide(facts: Case, all: readonly Seating[]): Decision {
  const { histories } = facts;
  const [seating] = all;
  if (seating === undefined) return withoutData(facts);
  const live = histories.filter(({ sources }) => sources.some(isLive));
  const related = deploymentOf(live.slice(0, 1), histories);
  if (live.some((each) => !related.includes(each))) {
    const summary = 'The sources belong to unrelated clusters. Diagnose one cluster at a time.';
    return { verdict: 'unknown', summary, options: [] };
  }
  const unqueried = all.flatMap(({ seats }) => seats).filter((seat) => isUnqueried(facts, seat));
  if (unqueried.length > 0 && !facts.sources.some(isServing)) return query(facts, all, unqueried);
  if (all.length > 1) return choose(facts, all);
  const unanswered = seating.history.sources.find(
    ({ conflict }) =>
      conflict !== undefined &&
      !live.some((other) => other !== seating.history && [other.id, ''].includes(conflict.history)),
  );
  if (unanswered !== undefined) return findRival(facts, seating, unanswered);
  return recover(facts, seating);
}

function withoutData(facts: Facts): Decision {
  const summary =
    facts.sources.length === 0 ? 'No source could be read.' : 'No source that was read holds data.';
  const text =
    'Run kvorum diagnose on the other members, on their data directories and on your backups. ' +
    "If a data directory is a mount point, check that the member's volume is mounted.";
  return {
    verdict: 'unknown',
    summary,
    options: [inspect('Find the data', [step('manual', text), ...waitSteps(facts)])],
  };
}

/** Returns what the running members themselves advise, once for each reason to wait. */
function waitSteps({ sources }: Facts): Step[] {
  const texts = sources.flatMap(({ running }) =>
    running?.wait ? [`A member waits (${running.wait.reason}): ${running.wait.remedy}.`] : [],
  );
  return [...new Set(texts)].map((text) => step('manual', text));
}

/** Returns whether a directory is in use by a member that this diagnosis has not tried to ask. */
function isUnqueried({ unreadable }: Facts, { record, source }: Seat): boolean {
  const isTried = unreadable.some(({ location }) => location === endpointOf(record));
  return source?.kind === 'directory' && source.isInUse && !isTried;
}

function query(facts: Facts, all: readonly Seating[], running: readonly Seat[]): Decision {
  return {
    verdict: 'unknown',
    summary: `A process is using the directory of ${nameMembers(running)}.`,
    options: [inspect('Ask the running members', [repeatStep(facts, all, 'Add the endpoints.')])],
  };
}

function choose(facts: Case, all: readonly Seating[]): Decision {
  const [first, ...others] = all.map(({ history }) => history);
  const names = all.map(({ history }) => history.name);
  const order = others.every((other) => isLater(compareHistories(first!, other)))
    ? `. History ${first!.name} is the latest`
    : ', and cannot tell which one your clients need';
  const summary =
    `Histories ${names.slice(0, -1).join(', ')} and ${names.at(-1)} may each hold writes that ` +
    `another lacks. kvorum cannot merge them${order}.${describeTimelineChoice(all)}`;
  const options = all.flatMap((seating) =>
    keepOptions(facts, seating)
      .slice(0, 1)
      .map((option) => ({
        ...option,
        title: `Keep history ${seating.history.name}: ${lowerFirst(option.title)}`,
      })),
  );
  return { verdict: 'conflict', summary, options: [...findUnseen(facts, all), ...options] };
}

/** Returns what `backup restore` says if it cannot choose among these histories' timelines. */
function describeTimelineChoice(all: readonly Seating[]): string {
  const backups = all.flatMap(({ history }) => history.sources).filter(({ timeline }) => timeline);
  const latest = findLatest(backups);
  const ends = latest
    .filter((one) => latest.some((other) => other !== one && other.location === one.location))
    .map(({ timeline, currentMs }) => describeEnd(timeline, currentMs));
  return ends.length === 0 ? '' : ` A restore needs --timeline: ${ends.join(', and ')}.`;
}

/** A member has met a history, or a part of its own, that is not among the sources. */
function findRival(facts: Case, seating: Seating, { nodeId, conflict }: Source): Decision {
  const { kind, peer } = conflict!;
  const summary =
    `Member ${nodeId} has stopped because member ${peer} showed it other data (${kind}). ` +
    'That data is not among the sources.';
  const text = `Diagnose again, and add the endpoint or the data directory of member ${peer}.`;
  const options = keepOptions(facts, seating)
    .slice(0, 1)
    .map((option) => ({
      ...option,
      title: `Only if the other data is gone for good: ${lowerFirst(option.title)}`,
      loses: `The writes that only the other data has. ${option.loses}`.trim(),
    }));
  const first = inspect(`Inspect member ${peer}`, [step('manual', text)]);
  return { verdict: 'conflict', summary, options: [first, ...options] };
}

/** Advises on the only history in question. */
function recover(facts: Case, seating: Seating): Decision {
  const { history, seats } = seating;
  const subject = `History ${history.name}`;
  const options = keepOptions(facts, seating);
  const search = findUnseen(facts, [seating]);
  if (!canResume(seating)) {
    const count = seats.filter(({ canVote }) => canVote).length;
    const summary = history.sources.some(isLive)
      ? `${subject} has no quorum. Members known to be intact: ${count} of ${seats.length}.`
      : `${subject} is held only by copies and backups.`;
    const condition = `Only if ${nameMembers(seats.filter(isUnseen))} cannot return`;
    const guarded = options.map((option) =>
      search.length === 0
        ? option
        : { ...option, title: `${condition}: ${lowerFirst(option.title)}` },
    );
    const rest = search.length + guarded.length > 0 ? [] : withoutData(facts).options;
    return { verdict: 'no-quorum', summary, options: [...search, ...guarded, ...rest] };
  }
  const resume = options.at(-1)!;
  const ahead = findAhead(seating);
  if (ahead !== undefined) {
    const summary = `${ahead.location} has writes that a majority lacks: it was rolled back.`;
    return { verdict: 'conflict', summary, options: [...search, ...options] };
  }
  const needed = resume.steps.length > 0 ? [resume] : [];
  if (history.sources.some(isServing)) {
    const all = [...needed, ...search, ...clearAlarms(seating), ...awaitMembers(facts, seating)];
    const lacked = resume.loses === '' ? '' : ` It lacks: ${lowerFirst(resume.loses)}`;
    return all.length === 0
      ? {
          verdict: 'healthy',
          summary: `${subject} has a leader. No step is needed.${lacked}`,
          options: [],
        }
      : {
          verdict: 'degraded',
          summary: `${subject} has a leader, but not all members are well.`,
          options: all,
        };
  }
  const summary = `${subject} has no leader, but a majority of its members is intact.`;
  const wait = repeatStep(facts, [seating], 'Check their network, disks and logs, and ask again.');
  const steps = [...waitSteps(facts), wait];
  const first = needed[0] ?? inspect('Find out why the running members elect no leader', steps);
  return { verdict: 'stopped', summary, options: [first, ...search, ...clearAlarms(seating)] };
}

/** Returns the option for members that run without a conflict, but take no part yet. */
function awaitMembers(facts: Facts, seating: Seating): Option[] {
  const waiting = seating.seats.filter(({ source, isOwn, isVacant }) => {
    if (source?.running === undefined || source.conflict !== undefined) return false;
    return (isOwn || isVacant) && (!isServing(source) || source.claim?.isRejoining === true);
  });
  const text = 'Ask again shortly. If nothing changes, check the network and read the logs.';
  const title = `Wait for ${nameMembers(waiting)} to reach the leader and catch up`;
  return waiting.length === 0 ? [] : [inspect(title, [repeatStep(facts, [seating], text)])];
}

function clearAlarms({ seats }: Seating): Option[] {
  // A conflict shows as an alarm too, and has its own advice.
  const alarmed = seats.filter(({ source }) => source?.running?.alarms.length && !source.conflict);
  const text = 'Read its log, and follow the maintenance page of the manual for that alarm.';
  const title = `Find the cause of the alarm on ${nameMembers(alarmed)}`;
  return alarmed.length === 0 ? [] : [inspect(title, [step('manual', text, alarmed)])];
}

/**
 * Returns the sources among which a history that can resume may find its leader. After a rollback,
 * the voters that lack a committed entry can be a majority, and then elect one by themselves.
 */
function electorsOf(seating: Seating): Source[] {
  const { history, seats } = seating;
  const serving = history.sources.filter(isServing);
  if (serving.length > 0) return serving;
  const lags = ({ canVote, source }: Seat): boolean =>
    canVote && history.sources.some((other) => lacksCommitOf(source!, other));
  const votersOf = ({ configuration }: Source): string =>
    `${configuration?.voters} ${configuration?.outgoing}`;
  // They count the voters of their own configuration, which may be an earlier one.
  const electsAlone = ({ source }: Seat): boolean => {
    const { configuration } = source!;
    const agrees = (seat: Seat): boolean =>
      lags(seat) && votersOf(seat.source!) === votersOf(source!);
    return hasMajority({ ...seating, history: { ...history, configuration } }, agrees);
  };
  const isRolledBack = hasMajority(seating, lags) || seats.filter(lags).some(electsAlone);
  const counts = isRolledBack ? lags : ({ canVote }: Seat): boolean => canVote;
  return seats.filter(counts).map(({ source }) => source!);
}

/** Returns a usable copy with commits that the next leader of a resumed history may lack. */
function findAhead(seating: Seating): Source | undefined {
  const { history, seats } = seating;
  // The members that were seen may only lag behind their leader.
  if (history.sources.some(isServing) && seats.some(isUnseen)) return undefined;
  const electors = electorsOf(seating);
  return history.sources.find(
    (copy) =>
      (isArchive(copy) || canForce(copy)) && electors.every((each) => lacksCommitOf(each, copy)),
  );
}

/**
 * Returns whether a rolled-back majority can go on as it is. It cannot beside a member with the
 * lost entries, or with members whose addition, promotion or removal it has lost.
 */
function canIgnoreRollback(seating: Seating): boolean {
  const electors = electorsOf(seating);
  const generation = ({ configuration }: Pick<Source, 'configuration'>): number =>
    configuration === undefined ? 0 : generationOf(configuration);
  const isAhead = (seat: Seat): boolean =>
    seat.isOwn && !needsReset(seat) && electors.every((each) => lacksCommitOf(each, seat.source!));
  const hasSameMembers = electors.every((each) => generation(each) === generation(seating.history));
  return hasSameMembers && !seating.seats.some(isAhead);
}

function canForce(source: Source): boolean {
  return source.storeFault === '' && ownRecord(source) !== undefined;
}

function canResume(seating: Seating): boolean {
  // A voter with another log answers heartbeats, so it keeps a leader in office that cannot commit.
  const isDoubtful = seating.seats.some(
    (seat) => seat.source !== undefined && hasOtherLog(seat.source) && !isLearner(seat),
  );
  const hasWorkingLeader = seating.history.sources.some(isServing) && !isDoubtful;
  return hasWorkingLeader || hasMajority(seating, (seat) => seat.canVote);
}

/** Returns the ways to continue a history with the sources at hand, the least lossy first. */
function keepOptions(facts: Case, seating: Seating): Option[] {
  const { history } = seating;
  if (canResume(seating)) {
    const ahead = findAhead(seating);
    const resume = resumeOption(facts, seating);
    if (ahead === undefined) return [resume];
    return [rebuildOption(facts, seating, ahead), ...(canIgnoreRollback(seating) ? [resume] : [])];
  }
  const copies = history.sources.filter(canForce);
  // Among equal copies, prefer one that is sound, in place, complete and a voter.
  const cost = (each: Source): number =>
    8 * +(each.running?.alarms.includes('CORRUPT') ?? false) +
    4 * +!isLive(each) +
    2 * +isIncomplete(each) +
    +isLearner({ record: ownRecord(each)! });
  const compare = (a: Source, b: Source): Descent => compareSources(history, a, history, b);
  const [best] = copies
    .filter((each) => compare(each, copies[0]!) === Descent.Same)
    .sort((a, b) => cost(a) - cost(b));
  const archive = history.sources.find(isArchive);
  const isRestored =
    archive !== undefined && (best === undefined || isLater(compare(archive, best)));
  const chosen = [isRestored ? archive : undefined, best].filter((each) => each !== undefined);
  return chosen.map((source) => rebuildOption(facts, seating, source));
}

function resumeOption({ caller, histories }: Case, seating: Seating): Option {
  const { history } = seating;
  const steps = resumeSteps(caller, seating);
  const title =
    steps.length > 0
      ? 'Start or rebuild the members that are out of service'
      : 'Leave the members as they are';
  const loses = describeLosses(histories, history, electorsOf(seating));
  return { action: 'start', title, keeps: history.name, loses, steps };
}

/** The most recent log of an intact majority has every acknowledged write; no other copy must. */
function rebuildOption({ caller, histories }: Case, seating: Seating, source: Source): Option {
  const { history } = seating;
  const later = `Any write that was acknowledged after ${describePosition(source)}.`;
  const known = describeLosses(histories, history, [source]);
  const effect = {
    keeps: history.name,
    loses: [later, known, SKIPPED].filter(Boolean).join(' '),
  };
  if (isArchive(source)) {
    const { steps, voterCount } = planRestore(caller, seating, source);
    const title = `Restore ${source.location}${describeResize(seating, voterCount)}`;
    return { action: 'restore', title, ...effect, steps };
  }
  const from = isLive(source) ? `member ${source.nodeId}` : source.location;
  const title = `Force a new cluster from ${from}`;
  return { action: 'force', title, ...effect, steps: forceSteps(caller, seating, source) };
}

/** Returns a clause about the size of a restored cluster, unless that is known to stay the same. */
function describeResize({ seats }: Seating, voterCount: number): string {
  const before = seats.filter((seat) => !isLearner(seat)).length;
  const size = `, with ${voterCount} ${voterCount === 1 ? 'voter' : 'voters'}`;
  if (before === 0) return `${size}; no source shows how many the cluster had`;
  return voterCount === before ? '' : `${size} instead of ${before}`;
}

/**
 * Returns the option to start or inspect the members that were not seen, if there are any. They may
 * be empty or outdated, so they are started only beside a running member with the latest data.
 */
function findUnseen(facts: Facts, all: readonly Seating[]): Option[] {
  const unseen = unseenOf(all);
  if (unseen.length === 0) return [];
  const { sources } = all[0]!.history;
  const isGuarded = all.length === 1 && (sources.some(isServing) || isRunningWell(sources[0]!));
  const failureOf = ({ record }: Seat) =>
    facts.unreadable.find(({ location }) => location === endpointOf(record));
  const silent = isGuarded ? unseen.filter((seat) => failureOf(seat)?.isRunning !== true) : [];
  const start = `Start ${nameMembers(silent)} with the usual flags, unless already running.`;
  const steps = [
    ...(silent.length === 0 ? [] : [step('manual', start, silent)]),
    ...(silent.length === 0 ? [] : [repeatStep(facts, all, 'Then ask again.')]),
    ...unseen.map((seat) =>
      inspectStep(facts, seat, silent.includes(seat) ? 'If it does not start, inspect' : 'Inspect'),
    ),
  ];
  const title = isGuarded
    ? `Start or inspect ${nameMembers(unseen)}`
    : `Inspect ${nameMembers(unseen)}, before you start any member`;
  return [inspect(title, steps)];
}

function isRunningWell({ isInUse, conflict, hasData }: Source): boolean {
  return isInUse && hasData && conflict === undefined;
}

function inspectStep({ caller }: Facts, seat: Seat, verb: string): Step {
  const { id, address } = seat.record;
  const text = `${verb} the directory of member ${id} on ${address}. Add the report as a source.`;
  const command = clientLine(caller, ['diagnose', dataDirOf(machineOf(seat)), '-w', 'json'], []);
  return step('run', text, [seat], [`${command} > member-${id}.json`]);
}

/** Repeats the diagnosis with the same paths, and with the endpoints of all members. */
function repeatStep({ caller }: Facts, all: readonly Seating[], text: string): Step {
  const seats = all.flatMap(({ seats, strays }) => [...seats, ...strays]);
  const endpoints = [...new Set(seats.map(({ record }) => endpointOf(record)))];
  const words = ['diagnose', ...caller.paths];
  return step('run', text, [], [clientLine(caller, [...words, ...caller.backupFlags], endpoints)]);
}

function inspect(title: string, steps: readonly Step[]): Option {
  return { action: 'inspect', title, keeps: '', loses: '', steps };
}

function lowerFirst(text: string): string {
  return text.charAt(0).toLowerCase() + text.slice(1);
}
