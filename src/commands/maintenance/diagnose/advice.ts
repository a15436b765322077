/**
 * Chooses the safest next step from the facts. Pure.
 *
 * - Starting or inspecting a member comes before any step that cannot be undone.
 * - An option that gives up writes says which.
 * - If several histories hold writes of their own, each gets an option, and none is preferred.
 */

import { clientLine, dataDirOf } from './command-lines.ts';
import { endpointOf, type Facts, isLive, isServing, ownRecord, type Source } from './facts.ts';
import { groupByHistory, type History, isContainedIn, isEmpty } from './histories.ts';
import {
  forceSteps,
  isIncomplete,
  machineOf,
  restoreSteps,
  resumeSteps,
  type Step,
  step,
} from './plans.ts';
import {
  hasMajority,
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

const COMPACTED = 'Earlier revisions are compacted, so watchers must read the keys again.';

/** Returns the histories among the facts, and what to do. */
export function diagnose(facts: Facts): Diagnosis {
  const histories = groupByHistory(facts.sources);
  const seatings = contendersOf(histories).map((each) => seatMembers(each, facts.sources));
  const unseen = unseenOf(seatings).map(({ record }) => ({
    id: record.id,
    endpoint: endpointOf(record),
  }));
  return { histories, advice: { ...decide(facts, histories, seatings), unseen } };
}

/** Returns the histories that could continue. Copies count only if no member has any data. */
function contendersOf(histories: readonly History[]): readonly History[] {
  for (const counts of [isLive, () => true]) {
    const holding = histories.filter(({ sources }) => sources.some((s) => counts(s) && s.hasData));
    const found = holding.filter(
      (old) =>
        old.sources.some(isServing) ||
        !holding.some((later) => isContainedIn(later, old, old.sources.filter(counts))),
    );
    if (found.length > 0) return found;
  }
  return histories.slice(0, 1);
}

function unseenOf(seatings: readonly Seating[]): Seat[] {
  const all = seatings.flatMap(({ seats }) => seats.filter(isUnseen));
  return [...new Map(all.map((seat) => [endpointOf(seat.record), seat])).values()];
}

function decide(facts: Facts, histories: readonly History[], all: readonly Seating[]): Decision {
  const [seating] = all;
  if (seating === undefined) return withoutData(facts);
  const live = histories.filter(({ sources }) => sources.some(isLive));
  if (live.some((one) => live.some((other) => !areRelated(one, other)))) {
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
    options: [inspect('Find the data', [step('manual', text)])],
  };
}

/** Histories of one deployment share a cluster id or an address. */
function areRelated(a: History, b: History): boolean {
  const marksOf = ({ clusterId, bornId, configuration }: History): string[] =>
    [clusterId, bornId, ...(configuration?.roster?.members ?? []).map(endpointOf)].filter(Boolean);
  return marksOf(a).some((mark) => marksOf(b).includes(mark));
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

function choose(facts: Facts, all: readonly Seating[]): Decision {
  const names = all.map(({ history }) => history.name);
  const summary =
    `Histories ${names.slice(0, -1).join(', ')} and ${names.at(-1)} may each hold writes that ` +
    'another lacks. kvorum cannot merge them, and cannot tell which one your clients need.';
  const options = all.flatMap((seating) => {
    const rivals = all.filter((other) => other !== seating).map(({ history }) => history);
    const lost = rivals.map((rival) => describeOwnWrites(rival, seating.history)).join(' ');
    return keepOptions(facts, seating)
      .slice(0, 1)
      .map((option) => ({
        ...option,
        title: `Keep history ${seating.history.name}: ${lowerFirst(option.title)}`,
        loses: `${lost} ${option.loses}`.trim(),
      }));
  });
  return { verdict: 'conflict', summary, options: [...findUnseen(facts, all), ...options] };
}

function describeOwnWrites(rival: History, kept: History): string {
  const index = kept.ancestors.find(({ history }) => history === rival.id)?.index;
  const since = index === undefined ? '' : ` after index ${index}`;
  return (
    `The writes that only history ${rival.name} has${since}; it ends at ` +
    `${describePosition(rival.sources[0]!)}. Its files are kept.`
  );
}

/** A member has met a history, or a part of its own, that is not among the sources. */
function findRival(facts: Facts, seating: Seating, { nodeId, conflict }: Source): Decision {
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
function recover(facts: Facts, seating: Seating): Decision {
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
  const resume = options[0]!;
  const newest = history.sources.find(isLive)!;
  const ahead = history.sources.find((each) => !isLive(each) && isAhead(each, newest));
  if (ahead !== undefined && search.length === 0) {
    const summary = `${ahead.location} has writes that no member has: they were all rolled back.`;
    const kept = { ...resume, loses: `The writes up to ${describePosition(ahead)} in that copy.` };
    const title = resume.steps.length > 0 ? resume.title : 'Leave the members as they are';
    const copy = ahead.kind === 'set-aside' ? forceOption : restoreOption;
    return {
      verdict: 'conflict',
      summary,
      options: [{ ...kept, title }, copy(facts, seating, ahead)],
    };
  }
  const needed = resume.steps.length > 0 ? [resume] : [];
  if (history.sources.some(isServing)) {
    const all = [...needed, ...search, ...clearAlarms(seating), ...awaitMembers(facts, seating)];
    return all.length === 0
      ? { verdict: 'healthy', summary: `${subject} has a leader. No step is needed.`, options: [] }
      : {
          verdict: 'degraded',
          summary: `${subject} has a leader, but not all members are well.`,
          options: all,
        };
  }
  const summary = `${subject} has no leader, but a majority of its members is intact.`;
  const wait = repeatStep(facts, [seating], 'Check their network, disks and logs, and ask again.');
  const first = needed[0] ?? inspect('Find out why the running members elect no leader', [wait]);
  return { verdict: 'stopped', summary, options: [first, ...search, ...clearAlarms(seating)] };
}

/** Returns the option for members that run without a conflict, but take no part yet. */
function awaitMembers(facts: Facts, seating: Seating): Option[] {
  const waiting = seating.seats.filter(({ source, isOwn }) => {
    if (source?.running === undefined || source.conflict !== undefined) return false;
    return (isOwn || isEmpty(source)) && (!isServing(source) || source.claim?.isRejoining === true);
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

function isAhead(copy: Source, member: Source): boolean {
  const isUsable = (isArchive(copy) || canForce(copy)) && member.isRevisionExact;
  return isUsable && copy.commitIndex > member.lastIndex && copy.revision > member.revision;
}

function isArchive({ kind }: Source): boolean {
  return kind === 'snapshot' || kind === 'backup';
}

function canForce(source: Source): boolean {
  return source.storeFault === '' && ownRecord(source) !== undefined;
}

function canResume(seating: Seating): boolean {
  return seating.history.sources.some(isServing) || hasMajority(seating, (seat) => seat.canVote);
}

/** Returns the ways to continue a history with the sources at hand, the least lossy first. */
function keepOptions(facts: Facts, seating: Seating): Option[] {
  const { history } = seating;
  if (canResume(seating)) {
    const steps = resumeSteps(facts.caller, seating);
    const title = 'Start or rebuild the members that are out of service';
    return [{ action: 'start', title, keeps: history.name, loses: '', steps }];
  }
  const copies = history.sources.filter(canForce);
  const [first] = copies;
  const unranked = copies.filter(({ lastTerm }) => lastTerm === undefined);
  if (unranked.length > 0 && copies.length > 1) return [stopAndInspect(facts, seating)];
  // Among equal copies, prefer one that is sound, in place and complete.
  const cost = (each: Source): number =>
    4 * +(each.running?.alarms.includes('CORRUPT') ?? false) +
    2 * +!isLive(each) +
    +isIncomplete(each);
  const [best] = copies
    .filter((each) => each.lastIndex === first!.lastIndex && each.lastTerm === first!.lastTerm)
    .sort((a, b) => cost(a) - cost(b));
  const archive = history.sources.find(isArchive);
  const force = best === undefined ? [] : [forceOption(facts, seating, best)];
  if (archive === undefined || archive.lastIndex <= (best?.lastIndex ?? -1)) return force;
  return [restoreOption(facts, seating, archive), ...force];
}

function forceOption({ caller }: Facts, seating: Seating, source: Source): Option {
  const from = isLive(source) ? `member ${source.nodeId}` : source.location;
  return {
    action: 'force',
    title: `Force a new cluster from ${from}`,
    keeps: seating.history.name,
    loses: describeLoss(seating, source),
    steps: forceSteps(caller, seating, source),
  };
}

function restoreOption({ caller }: Facts, seating: Seating, archive: Source): Option {
  return {
    action: 'restore',
    title: `Restore ${archive.location}`,
    keeps: seating.history.name,
    loses: describeLoss(seating, archive),
    steps: restoreSteps(caller, seating, archive),
  };
}

/** The most recent log of an intact majority has every acknowledged write; no other copy must. */
function describeLoss({ history }: Seating, source: Source): string {
  const further = history.sources.find(({ commitIndex }) => commitIndex > source.lastIndex);
  const known =
    further === undefined
      ? ''
      : ` ${further.location} shows commits up to index ${further.commitIndex}.`;
  return `Any write that was acknowledged after ${describePosition(source)}.${known} ${COMPACTED}`;
}

function describePosition({ lastIndex, revision, isRevisionExact }: Source): string {
  const reached = `revision ${revision}${isRevisionExact ? '' : ' or later'}`;
  return lastIndex === 0 ? reached : `index ${lastIndex} (${reached})`;
}

/** Members before 0.4 do not report the term of their last entry, which orders the logs. */
function stopAndInspect(facts: Facts, { seats }: Seating): Option {
  const running = seats.filter(({ source }) => source?.isInUse);
  const steps = running.map((seat) => inspectStep(facts, seat, 'Inspect'));
  return inspect("Compare the members' directories, because they run an older release", steps);
}

/** Returns the option to start or inspect the members that were not seen, if there are any. */
function findUnseen(facts: Facts, all: readonly Seating[]): Option[] {
  const unseen = unseenOf(all);
  if (unseen.length === 0) return [];
  const failureOf = ({ record }: Seat) =>
    facts.unreadable.find(({ location }) => location === endpointOf(record));
  const silent = unseen.filter((seat) => failureOf(seat)?.isRunning !== true);
  const start = `Start ${nameMembers(silent)} with the usual flags, unless already running.`;
  const steps = [
    ...(silent.length === 0 ? [] : [step('manual', start, silent)]),
    ...(silent.length === 0 ? [] : [repeatStep(facts, all, 'Then ask again.')]),
    ...unseen.map((seat) =>
      inspectStep(facts, seat, silent.includes(seat) ? 'If it does not start, inspect' : 'Inspect'),
    ),
  ];
  return [inspect(`Start or inspect ${nameMembers(unseen)}`, steps)];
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
