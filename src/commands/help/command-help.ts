/** The content of a command's help, read from its definition. It also feeds the CLI reference. */

import type { Argv, CommandModule } from 'yargs';
import { assert } from '../../base/assert.ts';
import type { Flag, Flags } from '../line/settings.ts';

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
  readonly examples: readonly string[];
  readonly subcommands: readonly CommandHelp[];
};

/** Stands in for the yargs parser in a command's builder, and records what the builder declares. */
class Recorder {
  text = '';
  flags: Flags = {};
  readonly examples: string[] = [];
  readonly modules: CommandModule[] = [];

  /** The recorder as a builder's argument. Builders may call only the methods below. */
  get parser(): Argv {
    return this as unknown as Argv;
  }

  usage(text: string): this {
    this.text = text.replaceAll('$0', 'kvorum');
    return this;
  }

  options(flags: Flags): this {
    this.flags = { ...this.flags, ...flags };
    return this;
  }

  /** Help does not depend on how a command line is parsed. */
  parserConfiguration(): this {
    return this;
  }

  middleware(): this {
    return this;
  }

  example(line: string): this {
    this.examples.push(line.replaceAll('$0', 'kvorum'));
    return this;
  }

  command(module: CommandModule): this {
    this.modules.push(module);
    return this;
  }
}

/** Returns the help of the top-level commands that `add` adds to a parser. */
export async function readCommands(add: (parser: Argv) => Promise<void>): Promise<CommandHelp[]> {
  const recorder = new Recorder();
  await add(recorder.parser);
  return recorder.modules.map((module) => readCommand(module, 'kvorum', {}));
}

/** @param inherited the parent's flags, which its subcommands also accept */
function readCommand(module: CommandModule, parent: string, inherited: Flags): CommandHelp {
  const { command, aliases = [], describe, builder } = module;
  assert(typeof describe === 'string', 'a command has a description');
  const name = `${parent} ${command}`;
  const recorder = new Recorder();
  if (typeof builder === 'function') builder(recorder.parser);
  const [synopsis = '', ...details] = (recorder.text || name).split('\n\n');
  const flags = { ...recorder.flags, ...inherited };
  return {
    name,
    aliases: [aliases].flat(),
    summary: describe,
    synopsis: synopsis.split('\n'),
    details,
    flags,
    examples: recorder.examples,
    subcommands: recorder.modules.map((each) => readCommand(each, name, flags)),
  };
}

/** Returns the innermost command that the leading words name, or `help` itself. */
export function findCommand(help: CommandHelp, [word, ...rest]: readonly string[]): CommandHelp {
  const found = help.subcommands.find(
    ({ name, aliases }) => name === `${help.name} ${word}` || aliases.includes(word ?? ''),
  );
  return found === undefined ? help : findCommand(found, rest);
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
    groups.set(heading, [...(groups.get(heading) ?? []), [name, flag]]);
  }
  return groups;
}

/** Returns a summary as a sentence. */
export function sentenceOf(summary: string): string {
  return `${summary.charAt(0).toUpperCase()}${summary.slice(1)}.`;
}
