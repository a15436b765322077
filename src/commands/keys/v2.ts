/** `kvorum v2 get|set|ls|…`: etcdctl v2's commands for the key tree of etcd's v2 API. */

import { KvorumError } from '../../../include/rpc.ts';
import { commandArguments, type ParsedArguments } from '../line/arguments.ts';
import { type Command, defineCommand } from '../line/command.ts';
import { type CommandContext, openInvocation } from '../line/context.ts';
import { ExitCode, exitCodeOf } from '../line/errors.ts';
import { V2_FLAGS, V2_SUBCOMMANDS, type V2Command } from './v2/subcommands.ts';

const COMMANDS = Object.keys(V2_SUBCOMMANDS) as readonly V2Command[];

const DETAILS = `\
Works on the keys and directories that etcd serves at /v2/keys. They are separate from the v3 \
keys of \`kvorum put\` and \`kvorum get\`.`;

export const command: Command = defineCommand({
  summary: "read, write and watch the keys of etcd's v2 API",
  usage: '<command>',
  details: DETAILS,
  flags: V2_FLAGS,
  examples: ['kvorum v2 ls / --recursive'],
  byteArguments: { start: 2, end: 3 },
  subcommands: Object.fromEntries(
    COMMANDS.map((word): [string, Command] => [
      word,
      { ...V2_SUBCOMMANDS[word], run: (argv, context) => run(word, argv, context) },
    ]),
  ),
});

async function run(
  command: V2Command,
  argv: ParsedArguments & Readonly<Record<string, unknown>>,
  context: CommandContext,
): Promise<void> {
  const { v2Error, EXIT_REJECTED, readFormat } = await import('./v2/responses.ts');
  const isJson = argv['write-out'] === 'json';
  const format = readFormat(String(argv.output ?? (isJson ? 'json' : 'simple')));
  const isWatch = command === 'watch' || command === 'exec-watch';
  const { client } = await openInvocation(
    context,
    argv,
    undefined,
    isWatch ? 'history' : 'cluster',
  );
  const { terminal } = context;
  const line = { args: commandArguments(argv, 2), argv, format, client, terminal };
  try {
    if (!isWatch) {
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
