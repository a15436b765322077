/** `kvorum v2 get|set|ls|…`: etcdctl v2's commands for the key tree of etcd's v2 API. */

import type { CommandModule } from 'yargs';
import { KvorumError } from '../../../include/rpc.ts';
import { commandArguments, type ParsedArguments } from '../line/arguments.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { ExitCode, exitCodeOf } from '../line/errors.ts';
import { rejectSubcommand } from '../line/subcommands.ts';
import { V2_FLAGS, V2_SUBCOMMANDS, type V2Command } from './v2/subcommands.ts';

const COMMANDS = Object.keys(V2_SUBCOMMANDS) as readonly V2Command[];

const USAGE = `$0 v2 <command>

Works on the keys and directories that etcd serves at /v2/keys. They are separate from the v3 \
keys of \`kvorum put\` and \`kvorum get\`.`;

/** Creates the `kvorum v2` command. */
export function v2Command(context: CommandContext): CommandModule {
  return {
    command: 'v2',
    describe: "read, write and watch the keys of etcd's v2 API",
    builder: (yargs) => {
      const all = yargs.usage(USAGE).options(V2_FLAGS).example('$0 v2 ls / --recursive', '');
      return COMMANDS.reduce((to, word) => to.command(moduleOf(word, context)), all);
    },
    handler: (argv) => rejectSubcommand(argv, 'v2', COMMANDS),
  };
}

function moduleOf(command: V2Command, context: CommandContext): CommandModule {
  const { usage, describe, example, flags } = V2_SUBCOMMANDS[command];
  return {
    command,
    describe,
    builder: (yargs) =>
      yargs
        .usage(`$0 v2 ${command} [flags] ${usage}`)
        .options(flags)
        .example(`$0 v2 ${command} ${example}`, ''),
    handler: (argv) => run(command, argv, context),
  };
}

async function run(
  command: V2Command,
  argv: ParsedArguments & Readonly<Record<string, unknown>>,
  context: CommandContext,
): Promise<void> {
  const { v2Error, EXIT_REJECTED, readFormat } = await import('./v2/responses.ts');
  const format = readFormat(String(argv.output ?? 'simple'));
  const { client } = await openInvocation(context, argv, undefined);
  const { terminal } = context;
  const line = { args: commandArguments(argv, 2), argv, format, client, terminal };
  try {
    if (command !== 'watch' && command !== 'exec-watch') {
      const { runRequest } = await import('./v2/requests.ts');
      return await runRequest(command, line);
    }
    const { runForChanges, watchKey } = await import('./v2/watch.ts');
    await (command === 'watch' ? watchKey : runForChanges)(line, context);
  } catch (failure) {
    const isRejection = failure instanceof KvorumError && exitCodeOf(failure) === ExitCode.Error;
    throw isRejection ? v2Error(failure.message, EXIT_REJECTED) : failure;
  }
}
