/** The CLI reference: the help of every command. */

import {
  type CommandHelp,
  findHelp,
  flagDescription,
  flagSynopsis,
  groupFlags,
  sentenceOf,
} from '../../src/commands/help/command-help.ts';
import type { Flags } from '../../src/commands/line/settings.ts';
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

function commandBlocks(help: CommandHelp, level: string): string[] {
  const isServer = SERVER_COMMANDS.includes(help.name);
  const flags = Object.entries(help.flags).filter(([name]) => !(isServer && isSettingName(name)));
  return [
    `${level} ${help.name}`,
    prose(sentenceOf(help.summary)),
    codeBlock('text', help.synopsis.join('\n')),
    ...help.aliases.map((alias) => `Alias: ${code(alias)}.`),
    ...help.details.map((text) => (/^ /m.test(text) ? codeBlock('text', text) : prose(text))),
    ...flagTables(Object.fromEntries(flags)),
    isServer ? 'The other flags are the [server settings](configuration.md).' : '',
    codeBlock('sh', help.examples.join('\n')),
    ...help.topics
      .flatMap(([, members]) => members)
      .flatMap((subcommand) => commandBlocks(subcommand, `${level}#`)),
  ];
}

function flagTables(flags: Flags): string[] {
  return [...groupFlags(flags)].map(([heading, members]) =>
    table(
      [heading, 'Description'],
      members.map(([name, flag]) => [code(flagSynopsis(name, flag)), prose(flagDescription(flag))]),
    ),
  );
}
