/**
 * Formats server events as human-readable lines: time, node and event. Each node has its own
 * colour, so several can share a terminal. An event has the same wording on every node and under
 * every command. The events that an operator follows (peer status, votes, leadership) fit in 80
 * columns. An event without an entry in EVENT_FORMATTERS is printed with its fields.
 */

import type { LogFields, LogLevel } from '../../../include/log.ts';
import type { NodeId } from '../../../include/node.ts';
import { printable, printableLines } from '../../base/printable.ts';

/** ANSI colour codes for nodes. Yellow and red are reserved for warnings and errors. */
const NODE_COLOURS = [36, 35, 32, 34, 96, 95, 92, 94] as const;
const DIM = 2;
const YELLOW = 33;
const RED = 31;

/** Prefix and colour for each log level. Only warnings and errors have a prefix. */
const LEVEL_STYLES: Readonly<Record<LogLevel, { readonly word: string; readonly colour: number }>> =
  {
    debug: { word: '', colour: DIM },
    info: { word: '', colour: 0 },
    warn: { word: 'WARN ', colour: YELLOW },
    error: { word: 'ERROR ', colour: RED },
  };

type EventFormatter = (fields: LogFields) => string;

const peer: EventFormatter = (fields) => `: node ${fields.peer}${reasonIn(fields)}`;
const place: EventFormatter = ({ address, port }) => ` at ${address}:${port}`;
const inTerm: EventFormatter = ({ term }) => ` in term ${term}`;
const vote: EventFormatter = ({ candidate, term, granted }) =>
  ` ${granted === true ? 'for' : 'refused to'} node ${candidate} in term ${term}`;

/** Formatters for the text that follows an event's name. */
export const EVENT_FORMATTERS: ReadonlyMap<string, EventFormatter> = new Map<
  string,
  EventFormatter
>([
  ['node started', place],
  ['gateway started', place],
  ['DNS started', place],
  ['no DNS', ({ reason }) => `: ${reason}`],
  ['node stopping', () => ''],
  ['node stopped', () => ''],
  ['peer online', ({ peer: id, address }) => `: node ${id} at ${address}`],
  ['peer not there yet', ({ peer: id, address }) => `: node ${id} at ${address}`],
  ['peer offline', peer],
  ['peer cannot be reached', peer],
  ['pre-vote started', ({ reason }) => `: ${reason}`],
  ['pre-vote', vote],
  ['election started', ({ term }) => ` in term ${term}, it votes for itself`],
  ['vote', vote],
  ['became follower', (fields) => `${inTerm(fields)}${reasonIn(fields)}`],
  ['became leader', (fields) => `${inTerm(fields)}${reasonIn(fields)}`],
  ['leader elected', ({ leader, term }) => `: node ${leader} in term ${term}`],
  ['leader lost', inTerm],
  ['handing leadership over', ({ target }) => ` to node ${target}`],
  ['configuration', configuration],
]);

/** Formats an event as a line, including its line feed. */
export type LineFormat = (level: LogLevel, event: string, fields: LogFields, now: Date) => string;

/** Creates the line formatter for one node. */
export function createLineFormat(nodeId: NodeId, style: 'plain' | 'coloured'): LineFormat {
  const paint = (colour: number, text: string): string =>
    style === 'plain' || colour === 0 ? text : `\x1b[${colour}m${text}\x1b[0m`;
  const nodeColour = NODE_COLOURS[nodeId % NODE_COLOURS.length]!;
  const name = paint(nodeColour, `node ${nodeId}`);
  return (level, event, fields, now) => {
    const { word, colour } = LEVEL_STYLES[level];
    const { stack, ...shownFields } = fields;
    const formatter = EVENT_FORMATTERS.get(event);
    const rest = formatter === undefined ? fieldsOf(shownFields) : formatter(shownFields);
    const text = paint(colour, printable(`${word}${event}${rest}`));
    const trace = typeof stack === 'string' ? `${printableLines(stack)}\n` : '';
    return `${paint(DIM, timeOf(now))} ${name}  ${text}\n${trace}`;
  };
}

/** Formats the reason, without a leading peer address, which the node id already implies. */
function reasonIn({ reason, address }: LogFields): string {
  if (typeof reason !== 'string') return '';
  const bare = reason.startsWith(`${address}`) ? reason.slice(`${address}`.length) : reason;
  return ` (${bare.replace(/^[:\s]+/, '')})`;
}

function configuration({ voters, outgoing, learners }: LogFields): string {
  const list = (name: string, ids: unknown): string =>
    Array.isArray(ids) && ids.length > 0 ? ` ${name} ${ids.join(', ')}` : '';
  const parts = [list('voters', voters), list('going', outgoing), list('learners', learners)];
  return `:${parts.filter((part) => part !== '').join(';')}`;
}

function fieldsOf(fields: LogFields): string {
  return Object.entries(fields)
    .filter(([, value]) => value !== undefined)
    .map(
      ([name, value]) => `  ${name}=${typeof value === 'string' ? value : JSON.stringify(value)}`,
    )
    .join('');
}

function timeOf(now: Date): string {
  const two = (count: number): string => String(count).padStart(2, '0');
  const seconds = `${two(now.getHours())}:${two(now.getMinutes())}:${two(now.getSeconds())}`;
  return `${seconds}.${String(now.getMilliseconds()).padStart(3, '0')}`;
}
