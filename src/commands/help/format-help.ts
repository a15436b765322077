/**
 * Lays out help for a terminal. Lines break only at spaces, so a flag's name stays whole. yargs'
 * own layout is not used, because it breaks words and shows every value as a string.
 */

import type { Flags } from '../line/settings.ts';
import { wrap } from '../terminal/wrap.ts';
import {
  type CommandHelp,
  flagDescription,
  flagSynopsis,
  groupFlags,
  sentenceOf,
} from './command-help.ts';

/** Maximum width of help text, in columns. */
const COLUMNS_MAX = 100;

/** The largest share of the width that terms may take. A longer term gets a line of its own. */
const TERM_SHARE_MAX = 0.4;

/** Matches a shell word. Spaces in quotes do not end it. */
const SHELL_WORD = /(?:'[^']*'|"[^"]*"|\S)+/g;

type Row = readonly [term: string, description: string];

/** Returns a command's help, including the final line feed. */
export function formatHelp(help: CommandHelp, terminalColumns: number): string {
  const columns = Math.min(terminalColumns, COLUMNS_MAX);
  const aliases = help.aliases.length === 0 ? [] : [`Alias: ${help.aliases.join(', ')}`];
  const paragraphs = [sentenceOf(help.summary), ...help.details, ...aliases];
  const inherited = Object.entries(help.globalFlags).filter(([name]) => !(name in help.flags));
  const commands = help.topics.map(([heading, members]): [string, Row[]] => [
    heading,
    members.map(({ name, summary }) => [name, summary]),
  ]);
  const examples = help.examples.flatMap((example) => formatExample(example, columns));
  const blocks = [
    help.synopsis.flatMap((line) => hang(wrap(line, columns - 4), '', '    ')),
    ...paragraphs.map((paragraph) => formatParagraph(paragraph, columns)),
    ...formatSections(commands, columns),
    ['Examples:', ...examples],
    ...formatFlags(help.flags, 'Flags', columns),
    ...formatFlags(Object.fromEntries(inherited), 'Global flags', columns),
  ];
  return `${blocks.map((lines) => lines.join('\n')).join('\n\n')}\n`;
}

/** Reflows a paragraph. An indented line starts a new line, and keeps its indentation. */
function formatParagraph(text: string, columns: number): string[] {
  return text.split(/\n(?= )/).flatMap((part) => {
    const indent = ' '.repeat(part.length - part.trimStart().length);
    if (part.length <= columns && !part.includes('\n')) return [part];
    return hang(wrap(part, columns - indent.length * 2), indent, indent + indent);
  });
}

/** Breaks a long example with backslashes, so that it can still be pasted into a shell. */
function formatExample(example: string, columns: number): string[] {
  return example.split('\n').flatMap((line) => {
    if (line.length + 2 <= columns) return [`  ${line}`];
    const parts = wrap(line, columns - 6, SHELL_WORD);
    const continued = parts.map((part, index) => (index < parts.length - 1 ? `${part} \\` : part));
    return hang(continued, '  ', '    ');
  });
}

function formatFlags(flags: Flags, fallback: string, columns: number): string[][] {
  return [...groupFlags(flags, fallback)].flatMap(([heading, members]) => {
    const rows = members.map(
      ([name, flag]): Row => [flagSynopsis(name, flag), flagDescription(flag)],
    );
    return formatSections([[heading, rows]], columns);
  });
}

/** Lays out sections of two columns, with the descriptions of all of them aligned. */
function formatSections(sections: readonly [string, Row[]][], columns: number): string[][] {
  const widths = sections.flatMap(([, rows]) => rows.map(([term]) => term.length + 4));
  const start = Math.max(6, ...widths.filter((width) => width <= columns * TERM_SHARE_MAX));
  const indent = ' '.repeat(start);
  const formatRow = ([term, description]: Row): string[] => {
    const lines = wrap(description, columns - start);
    if (lines.some((line) => start + line.length > columns)) {
      // A word is wider than the second column, so the description takes the whole width.
      return [`  ${term}`, ...hang(wrap(description, columns - 4), '    ', '    ')];
    }
    if (term.length + 4 <= start) return hang(lines, `  ${term}`.padEnd(start), indent);
    return [...hang(wrap(term, columns - 4), '  ', '    '), ...hang(lines, indent, indent)];
  };
  return sections.map(([heading, rows]) => [`${heading}:`, ...rows.flatMap(formatRow)]);
}

function hang(lines: readonly string[], first: string, others: string): string[] {
  return lines.map((line, index) => (index === 0 ? first : others) + line);
}
