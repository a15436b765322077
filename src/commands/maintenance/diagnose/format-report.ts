/** The report of `kvorum diagnose` as text. Commands are never wrapped, so they can be copied. */

import { formatTime } from '../../../backup/restore/point.ts';
import { printable } from '../../../base/printable.ts';
import type { Advice, Diagnosis, Option } from '../../../diagnose/advice.ts';
import {
  endpointOf,
  type Findings,
  isLive,
  ownRecord,
  type Source,
} from '../../../diagnose/facts.ts';
import { type History, isEmpty } from '../../../diagnose/histories.ts';
import { describeConflict } from '../../../node/standing/conflicts.ts';
import { wrap } from '../../terminal/wrap.ts';

/** Text is wrapped at the terminal's width, within these limits. */
const COLUMNS_MIN = 40;
const COLUMNS_MAX = 100;

const FLAGS_NOTE =
  "Run each step on its member's machine. Add the member's other usual flags, such as those for " +
  'TLS and backups, to each command that starts it. If a supervisor starts the member, put the ' +
  'flags in its configuration instead.';

/** Wraps text. The first line starts with `lead`, and the others are indented as far. */
type Paragraph = (lead: string, text: string) => string[];

/** Returns the report. */
export function formatReport(
  { sources, unreadable }: Findings,
  { histories, advice }: Diagnosis,
  columns: number,
): string {
  const width = Math.max(COLUMNS_MIN, Math.min(COLUMNS_MAX, columns));
  const paragraph: Paragraph = (lead, text) =>
    wrap(text, width - lead.length).map(
      (line, slot) => `${slot === 0 ? lead : ' '.repeat(lead.length)}${line}`,
    );
  const empty = sources.filter(isEmpty);
  const failures = unreadable.flatMap(({ location, reason }) => [
    `  ${location}`,
    ...paragraph('    ', reason.replace(`${location}: `, '')),
  ]);
  const sections = [
    ...histories.map((history) => historyLines(history, histories, paragraph)),
    empty.length === 0 ? [] : ['Empty', ...empty.flatMap((each) => sourceLines(each, paragraph))],
    failures.length === 0 ? [] : ['Not read', ...failures],
    ...adviceSections(advice, paragraph),
  ];
  const texts = sections.filter((lines) => lines.length > 0);
  return texts.map((lines) => `${lines.map((line) => printable(line)).join('\n')}\n`).join('\n');
}

function historyLines(history: History, all: readonly History[], paragraph: Paragraph): string[] {
  const { name, id, clusterId, bornId, ancestors, configuration, sources } = history;
  const identity = [
    id === '' ? 'number not known' : id,
    ...(clusterId === '' ? [] : [`cluster ${clusterId}`]),
    ...(bornId === '' ? [] : ['restored']),
  ];
  const origins = ancestors.toReversed().map(({ history: number, index }) => {
    const known = all.find((each) => each.id === number)?.name ?? number;
    return `history ${known}${index === undefined ? '' : ` at index ${index}`}`;
  });
  const twin = all.find((each) => each.id === id && each.clusterId === clusterId)!;
  const members = (configuration?.roster?.members ?? []).map((member) => {
    const role = configuration!.learners.includes(member.id) ? ' (learner)' : '';
    return `${member.id}=${endpointOf(member)}${role}`;
  });
  return [
    `History ${name}: ${identity.join(', ')}`,
    ...(origins.length === 0 ? [] : paragraph('  Continues: ', origins.join(', and before it '))),
    ...(twin === history || clusterId === '' ? [] : [`  Diverges from history ${twin.name}`]),
    ...(members.length === 0 ? [] : paragraph('  Members: ', members.join(', '))),
    ...sources.flatMap((source) => sourceLines(source, paragraph, history)),
  ];
}

function sourceLines(source: Source, paragraph: Paragraph, history?: History): string[] {
  const { kind, location, nodeId, timeline, lastIndex, lastTerm, revision, running } = source;
  const host = kind === 'member' ? undefined : ownRecord(source)?.address;
  const owner = nodeId === undefined ? '' : `member ${nodeId}${host ? ` on ${host}` : ''}, `;
  const what = kind === 'member' ? `running ${running?.version}, at` : kind;
  const position = [
    ...(lastIndex === 0 ? [] : [`last index ${lastIndex}`]),
    ...(lastTerm === undefined ? [] : [`term ${lastTerm}`]),
    `revision ${revision}${source.isRevisionExact ? '' : ' or later'}`,
    ...(source.currentMs === undefined ? [] : [`current until ${formatTime(source.currentMs)}`]),
  ];
  const details = [...(isEmpty(source) ? [] : [position.join(', ')]), ...statesOf(source, history)];
  return [
    `  ${owner}${what} ${location}${timeline === '' ? '' : `, timeline ${timeline}`}`,
    ...paragraph('    ', details.join('; ')),
  ];
}

function statesOf(source: Source, history: History | undefined): string[] {
  const { kind, running, conflict, claim, walFault, storeFault, configuration } = source;
  const listOf = (of: Source['configuration']): string =>
    of?.roster?.members.map(({ id }) => id).join(', ') ?? '';
  const own = listOf(configuration);
  const isOther = history !== undefined && own !== '' && own !== listOf(history.configuration);
  const role = running && `${running.role}${running.leader === undefined ? ', no leader' : ''}`;
  return [
    conflict === undefined
      ? role
      : `stopped by a conflict with member ${conflict.peer} (${conflict.kind})`,
    conflict && describeConflict(conflict),
    running?.wait && `waits: ${running.wait.reason}`,
    kind === 'directory' && source.isInUse ? 'in use' : undefined,
    isLive(source) && claim?.isRejoining ? 'rejoining' : undefined,
    ...(running?.alarms.map((alarm) => `alarm ${alarm}`) ?? []),
    walFault,
    storeFault,
    source.startFault && `a start is refused: ${source.startFault}`,
    isOther ? `its members: ${own}` : undefined,
    source.hasData || isEmpty(source) ? undefined : 'no client has written to it',
  ].filter((state): state is string => Boolean(state));
}

function adviceSections({ summary, unseen, options }: Advice, paragraph: Paragraph): string[][] {
  const missing = unseen.map(({ id, endpoint }) => `member ${id} (${endpoint})`).join(', ');
  const startsMembers = options.some(({ steps }) => steps.some(({ action }) => action === 'start'));
  return [
    [...paragraph('', summary), ...(missing === '' ? [] : paragraph('Not seen: ', missing))],
    ...options.map((option, slot) =>
      optionLines(option, options.length === 1 ? 'Next step: ' : `Option ${slot + 1}: `, paragraph),
    ),
    startsMembers ? paragraph('', FLAGS_NOTE) : [],
  ];
}

function optionLines(
  { title, loses, steps }: Option,
  lead: string,
  paragraph: Paragraph,
): string[] {
  const digits = String(steps.length).length;
  return [
    ...paragraph(lead, title),
    ...paragraph('  Loses: ', loses || 'Nothing.'),
    ...steps.flatMap(({ text, commands }, slot) => [
      ...paragraph(`  ${String(slot + 1).padStart(digits)}. `, text),
      ...commands.map((command) => `${' '.repeat(digits + 6)}${command}`),
    ]),
  ];
}
