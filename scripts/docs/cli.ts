/** The CLI reference: the help of every command. */

import { isDeepStrictEqual } from 'node:util';
import { SHARED_SETTINGS } from '../../src/commands/etcd/flags.ts';
import {
  type CommandHelp,
  findHelp,
  flagDescription,
  flagSynopsis,
  groupFlags,
  sentenceOf,
} from '../../src/commands/help/command-help.ts';
import type { Flag, Flags } from '../../src/commands/line/settings.ts';
import { isSettingName } from '../../src/server/settings/table.ts';
import { code, codeBlock, page, prose, table } from './markdown.ts';

/** The commands whose flags are server settings, which have their own page. */
const SERVER_COMMANDS = ['kvorum serve', 'kvorum dev'];

/** Returns the text of cli.md. */
export async function cliPage(): Promise<string> {
  const program = await findHelp([]);
  const { topics } = program;
  const link = ({ name }: CommandHelp): string =>
    `[${code(name.replace('kvorum ', ''))}](#${name.replaceAll(' ', '-')})`;
  return page('Command line', 'the command definitions in `src/commands/`', [
    ...program.details.map(prose),
    table(
      ['Topic', 'Commands'],
      topics.map(([topic, members]) => [topic, members.map(link).join(', ')]),
    ),
    '## Global flags',
    ...flagTables(program.globalFlags),
    ...topics.flatMap(([topic, members]) => [
      `## ${topic}`,
      ...members.flatMap((member) => commandBlocks(member, '###')),
    ]),
  ]);
}

/** @param inherited the flags that the command's group has described already */
function commandBlocks(help: CommandHelp, level: string, inherited: Flags = {}): string[] {
  const subcommands = help.topics.flatMap(([, members]) => members);
  const { isSetting, note } = settingsOf(help.name);
  const shared = sharedFlags(subcommands);
  const entries = Object.entries({ ...help.flags, ...shared });
  const isInherited = ([name, flag]: [string, Flag]): boolean =>
    isDeepStrictEqual(inherited[name], flag);
  const flags = entries.filter((entry) => !isSetting(entry[0]) && !isInherited(entry));
  const repeated = entries.filter(isInherited).map(([name]) => code(`--${name}`));
  const groupAnchor = help.name.split(' ').slice(0, -1).join('-');
  // In a terminal, a group's usage and examples lead to its subcommands. Here those follow it.
  const ownBlock = (language: string, lines: readonly string[]): string =>
    subcommands.length > 0 ? '' : codeBlock(language, lines.join('\n'));
  return [
    `${level} ${help.name}`,
    prose(sentenceOf(help.summary)),
    ownBlock('text', help.synopsis),
    ...help.aliases.map((alias) => `Alias: ${code(alias)}.`),
    ...help.details.map((text) => (/^ /m.test(text) ? codeBlock('text', text) : prose(text))),
    Object.keys(shared).length === 0 ? '' : 'Several subcommands share these flags:',
    ...flagTables(Object.fromEntries(flags)),
    note,
    repeated.length === 0 ? '' : `Also takes ${repeated.join(', ')} ([above](#${groupAnchor})).`,
    ownBlock('sh', help.examples),
    ...subcommands.flatMap((subcommand) => commandBlocks(subcommand, `${level}#`, shared)),
  ];
}

/** Returns the flags that at least three of the commands define alike. */
function sharedFlags(commands: readonly CommandHelp[]): Flags {
  const all = commands.flatMap(({ flags }) => Object.entries(flags));
  const isShared = (entry: [string, Flag]): boolean =>
    all.filter((other) => isDeepStrictEqual(other, entry)).length >= 3;
  return Object.fromEntries(all.filter(isShared));
}

/** Returns which of a command's flags the configuration page describes, and a note that says so. */
function settingsOf(command: string): { isSetting: (name: string) => boolean; note: string } {
  if (command === 'kvorum etcd') {
    const names = SHARED_SETTINGS.map((name) => code(`--${name}`)).join(', ');
    return {
      isSetting: (name) => isSettingName(name) && SHARED_SETTINGS.includes(name),
      note: `It also takes these [server settings](configuration.md): ${names}.`,
    };
  }
  if (!SERVER_COMMANDS.includes(command)) return { isSetting: () => false, note: '' };
  return {
    isSetting: isSettingName,
    note: 'Its other flags are the [server settings](configuration.md).',
  };
}

/** Returns a table per heading. Flags with the same description share a row. */
function flagTables(flags: Flags): string[] {
  return [...groupFlags(flags)].map(([heading, members]) => {
    const descriptions = new Set(members.map(([, flag]) => flag.describe));
    const rows = [...descriptions].map((text) =>
      flagRow(members.filter(([, flag]) => flag.describe === text)),
    );
    return table([heading, 'Description'], rows);
  });
}

function flagRow(flags: readonly [string, Flag][]): string[] {
  const [name, flag] = flags[0]!;
  if (flags.length === 1) return [code(flagSynopsis(name, flag)), prose(flagDescription(flag))];
  const withDefault = ([name, flag]: [string, Flag]): string =>
    code(flagSynopsis(name, flag)) + prose(flagDescription({ ...flag, describe: '' }));
  return [flags.map(withDefault).join(', '), prose(flag.describe ?? '')];
}
