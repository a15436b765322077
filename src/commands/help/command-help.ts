/** The content of a command's help, read from its definition. It also feeds the CLI reference. */

import { type Description, type NamedCommand, subcommandsOf } from '../line/command.ts';
import { COMMON_FLAGS, type Flag, type Flags } from '../line/settings.ts';
import { aliasesOf, loadCommand, loadTopics, type Topic } from '../table/commands.ts';

/** What the help says about a command. */
export type CommandHelp = {
  /** The words that run the command, such as `kvorum lease grant`. */
  readonly name: string;
  readonly aliases: readonly string[];
  readonly summary: string;
  /** One line per form of the command. */
  readonly synopsis: readonly string[];
  /** Paragraphs that follow the summary. */
  readonly details: readonly string[];
  readonly flags: Flags;
  readonly globalFlags: Flags;
  readonly examples: readonly string[];
  /** The subcommands under their headings. Only the program itself has several. */
  readonly topics: readonly (readonly [heading: string, commands: readonly CommandHelp[]])[];
};

const PROGRAM: Description = {
  summary: 'the client and the server of a distributed, strongly consistent key-value store',
  usage: '<command> [flags]',
  details:
    'Start a local cluster with `kvorum dev`, or a server with `kvorum serve`. If a cluster ' +
    'has a problem, start with `kvorum status`.\n\n' +
    'Run `kvorum help <command>` for the flags and examples of a command. Global flags can ' +
    'also be set as variables, such as KVORUM_ENDPOINTS for --endpoints.',
  examples: ['kvorum dev', 'kvorum put app/mode fast', 'kvorum get app/ --prefix'],
};

/** Returns the help of the command that the leading words name, or else that of the program. */
export async function findHelp([first, second = '']: readonly string[]): Promise<CommandHelp> {
  const command = await loadCommand(first);
  if (command === undefined) return describe(PROGRAM, [], await loadTopics());
  return helpOf(subcommandsOf(command).get(second) ?? command);
}

function helpOf(command: NamedCommand): CommandHelp {
  const members = [...subcommandsOf(command).values()];
  return describe(command, command.words, members.length > 0 ? [['Commands', members]] : []);
}

function describe(
  command: Description,
  words: readonly string[],
  topics: readonly Topic[],
): CommandHelp {
  const { summary, usage, details, flags = {}, examples } = command;
  const name = ['kvorum', ...words].join(' ');
  return {
    name,
    aliases: aliasesOf(words),
    summary,
    synopsis: [usage].flat().map((form) => `${name} ${form}`.trimEnd()),
    details: details?.split('\n\n') ?? [],
    flags,
    globalFlags: 'runUnparsed' in command ? {} : COMMON_FLAGS,
    examples,
    topics: topics.map(([heading, members]) => [heading, members.map(helpOf)]),
  };
}

/** Returns a flag's spellings and the type of its value, such as `-w, --write-out string`. */
export function flagSynopsis(name: string, flag: Flag): string {
  const aliases = [flag.alias ?? []].flat();
  const letters = aliases.filter((alias) => alias.length === 1).map((alias) => `-${alias}`);
  const words = [name, ...aliases.filter((alias) => alias.length > 1)].map((word) => `--${word}`);
  const spellings = [...letters, ...words].join(', ');
  if (flag.type === 'boolean') return spellings;
  return `${spellings} ${flag.choices?.join('|') ?? flag.valueType ?? 'string'}`;
}

/** Returns a flag's description, followed by its default if it has one. */
export function flagDescription({
  describe = '',
  default: value,
  defaultDescription,
}: Flag): string {
  const initial = defaultDescription ?? String(value ?? '');
  return initial === '' ? describe : `${describe} (default: ${initial})`;
}

/** Groups flags under their headings, in order of first appearance. */
export function groupFlags(flags: Flags, fallback = 'Flags'): Map<string, [string, Flag][]> {
  const groups = new Map<string, [string, Flag][]>();
  for (const [name, flag] of Object.entries(flags)) {
    const heading = flag.group ?? fallback;
    groups.getOrInsert(heading, []).push([name, flag]);
  }
  return groups;
}

/** Returns a summary as a sentence. */
export function sentenceOf(summary: string): string {
  return `${summary.charAt(0).toUpperCase()}${summary.slice(1)}.`;
}
